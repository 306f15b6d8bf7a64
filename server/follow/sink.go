package follow

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/origin"
	"github.com/streamd/streamd/server/shard"
)

// errUnfollowed ends a conversation with a source that is not followed any more.
var errUnfollowed = errors.New("it is not followed any more")

const (
	// sinkBytes and sinkItems bound a batch. When a batch is full, the source waits until the
	// previous batch has been applied.
	sinkBytes = 1 << 20
	sinkItems = 4096
	// sinkTurn is how long the sink holds the lock at a time. The sink reads the clock every
	// sinkLook items.
	sinkTurn = time.Millisecond
	sinkLook = 16
	// sinkLarge is the size at or above which a key gets a round of its own.
	sinkLarge = 64 << 10
	// retryRoom is how often the sink checks whether the disk or the memory has room again.
	retryRoom = 100 * time.Millisecond
	// retryBundles is how often it checks whether the writer of bundles has caught up.
	retryBundles = 5 * time.Millisecond
	// sinkAhead is how many rounds of the sink may wait to be replicated. More would only take
	// memory.
	sinkAhead = 24
)

// sink applies what a source sends (origin.Sink). The link's goroutine fills one batch while the
// sink's goroutine applies the previous batch.
type sink struct {
	all        *Sources
	link       *sourceLink
	apply      Applier
	restorer   *machine.Restorer // for the goroutine that calls Take
	files      bool              // loading files: keys are complete only after the last file
	seen       int               // see Host.Round
	over       chan struct{}     // closed by the method end
	done       chan struct{}     // closed when run has returned
	complained time.Time         // see logBlocked
	rounds     []shard.Fate      // fates of the last rounds, oldest first; see runAlone

	mu      sync.Mutex // guards all below; taken while the host's lock is held, never the reverse
	changed sync.Cond
	filling *batch
	busy    bool   // a batch is being carried out
	stored  []mark // positions that are in the log, or on their way there, the oldest first
}

// mark is a position in the source, and the index of the log that contains it.
type mark struct {
	at    origin.Position
	index uint64
}

func newSink(f *sourceLink, apply Applier) *sink {
	k := &sink{
		all:      f.all,
		link:     f,
		apply:    apply,
		restorer: apply.Shard.Machine.NewRestorer(),
		over:     make(chan struct{}),
		done:     make(chan struct{}),
		filling:  &batch{},
	}
	k.changed.L = &k.mu
	if s := apply.Shard.Machine.Source(); s.ID != "" && !s.Partial {
		k.stored = []mark{{at: origin.Position{ID: s.ID, Offset: s.Offset, DB: s.DB}}}
	}
	return k
}

// Take implements origin.Sink. It decodes the value of a key right away, so that decoding needs
// neither the lock nor the goroutine of the sink.
func (k *sink) Take(item *origin.Item) error {
	var draft machine.Draft
	if item.Part != nil {
		draft = k.apply.Ahead(item.Part, k.restorer)
	} else if err := k.passLibraries(item.Command); err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for k.filling.full() && !k.filling.open && !k.ended() {
		k.changed.Wait()
	}
	if k.ended() {
		return errUnfollowed
	}
	waits := len(k.filling.items) == 0 || k.filling.open
	k.filling.add(item, &draft)
	if waits && !k.filling.open {
		k.changed.Broadcast()
	}
	return nil
}

// drain waits until everything received has been applied. It drops a transaction whose end has not
// arrived.
func (k *sink) drain() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.filling.open {
		k.filling.dropOpen()
		k.changed.Broadcast()
	}
	for (k.busy || len(k.filling.items) > 0) && !k.ended() {
		k.changed.Wait()
	}
	if k.ended() {
		return errUnfollowed
	}
	return nil
}

// end makes the goroutine of the sink return, and makes the sink's methods return errors. It may be
// called twice.
func (k *sink) end() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.ended() {
		close(k.over)
	}
	k.changed.Broadcast()
}

// close calls end, and waits until the goroutine of the sink has returned.
func (k *sink) close() {
	k.end()
	<-k.done
}

func (k *sink) ended() bool {
	select {
	case <-k.over:
		return true
	default:
		return false
	}
}

// Begin implements origin.Sink.
func (k *sink) Begin(full bool) error {
	if err := k.drain(); err != nil {
		return err
	}
	return k.runAlone(false, func() {
		all, sh := k.all, k.apply.Shard
		k.link.trouble = ""
		if !full {
			all.logger.Info("resumed replication from the source at the saved offset",
				"source", sh.Machine.Source().Addr)
			return
		}
		source := sh.Machine.Source()
		k.apply.Left.Reset()
		k.restorer = sh.Machine.NewRestorer()
		sh.KeepTogether(true)
		k.apply.Clear(all.host.NowMS())
		k.apply.Source(machine.Source{Addr: source.Addr, Typed: source.Typed, Partial: true}, all.host.NowMS())
		sh.KeepTogether(false)
		k.link.mute(true)
	})
}

// Loaded implements origin.Sink.
func (k *sink) Loaded(at origin.Position, libraries [][]byte) error {
	if err := k.drain(); err != nil {
		return err
	}
	if err := k.loadLibraries(libraries); err != nil {
		return err
	}
	return k.runAlone(false, func() {
		all, sh := k.all, k.apply.Shard
		if k.files {
			return // the same files may still contain commands
		}
		k.apply.Source(position(sh.Machine.Source(), at), all.host.NowMS())
		k.note(at)
		k.link.mute(false)
		all.logger.Info("finished loading the snapshot of the source",
			"source", sh.Machine.Source().Addr, "keys", keysOf(sh.Machine), "left_out", k.apply.Left.Count)
	})
}

func keysOf(m *machine.Machine) (n int64) {
	for db := range m.Databases() {
		n += m.Len(db)
	}
	return n
}

// position returns s, marked as complete up to the position at.
func position(s machine.Source, at origin.Position) machine.Source {
	s.ID, s.Offset, s.DB, s.Partial = at.ID, at.Offset, at.DB, false
	return s
}

// Stored implements origin.Sink.
func (k *sink) Stored() origin.Position {
	k.mu.Lock()
	defer k.mu.Unlock()
	for len(k.stored) > 1 {
		if known, fate := k.apply.Shard.Settled(k.stored[1].index); !known || fate != nil {
			break
		}
		k.stored = k.stored[1:]
	}
	if len(k.stored) == 0 {
		return origin.Position{}
	}
	if known, fate := k.apply.Shard.Settled(k.stored[0].index); !known || fate != nil {
		return origin.Position{}
	}
	return k.stored[0].at
}

// note records that the log has everything up to the source position at, as of the open frame or
// the previous frame. The caller holds the host's lock.
func (k *sink) note(at origin.Position) {
	k.mu.Lock()
	defer k.mu.Unlock()
	index := k.apply.Shard.Index()
	if n := len(k.stored); n > 1 && k.stored[n-1].index == index {
		k.stored[n-1].at = at
		return
	}
	k.stored = append(k.stored, mark{at, index})
}

// run carries out batches until end is called.
func (k *sink) run() {
	defer close(k.done)
	b := &batch{}
	for {
		k.mu.Lock()
		k.busy = false
		b.reset()
		k.changed.Broadcast()
		for (len(k.filling.items) == 0 || k.filling.open) && !k.ended() {
			k.changed.Wait()
		}
		if k.ended() {
			k.mu.Unlock()
			return
		}
		b, k.filling, k.busy = k.filling, b, true
		k.mu.Unlock()
		for at := 0; at < len(b.items); {
			if k.runAlone(k.grows(&b.items[at]), func() { at = k.turn(b.items, at) }) != nil {
				return
			}
		}
	}
}

// turn applies some items, starting at index at, and returns the index of the next item. The
// changes of a command are logged in the same frame as the source position that follows the
// command.
func (k *sink) turn(items []copiedItem, at int) int {
	all, sh := k.all, k.apply.Shard
	if items[at].isPart {
		return k.keys(items, at)
	}
	sh.KeepTogether(true)
	defer sh.KeepTogether(false)
	var behind origin.Position
	short := k.room(true) != nil
	for n := 1; at < len(items) && !items[at].isPart; n++ {
		t := &items[at]
		at++
		if len(t.args) > 0 {
			k.divide(shard.CostBytes(t.args))
			k.apply.Command(t.db, t.args, all.host.NowMS())
		}
		if t.together {
			continue
		}
		behind = t.at
		if n%sinkLook == 0 && all.host.RoundTime() >= sinkTurn || sh.FrameFull() || short && at < len(items) && k.grows(&items[at]) {
			break
		}
	}
	if behind.ID != "" {
		k.apply.Source(position(sh.Machine.Source(), behind), all.host.NowMS())
		k.note(behind)
	}
	return at
}

// divide begins another frame of the log if a transaction does not fit into one. A crash in between
// then makes the server load a new snapshot.
func (k *sink) divide(cost int) {
	sh := k.apply.Shard
	if sh.FrameBytes() == 0 || sh.FrameBytes()+cost <= sh.MaxCommand() {
		return
	}
	s := sh.Machine.Source()
	s.Partial = true
	k.apply.Source(s, k.all.host.NowMS())
	_ = sh.Commit() // an error is logged, and later writes are refused
}

// keys does the work of turn for the keys of a snapshot.
func (k *sink) keys(items []copiedItem, at int) int {
	for n := 1; at < len(items) && items[at].isPart; n++ {
		t := &items[at]
		large := len(t.part.Payload) >= sinkLarge
		if n > 1 && large {
			break
		}
		if n%machine.MostPrefetched == 1 {
			k.prefetch(items[at:min(at+machine.MostPrefetched, len(items))])
		}
		k.apply.Key(&t.part, &t.draft, k.all.host.NowMS())
		at++
		if large || n%sinkLook == 0 && k.all.host.RoundTime() >= sinkTurn || k.apply.Shard.FrameFull() {
			break
		}
	}
	return at
}

// prefetch prepares the lookups of the next keys of a snapshot.
func (k *sink) prefetch(items []copiedItem) {
	var keys [machine.MostPrefetched][]byte
	for i := range items {
		keys[i] = items[i].part.Key
	}
	k.apply.Shard.Machine.Prefetch(items[0].part.DB, keys[:len(items)])
}

// grows reports whether an item needs memory. For a transaction, the first item decides.
func (k *sink) grows(t *copiedItem) bool {
	if len(t.args) == 0 {
		return t.isPart
	}
	spec, err := k.apply.Table.Find(t.args)
	return err == nil && spec.Flags&command.DenyOOM != 0
}

// room returns an error if the disk is full, or if grows is true and the process is short of
// memory. It ignores maxmemory, as replicas of Redis do: enforcing that limit is up to the source.
func (k *sink) room(grows bool) error {
	if err := k.apply.Shard.Writable(); err != nil {
		return err
	}
	if grows && k.all.memory.ProcessFull() {
		return memwatch.ErrProcessFull
	}
	if grows && k.all.diskRefuses != nil {
		return k.all.diskRefuses(k.apply.Shard.Machine)
	}
	return nil
}

// logBlocked logs once a minute that the copy cannot go on. It ignores the errors of a leader that
// is handing over.
func (k *sink) logBlocked(err error) {
	if now := time.Now(); now.Sub(k.complained) >= time.Minute && err != resp.ErrClusterDown {
		k.complained = now
		k.all.logger.Error("cannot apply data from the source; replication is paused", "reason", oom.Unquoted(err.Error()))
	}
}

// runAlone runs f under the lock, as a round of its own. It first waits until the disk and the
// memory have room, and until replicas have caught up; grows says whether f needs memory.
func (k *sink) runAlone(grows bool, f func()) error {
	all := k.all
	if len(k.rounds) == sinkAhead {
		_ = k.rounds[0](k.over) // a round fails only if this node stops leading, which ends the sink
		k.rounds = slices.Delete(k.rounds, 0, 1)
	}
	for {
		all.host.Lock()
		if k.ended() { // under the lock: the shard may have another leader now
			all.host.Unlock()
			return errUnfollowed
		}
		err := k.room(grows)
		if err == nil && (!grows || !all.host.DiskBehind()) {
			break
		}
		all.host.Unlock()
		retry := retryBundles
		if err != nil {
			retry = retryRoom
			k.logBlocked(err)
		}
		select {
		case <-time.After(retry):
		case <-k.over:
		}
	}
	defer all.host.Unlock()
	fate := all.host.Round(&k.seen, f)
	if all.replicated {
		k.rounds = append(k.rounds, fate)
	}
	return nil
}
