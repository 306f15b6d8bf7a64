package restore

import (
	"fmt"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Delayed entries would fall due under a temporary key, so they come in the step that gives a
// stream its key. If they are too many for one step, they are merged into that key in parts.
// Meanwhile a mark, which is another key, tells later runs that the stream is not complete.

// minDelayedInParts is the size above which the delayed entries of a stream come in parts.
const minDelayedInParts = 16 << 20

// diskUse says whether the server moves delayed entries to disk.
type diskUse uint8

const (
	diskUnknown diskUse = iota // the user may not ask
	diskUnused
	diskUsed
)

func (s *Sender) askDiskUse() (diskUse, error) {
	v, err := s.client.Do("INFO", "server", "disk")
	if connect.Unavailable(err) {
		return diskUnknown, nil
	} else if err != nil {
		return diskUnknown, err
	}
	info := connect.ParseInfo(v)
	var major, minor int
	_, _ = fmt.Sscanf(info["streamd_version"], "%d.%d", &major, &minor) // else it counts as old
	if info.Int("stream_memory") > 0 && (major > 0 || minor >= 7) {
		return diskUsed, nil
	}
	return diskUnused, nil
}

func delayedBytes(s *stream.Stream) int64 { return s.DelayedBytes() + s.DelayedDiskBytes() }

func (s *Sender) delayedInParts(from *stream.Stream) bool {
	return delayedBytes(from) > minDelayedInParts && (s.disk == diskUsed || s.disk == diskUnknown && from.DelayedOnDisk())
}

// mark returns the name of the key that exists while delayed entries are still to come.
func (k *Key) mark() string { return k.temporary(0) }

// refuseUnfinished keeps a run from taking a stream for complete that an earlier run has only begun.
func (s *Sender) refuseUnfinished(keys []*Key) error {
	var unfinished []string
	for _, k := range keys {
		if !k.isStream || delayedBytes(k.image().Stream) <= minDelayedInParts {
			continue
		}
		s.client.Select(k.db)
		kind, err := s.client.Do("TYPE", k.mark())
		if err != nil && !connect.Unavailable(err) {
			return err
		}
		k.marked = err == nil && string(kind.Text) != "none"
		if k.marked && k.taken && !s.Replace && !s.merges(k) {
			unfinished = append(unfinished, k.String())
		}
	}
	if unfinished == nil {
		return nil
	}
	return fmt.Errorf("nothing was changed, because an earlier run has left these streams without some of their delayed entries:%s\n"+
		"Run the command again with --merge or --replace", listed(unfinished))
}

// checkDelayed sets s.disk, and refuses streams whose delayed entries the server cannot take.
func (s *Sender) checkDelayed(keys []*Key) (err error) {
	var tooLarge []string
	asked := false
	for _, k := range keys {
		if !k.isStream || k.taken && !s.merges(k) && !s.Replace {
			continue
		}
		image := k.image()
		if expired(image) || delayedBytes(image.Stream) <= minDelayedInParts {
			continue
		}
		if !asked {
			asked = true
			if s.disk, err = s.askDiskUse(); err != nil {
				return err
			}
		}
		if !s.delayedInParts(image.Stream) && image.Stream.DelayedDiskBytes() > machine.MaxStringBytes {
			tooLarge = append(tooLarge, k.String())
		}
	}
	if tooLarge == nil {
		return nil
	}
	return fmt.Errorf("nothing was changed, because these streams have more than 512 MiB of delayed entries:%s\n"+
		"They need a server of 0.7.0 or later with `CONFIG SET stream-memory SIZE`. Or restore into a directory", listed(tooLarge))
}

// sendWithDelayed is sendStream for any number of delayed entries.
func (s *Sender) sendWithDelayed(p outgoingKey) (err error) {
	inParts := s.delayedInParts(p.Stream)
	if inParts {
		err = s.sendInParts(p)
	} else {
		err = s.sendStream(p)
	}
	if err == nil && (inParts || p.marked) {
		_, err = s.client.Do("DEL", p.mark())
	}
	return err
}

func (s *Sender) sendInParts(p outgoingKey) error {
	if _, err := s.client.Do("SET", p.mark(), "streamd restore has not sent all delayed entries of this stream"); err != nil {
		return err
	}
	all, rest := p.Stream, *p.KeyImage
	rest.Stream = all.WithoutDelayed()
	p.KeyImage = &rest
	if err := s.sendStream(p); err != nil {
		if !p.marked {
			s.discardAfter(err, p.mark())
		}
		return err
	}
	missing := all.NumDelayed() - rest.Stream.NumDelayed()
	noGroups := func() (*groups.Set, error) { return groups.New(), nil }
	err := bundles.Catch(func() error {
		for part := range all.DelayedParts(maxAtOnce) {
			if err := s.place(p, part, noGroups, "MERGE", stream.MinID.String()); err != nil {
				return err
			}
			missing -= part.NumDelayed()
			s.step.Add(part.DelayedBytes())
		}
		return nil
	})
	if err != nil {
		s.note("%v still lacks up to %d delayed entries: run the command again with --merge", p.keyName, missing)
	}
	return err
}
