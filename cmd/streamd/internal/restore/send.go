package restore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/server/machine"
)

const (
	batchKeys = 500
	shownKeys = 10
)

// maxAtOnce bounds the bytes of a batch, and of a value that is sent whole.
const maxAtOnce int64 = 4 << 20

// Sender brings keys into a running server or cluster.
type Sender struct {
	// These options decide what happens to a key that exists. Merge applies only to streams, and
	// takes precedence.
	Merge, Replace, SkipExisting bool
	Report

	Restored, Merged, Skipped, Expired int64 // numbers of keys

	client   *connect.Client
	step     *progress.Step
	failures []string
	disk     diskUse
}

// Connect makes sure that the server can take keys, so that no backup is read in vain.
func (s *Sender) Connect(client *connect.Client) (err error) {
	s.client = client
	if _, err = client.Do("XIMPORT", "HELP"); connect.UnknownCommand.In(err) {
		return fmt.Errorf("%s is not streamd 0.4.0 or later: restore into a directory instead", s.client.Addr())
	}
	return err
}

// sendAll sends the keys. It changes nothing if a key exists and no option says what to do with it.
// Each key appears atomically.
func (s *Sender) sendAll(keys []*Key, l *limits) error {
	sortKeys(keys)
	if err := s.inBatches(keys, s.probeKeys); err != nil {
		return err
	}
	if err := s.assess(keys, l); err != nil {
		return err
	}
	if err := s.refuseUnfinished(keys); err != nil {
		return err
	}
	if err := s.refuseTaken(keys); err != nil {
		return err
	}
	if err := s.checkDelayed(keys); err != nil {
		return err
	}
	if err := l.conclude(s.Report); err != nil {
		return err
	}
	s.step = s.Progress.Start("sent", progress.Bytes, 0)
	defer s.step.Stop()
	err := bundles.Catch(func() error { return s.inBatches(keys, s.send) })
	if len(s.failures) > 0 {
		err = errors.Join(err, fmt.Errorf("these keys were not restored:%s", listed(s.failures)))
	}
	return err
}

// inBatches calls do for runs of keys that have the same database and depth.
func (s *Sender) inBatches(keys []*Key, do func([]*Key) error) error {
	for len(keys) > 0 {
		n := 1
		for n < min(len(keys), batchKeys) && keys[n].db == keys[0].db && keys[n].depth == keys[0].depth {
			n++
		}
		s.client.Select(keys[0].db)
		if err := s.client.Connect(); connect.Unavailable(err) { // do reports the other errors
			return fmt.Errorf("keys of database %d match too, which --db 0 leaves out: %w", keys[0].db, err)
		}
		if err := do(keys[:n]); err != nil {
			return err
		}
		keys = keys[n:]
	}
	return nil
}

// probeKeys finds out which keys the server has.
func (s *Sender) probeKeys(keys []*Key) error {
	types := make([][]string, len(keys))
	for i, k := range keys {
		types[i] = []string{"TYPE", k.name}
	}
	replies, err := s.client.DoAll(types...)
	for i, k := range keys {
		k.taken, k.mergeable = string(replies[i].Text) != "none", k.isStream && string(replies[i].Text) == "stream"
		err = cmp.Or(err, replies[i].Err())
	}
	return err
}

func (s *Sender) refuseTaken(keys []*Key) error {
	var taken []string
	merge := ""
	for _, k := range keys {
		if !k.taken || s.Replace || s.SkipExisting || s.Merge && k.mergeable || expired(k.image()) {
			continue
		}
		taken = append(taken, k.String())
		if k.mergeable {
			merge = "\n  --merge          streams get their old messages back, and keep the new ones"
		}
	}
	if taken == nil {
		return nil
	}
	return fmt.Errorf("nothing was changed, because the server has these keys:%s\nRun the command again with%s\n"+
		"  --replace        the backup overwrites the keys, and their newer data is lost\n"+
		"  --skip-existing  they stay as they are", listed(taken), merge)
}

func (k keyName) String() string {
	if k.db == 0 {
		return fmt.Sprintf("%.200q", k.name)
	}
	return fmt.Sprintf("%.200q in database %d", k.name, k.db)
}

// listed returns the first items, each on a new line.
func listed(items []string) string {
	if more := len(items) - shownKeys; more > 0 {
		items = append(slices.Clip(items[:shownKeys]), fmt.Sprintf("and %d more", more))
	}
	return "\n  " + strings.Join(items, "\n  ")
}

func expired(k *machine.KeyImage) bool {
	return k.DeadlineMS != 0 && k.DeadlineMS <= time.Now().UnixMilli()
}

// outgoingKey is a key that is being sent.
type outgoingKey struct {
	*Key
	*machine.KeyImage
	payload string // payload of a value that is sent whole
}

func (p outgoingKey) deadline() string { return strconv.FormatInt(p.DeadlineMS, 10) }

func (s *Sender) merges(k *Key) bool { return s.Merge && k.isStream && (k.mergeable || !k.taken) }

func (s *Sender) send(keys []*Key) error {
	var small []outgoingKey
	var size int64
	for _, k := range keys {
		var err error
		switch p := (outgoingKey{Key: k, KeyImage: k.image()}); {
		case expired(p.KeyImage):
			s.Expired++
		case k.taken && !s.merges(k) && !s.Replace:
			s.Skipped++
		case k.isStream && (p.Bytes > maxAtOnce || k.taken && s.merges(k)):
			err = s.recordOutcome(p, s.sendWithDelayed(p))
		case p.Bytes > maxAtOnce && p.Parts() != nil:
			err = s.recordOutcome(p, s.sendLarge(p))
		default:
			small = append(small, p)
			size += p.Bytes
			if size > maxAtOnce {
				small, size, err = nil, 0, s.sendWhole(small)
			}
		}
		if err != nil {
			return err
		}
	}
	return s.sendWhole(small)
}

func (s *Sender) sendWhole(parcels []outgoingKey) error {
	requests := make([][]string, len(parcels))
	for i := range parcels {
		p := &parcels[i]
		payload, err := p.Payload()
		if err != nil {
			return fmt.Errorf("%v: %w", p.keyName, err)
		}
		p.payload = string(payload)
		requests[i] = s.restoreRequest(p)
		s.step.Add(int64(len(payload)))
	}
	replies, inDoubt, err := s.client.DoAllInDoubt(requests...)
	if err != nil {
		return err
	}
	var first error
	for i, p := range parcels {
		err := replies[i].Err()
		switch {
		case connect.Code(err) != "BUSYKEY":
		case inDoubt[i] && s.hasPayload(p):
			err = nil
		case s.merges(p.Key):
			err = s.sendStream(p)
		}
		first = cmp.Or(first, s.recordOutcome(p, err))
	}
	return first
}

func (s *Sender) restoreRequest(p *outgoingKey) []string {
	switch replaces := s.Replace && !s.merges(p.Key); {
	case p.isStream && replaces:
		return []string{"XIMPORT", "RESTORE", p.name, p.deadline(), p.payload}
	case p.isStream:
		return []string{"XIMPORT", "RESTORE", p.name, p.deadline(), p.payload, "NX"}
	case replaces:
		return []string{"RESTORE", p.name, p.deadline(), p.payload, "ABSTTL", "REPLACE"}
	}
	return []string{"RESTORE", p.name, p.deadline(), p.payload, "ABSTTL"}
}

func (s *Sender) hasPayload(p outgoingKey) bool {
	v, err := s.client.Do("XIMPORT", "DUMP", p.name)
	return err == nil && string(v.Text) == p.payload
}

// keyError is an error that concerns only one key.
type keyError struct{ error }

// recordOutcome counts the outcome for a key. It returns only errors that other keys would get too.
func (s *Sender) recordOutcome(p outgoingKey, err error) error {
	if err == nil && p.Blessed {
		_, err = s.client.Do("BLESS", "SET", p.name, "NO-EVICT")
	}
	switch code := connect.Code(err); {
	case err == nil:
		s.Restored++
	case code == "BUSYKEY" && s.SkipExisting:
		s.Skipped++
	case code == "BUSYKEY":
		s.failures = append(s.failures, p.String()+" has appeared on the server meanwhile: give --merge or --replace")
	case code == "ERR" || code == "WRONGTYPE" || code == "CROSSSLOT" || errors.As(err, new(keyError)):
		s.failures = append(s.failures, fmt.Sprintf("%v: %v", p.keyName, err))
	default:
		return fmt.Errorf("%v: %w", p.keyName, err)
	}
	return nil
}
