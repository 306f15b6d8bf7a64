package shard

import (
	"bytes"
	"errors"
	"io"
	"runtime"
	"sync"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/machine"
)

// ErrSaving refuses a snapshot while another one is being made.
const ErrSaving resp.Error = "ERR Background save already in progress"

// ErrNoState refuses a snapshot before the node is in a cluster.
const ErrNoState resp.Error = "ERR This node is not in a cluster yet: there is nothing to save"

// errLagging refuses a snapshot that would lose a logged change.
const errLagging resp.Error = "ERR no snapshot can be made while the rollout of a stream is on hold: " +
	"delete the stream or lift its hold, see XHOLD LIST"

var (
	errClosing = errors.New("the server is closing")
	errSpoilt  = errors.New("the state was replaced meanwhile")
)

const (
	// stepKeys is how many keys a snapshot reads under the lock before it releases the lock.
	stepKeys = 256
	// steps is how many times a snapshot reads stepKeys keys before it writes the result. A
	// low-priority goroutine does the writing, and may have to wait to be scheduled for each write.
	steps = 16
	// batchBytes ends those steps early. A full process has little memory for their result.
	batchBytes = 512 << 10
)

// Runner runs a part of a snapshot that needs no lock, and returns when it is done.
type Runner func(task func() error) error

// Here is a Runner that runs the task directly, on the goroutine of the caller.
func Here(task func() error) error { return task() }

// Snapshot is a snapshot being made.
type Snapshot struct {
	s   *Shard
	img *machine.Image // nil in a cluster, where the group itself calls Freeze
	out *aof.SnapshotWriter
}

// BeginSnapshot begins a snapshot of the present state, and of the matching position in the log.
func (s *Shard) BeginSnapshot() (*Snapshot, error) {
	if s.journal != nil && s.Machine.Lagging() { // without a log, the snapshot is all there is
		return nil, errLagging
	}
	if s.group != nil {
		if s.joining.joined.Load() == nil {
			return nil, ErrNoState
		}
		return &Snapshot{s: s}, nil
	}
	if err := s.Commit(); err != nil {
		return nil, err
	}
	out, _, err := s.log.BeginSnapshot()
	if err != nil {
		return nil, err
	}
	img := s.Machine.Freeze()
	if img == nil {
		out.Abort()
		return nil, ErrSaving
	}
	return &Snapshot{s, img, out}, nil
}

// Write writes the snapshot, which the next start then uses. The argument lock is the executor's
// lock, which Write holds for a few keys at a time. All other work is passed to the function run.
func (n *Snapshot) Write(lock sync.Locker, run Runner) error {
	if n.img == nil {
		return n.s.group.Snapshot()
	}
	var pins BundleHold
	defer pins.end()
	if err := n.s.encode(n.img, n.out, lock, run, &pins); err != nil {
		return err
	}
	if err := pins.await(n.s.bundles); err != nil {
		return err
	}
	n.s.willDrop(lock == Unlocked{})
	return run(func() error {
		_, err := n.out.Commit()
		if err == nil {
			n.s.durable, pins = pins, n.s.durable
		} else if n.s.log.Err() != nil {
			pins = BundleHold{} // the next start may find either snapshot, so both stay pinned
		}
		return err
	})
}

func (s *Shard) willDrop(locked bool) {
	if s.beforeDrop != nil {
		s.beforeDrop(s.At, locked)
	}
}

// End frees the image of the snapshot, and records its result. The caller holds the lock.
func (n *Snapshot) End(err error) {
	if n.img != nil {
		n.img.Abandon()
		n.out.Abort() // does nothing after success
	}
	n.s.Saved(err)
}

// Saved records the result of the last snapshot, or of the attempt to begin one. Without a log,
// writes are refused while snapshots fail.
func (s *Shard) Saved(err error) { s.saveErr = err }

// encode writes img to w. It reads the image under lock, one step at a time, and passes the work
// that needs no lock to run. It pins the bundles of the image in pins.
func (s *Shard) encode(img *machine.Image, w io.Writer, lock sync.Locker, run Runner, pins *BundleHold) error {
	s.progress.writers.Add(1)
	defer s.progress.writers.Add(-1)
	enc := machine.NewEncoder(progressWriter{w, &s.progress}, img)
	var keys machine.Taken
	for walked := false; !walked; {
		for n, ready := 0, 0; n < steps && ready < batchBytes && !walked; n++ {
			lock.Lock()
			walked = img.Step(stepKeys)
			ready = img.ReadyBytes()
			closing, spoilt := s.closing, img.Spoilt()
			lock.Unlock()
			switch {
			case closing:
				return errClosing
			case spoilt:
				return errSpoilt
			}
			runtime.Gosched() // let others take the lock
			collector.Await() // unpacked keys leave garbage
		}
		lock.Lock()
		img.Take(&keys)
		lock.Unlock()
		if err := run(func() error { return enc.Drain(&keys) }); err != nil {
			return err
		}
		pins.Take(s.bundles, enc.Bundles())
		runtime.KeepAlive(&keys) // the images in keys have protected the files up to here
	}
	return run(enc.Close)
}

// Freeze commits the open frame, calls the function now, and returns an image of the state at that
// moment. The group makes its snapshots from it.
func (s *Shard) Freeze(now func()) (journal.Image, error) {
	if s.Machine.Lagging() {
		return nil, errLagging
	}
	if err := s.Commit(); err != nil {
		return nil, err
	}
	frozen := s.Machine.Freeze()
	if frozen == nil {
		return nil, ErrSaving
	}
	now()
	return image{s, frozen, &BundleHold{}}, nil
}

// image is a journal.Image.
type image struct {
	s    *Shard
	img  *machine.Image
	pins *BundleHold
}

// Write implements journal.Image: it takes the lock for a few keys at a time. It returns when the
// bundles of the image are durable. They stay until Release.
func (i image) Write(w io.Writer) error {
	if err := i.s.encode(i.img, w, i.s.lock, Here, i.pins); err != nil {
		return err
	}
	i.s.willDrop(false)
	return i.pins.await(i.s.bundles)
}

// Release implements journal.Image.
func (i image) Release() {
	i.pins.end()
	i.s.lock.Lock()
	defer i.s.lock.Unlock()
	i.img.Abandon()
}

// Replayed builds a second machine from the files of the log.
func (s *Shard) Replayed() (*machine.Machine, error) {
	if err := s.Commit(); err != nil {
		return nil, err
	}
	m := s.forReplay(machine.New(s.Machine.Databases()))
	m.SetHolds(s.Machine.Holds())
	err := s.log.Replay(
		func(r io.Reader, _ uint64) error { return m.Restore(r) },
		func(payload []byte, _ uint64) error { return state{m}.Commit(payload) })
	return m, err
}

// Reload replaces the state by that of from, which may be the shard's own machine. It encodes and
// decodes the state as a snapshot does.
func (s *Shard) Reload(from *machine.Machine) error {
	if from.Lagging() {
		return errLagging
	}
	img := from.Freeze()
	if img == nil {
		return ErrSaving
	}
	defer img.Abandon()
	var b bytes.Buffer
	var pins BundleHold
	defer pins.end()
	if err := s.encode(img, &b, Unlocked{}, Here, &pins); err != nil {
		return err
	}
	return s.Machine.Restore(&b)
}

// Unlocked replaces the executor's lock where the caller already holds it.
type Unlocked struct{}

func (Unlocked) Lock()   {}
func (Unlocked) Unlock() {}
