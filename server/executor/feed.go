package executor

import (
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/certs"
	"github.com/streamd/streamd/server/follow"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/origin"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/server/shard"
)

// feed brings the data of a source to one shard. It lasts until the source changes or another node
// leads the shard. The executor's lock guards the fields that change.
type feed struct {
	ex       *Executor
	shard    *shard.Shard
	sink     *sink
	progress func() origin.Progress
	stop     func()        // ends the conversation with the source
	over     chan struct{} // closed when the conversation has ended, and the sink has done its work

	muted    machine.Observer // the observer of the shard while a snapshot is loaded, else nil
	trouble  string           // why there is no link; "": there is one, or it was never tried
	lost     time.Time        // when the link was lost, or the feed began
	since    time.Time        // when the snapshot began
	arrivals []arrival        // see look
}

// linkAgain is the pause before the next attempt to follow the source. Each snapshot that could not
// be taken doubles it, up to linkLater, because a snapshot costs the source much.
const (
	linkAgain = time.Second
	linkLater = 5 * time.Minute
)

// resumeFeed begins the feed of a shard that follows a source and is led here, unless it has one.
func (ex *Executor) resumeFeed(sh *shard.Shard) {
	if all := &ex.following; !sh.Machine.Follows() || !sh.Leads() || all.feeds[sh] != nil || all.changing || all.closed {
		return
	}
	if t := ex.node.Topology.Load(); ex.several() && (t == nil || len(t.Shards) != len(ex.shards)) {
		return // SetTopology calls again when the slots of the shard are known
	}
	source := sh.Machine.Source()
	host, port, _ := strings.Cut(source.Addr, " ")
	link := &origin.Link{Addr: net.JoinHostPort(host, port)}
	ctx, cancel := context.WithCancel(context.Background())
	f := ex.newFeed(sh, link.Progress)
	f.stop = cancel
	if source.Partial {
		ex.logger.Warn("the snapshot of the source was not complete: it is loaded anew", "source", source.Addr)
		f.mute(true)
	}
	f.start(func() { f.runLink(ctx, link) })
}

func (ex *Executor) newFeed(sh *shard.Shard, progress func() origin.Progress) *feed {
	f := &feed{ex: ex, shard: sh, progress: progress, over: make(chan struct{}), lost: ex.now()}
	f.sink = newSink(f, ex.applier(sh))
	if ex.following.feeds == nil {
		ex.following.feeds = map[*shard.Shard]*feed{}
	}
	ex.following.feeds[sh] = f
	return f
}

// start runs the sink, and beside it fill, which gives the sink what the source has.
func (f *feed) start(fill func()) {
	go f.sink.run()
	f.ex.following.running.Go(func() {
		defer close(f.over)
		defer f.sink.close()
		fill()
	})
}

// end ends the conversation with the source, and returns when everything that has come is carried
// out. The caller does not hold the lock. It may be called twice, and with a nil feed.
func (f *feed) end() {
	if f != nil {
		f.stop()
		<-f.over
	}
}

// dropFeed ends the feed of a shard without waiting. The feed changes nothing any more.
func (ex *Executor) dropFeed(sh *shard.Shard) {
	if f := ex.following.feeds[sh]; f != nil {
		delete(ex.following.feeds, sh)
		f.sink.end()
		f.stop()
		f.mute(false)
	}
}

// mute stops telling clients of changes when a snapshot begins, or tells them that all keys have
// changed when it is over.
func (f *feed) mute(on bool) {
	m := f.shard.Machine
	switch {
	case on == (f.muted != nil):
	case on:
		f.since, f.muted, m.Observer = f.ex.now(), m.Observer, nil
	default:
		m.Observer, f.muted = f.muted, nil
		for db := range m.Databases() {
			m.Observer.Flushed(db)
		}
	}
}

func (ex *Executor) applier(sh *shard.Shard) follow.Applier {
	a := follow.Applier{
		Shard: sh, Table: ex.table,
		Left: follow.Left{Logger: ex.logger, ForLog: ex.node.Settings.ForLog, Count: sh.Machine.Source().Left},
		Publish: func(channel, message []byte, sharded bool) {
			if sharded {
				ex.node.PubSub.PublishShard(channel, message)
				return
			}
			ex.node.Spread(channel, message)
			ex.node.PubSub.Publish(channel, message)
		},
	}
	if t := ex.node.Topology.Load(); ex.several() {
		a.ShardOf = func(key []byte) int { return t.ShardOf(machine.Slot(key)) }
	}
	return a
}

// runLink follows the source until ctx ends. After each conversation it begins another one.
func (f *feed) runLink(ctx context.Context, link *origin.Link) {
	sink := f.sink
	for pause := linkAgain; ctx.Err() == nil; {
		stored, snapshots := sink.Stored(), link.Progress().Snapshots
		from, options := f.prepareLink(link)
		var err error
		if link.TLS = nil; options != nil {
			link.TLS, err = certs.ToSource(*options)
		}
		if err == nil {
			err = link.Follow(ctx, from, sink)
		}
		if sink.drain() != nil || ctx.Err() != nil {
			return
		}
		f.linkLost(err)
		if link.Progress().Snapshots == snapshots || sink.Stored() != stored {
			pause = linkAgain
		} else {
			pause = min(2*pause, linkLater)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// prepareLink gives the link what the settings say. It returns the position to go on from, and the
// options of TLS, nil without TLS.
func (f *feed) prepareLink(link *origin.Link) (from origin.Position, encrypt *certs.Options) {
	ex := f.ex
	ex.Lock()
	defer ex.Unlock()
	st := ex.node.Settings
	link.User, link.Password = st.SourceLogin()
	link.Timeout, link.Port, link.SpoolDir = st.SourceTimeout(), st.Port(), st.Dir()
	link.SpoolRoom = spoolRoom(link.SpoolDir)
	link.Synced = ex.replicated || st.AppendOnly() && st.AppendFsync() == settings.FsyncAlways
	if st.SourceTLS() {
		options := st.TLS()
		encrypt = &options
	}
	if s := f.shard.Machine.Source(); !s.Partial && s.ID != "" {
		from = origin.Position{ID: s.ID, Offset: s.Offset, DB: s.DB}
	}
	return from, encrypt
}

// logRoom is how much of the disk the link's temporary files leave to the log, besides room for a
// snapshot.
const logRoom = 256 << 20

// spoolRoom returns the SpoolRoom of a link. What is in its files can only leave them for the log: if
// that had no room, it would wait for ever.
func spoolRoom(dir string) func(bytes int64) bool {
	return func(bytes int64) bool {
		free, _, ok := aof.DiskSpace(dir)
		return !ok || free-bytes >= logRoom+readHeap().live // a snapshot is smaller than the heap
	}
}

// linkLost notes why a conversation has ended, and logs it unless the one before ended alike.
func (f *feed) linkLost(err error) {
	ex := f.ex
	ex.Lock()
	defer ex.Unlock()
	if f.trouble == "" {
		f.lost = ex.now()
	}
	if err == nil {
		err = errors.New("the source has ended it")
	}
	if f.trouble != err.Error() {
		f.trouble = err.Error()
		ex.logger.Warn("the source cannot be followed at the moment", "reason", f.trouble)
	}
}
