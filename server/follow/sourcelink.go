package follow

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/certs"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/origin"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/server/shard"
)

// sourceLink brings the data of a source to one shard. It lasts until the source changes or another
// node leads the shard. The host's lock guards the fields that change.
type sourceLink struct {
	all      *Sources
	shard    *shard.Shard
	sink     *sink
	progress func() origin.Progress
	stop     func()        // ends the conversation with the source
	over     chan struct{} // closed when the conversation has ended, and the sink has done its work

	muted    machine.Observer // the observer of the shard while a snapshot is loaded, else nil
	trouble  string           // why there is no connection; "": there is one, or it was never tried
	lost     time.Time        // when the connection was lost, or first tried
	since    time.Time        // when the snapshot began
	arrivals []arrival        // see measureLag
}

// minLinkBackoff is the pause before the next attempt to follow the source. Each snapshot that
// could not be loaded doubles the pause, up to maxLinkBackoff, because a snapshot is expensive for
// the source.
const (
	minLinkBackoff = time.Second
	maxLinkBackoff = 5 * time.Minute
)

// ResumeLink begins the link of a shard that follows a source and is led here, unless the shard has
// a link already.
func (all *Sources) ResumeLink(sh *shard.Shard) {
	if !sh.Machine.Follows() || !sh.Leads() || all.links[sh] != nil || all.changing || all.closed {
		return
	}
	if sh.Machine.HandedBackTo() != "" {
		return
	}
	if t := all.node.Topology.Load(); all.several() && (t == nil || len(t.Shards) != len(all.host.Shards())) {
		return // the host calls again when the slots of the shard are known
	}
	source := sh.Machine.Source()
	host, port, _ := strings.Cut(source.Addr, " ")
	link := &origin.Link{Addr: net.JoinHostPort(host, port)}
	ctx, cancel := context.WithCancel(context.Background())
	l := all.newLink(sh, link.Progress)
	l.stop = cancel
	if source.Partial {
		all.logger.Warn("the snapshot of the source was incomplete; loading it again", "source", source.Addr)
		l.mute(true)
	}
	l.start(func() { l.run(ctx, link) })
}

func (all *Sources) newLink(sh *shard.Shard, progress func() origin.Progress) *sourceLink {
	l := &sourceLink{all: all, shard: sh, progress: progress, over: make(chan struct{}), lost: all.now()}
	l.sink = newSink(l, all.applier(sh))
	all.links[sh] = l
	return l
}

// start runs the sink and fill, each on its own goroutine. fill feeds the sink with the data of the
// source.
func (l *sourceLink) start(fill func()) {
	go l.sink.run()
	l.all.running.Go(func() {
		defer close(l.over)
		defer l.sink.close()
		fill()
	})
}

// end ends the conversation with the source, and returns when everything received has been applied.
// The caller does not hold the lock. It may be called twice, and with a nil link.
func (l *sourceLink) end() {
	if l != nil {
		l.stop()
		<-l.over
	}
}

// DropLink ends the link of a shard without waiting. From then on the link makes no more changes.
func (all *Sources) DropLink(sh *shard.Shard) {
	if l := all.links[sh]; l != nil {
		delete(all.links, sh)
		l.sink.end()
		l.stop()
		l.mute(false)
	}
}

// mute turns notifications of clients off while a snapshot is loaded, and on again afterwards.
// Turning them on also tells clients that all keys have changed.
func (l *sourceLink) mute(on bool) {
	m := l.shard.Machine
	switch {
	case on == (l.muted != nil):
	case on:
		l.since, l.muted, m.Observer = l.all.now(), m.Observer, nil
	default:
		m.Observer, l.muted = l.muted, nil
		for db := range m.Databases() {
			m.Observer.Flushed(db)
		}
	}
}

func (all *Sources) applier(sh *shard.Shard) Applier {
	a := Applier{
		Shard: sh,
		Table: all.table,
		Left: Left{
			Logger:   all.logger,
			ForLog:   all.node.Settings.ForLog,
			Count:    sh.Machine.Source().Left,
			Unusable: sh.Machine.Source().Unusable,
		},
		Publish: func(channel, message []byte, sharded bool) {
			if sharded {
				all.node.PubSub.PublishShard(channel, message)
				return
			}
			all.node.Spread(channel, message)
			all.node.PubSub.Publish(channel, message)
		},
	}
	t := all.node.Topology.Load()
	if all.several() {
		a.ShardOf = func(key []byte) int { return t.ShardOf(machine.Slot(key)) }
	}
	return a
}

// run follows the source until ctx ends. After each conversation it begins another one.
func (l *sourceLink) run(ctx context.Context, link *origin.Link) {
	sink := l.sink
	for pause := minLinkBackoff; ctx.Err() == nil; {
		stored, snapshots := sink.Stored(), link.Progress().Snapshots
		from, encrypt := l.prepareLink(link)
		var err error
		link.TLS = nil
		if encrypt != nil {
			link.TLS, err = encrypt()
		}
		if err == nil {
			err = link.Follow(ctx, from, sink)
		}
		if sink.drain() != nil || ctx.Err() != nil {
			return
		}
		l.linkLost(err)
		if link.Progress().Snapshots == snapshots || sink.Stored() != stored {
			pause = minLinkBackoff
		} else {
			pause = min(2*pause, maxLinkBackoff)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// prepareLink configures the link from the settings. It returns the position to resume from, and
// a function that reads the certificates, which is nil without TLS.
func (l *sourceLink) prepareLink(link *origin.Link) (from origin.Position, encrypt func() (*tls.Config, error)) {
	all := l.all
	all.host.Lock()
	defer all.host.Unlock()
	st := all.node.Settings
	link.User, link.Password = st.SourceLogin()
	link.Timeout, link.Port, link.SpoolDir = st.SourceTimeout(), st.Port(), st.Dir()
	link.SpoolRoom = spoolRoom(link.SpoolDir)
	link.Synced = all.replicated || st.AppendOnly() && st.AppendFsync() == settings.FsyncAlways
	link.BesideOldNodes = l.shard.Level < 8
	if st.SourceTLS() {
		options, own := st.TLS(), st.SourceCerts()
		encrypt = func() (*tls.Config, error) { return certs.ToSource(options, own) }
	}
	if s := l.shard.Machine.Source(); !s.Partial && s.ID != "" {
		from = origin.Position{ID: s.ID, Offset: s.Offset, DB: s.DB}
	}
	return from, encrypt
}

// logRoom is how much disk space the link's temporary files must leave free for the log, in
// addition to room for a snapshot.
const logRoom = 256 << 20

// spoolRoom returns the SpoolRoom function of a link. The link's temporary files can only be
// emptied into the log. If they left no room for the log, their data would wait for ever.
func spoolRoom(dir string) func(bytes int64) bool {
	return func(bytes int64) bool {
		free, _, ok := aof.DiskSpace(dir)
		return !ok || free-bytes >= logRoom+collector.ReadHeap().Live // a snapshot is smaller than the heap
	}
}

// linkLost notes why a conversation has ended, and logs the reason unless the previous conversation
// ended for the same reason.
func (l *sourceLink) linkLost(err error) {
	all := l.all
	all.host.Lock()
	defer all.host.Unlock()
	if l.trouble == "" {
		l.lost = all.now()
	}
	if err == nil {
		err = errors.New("the source has ended it")
	}
	if l.trouble != err.Error() {
		l.trouble = err.Error()
		all.logger.Warn("cannot replicate from the source at the moment", "reason", l.trouble)
	}
}
