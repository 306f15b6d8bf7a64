package uploader

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/server/machine"
	_ "github.com/streamd/streamd/server/machine/types"
)

var errAway = errors.New("the target is away")

// world is a target that can fail, and a clock.
type world struct {
	objects.Store
	disk     *crashfs.FS
	nowMS    atomic.Int64
	requests atomic.Int64
	fails    func(request int64) bool // nil: none does
}

func newWorld() *world {
	w := &world{disk: crashfs.New()}
	w.Store = objects.Dir(w.disk, "/target")
	w.nowMS.Store(1_700_000_000_000)
	return w
}

func (w *world) failing() bool { return w.fails != nil && w.fails(w.requests.Add(1)) }

// Put may store the object, and lose the answer.
func (w *world) Put(ctx context.Context, name string, data []byte) error {
	if w.failing() {
		return errAway
	}
	err := w.Store.Put(ctx, name, data)
	if !w.failing() {
		return err
	}
	return errAway
}

func (w *world) Delete(ctx context.Context, name string) error {
	if w.failing() {
		return errAway
	}
	return w.Store.Delete(ctx, name)
}

func (w *world) List(ctx context.Context, prefix string) iter.Seq2[objects.Info, error] {
	if w.failing() {
		return func(yield func(objects.Info, error) bool) { yield(objects.Info{}, errAway) }
	}
	return w.Store.List(ctx, prefix)
}

// rig is a single server whose rounds the test runs. It is the Host and the Log of its Uploader.
type rig struct {
	*world
	t       *testing.T
	fs      *crashfs.FS
	log     *aof.Log
	tail    *aof.Tail
	state   *machine.Machine
	u       *Uploader
	free    int64
	digests map[int64][20]byte // that moments must have
}

const rigKeep = time.Hour

func startRig(t *testing.T, w *world, fs *crashfs.FS) *rig {
	r := &rig{world: w, t: t, free: math.MaxInt64, digests: map[int64][20]byte{}}
	r.boot(fs)
	t.Cleanup(func() { _ = r.log.Close() })
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) boot(fs *crashfs.FS) {
	r.fs, r.state = fs, machine.New(1)
	log, _, err := aof.Open(aof.Options{Dir: "/data", FS: fs, SegmentBytes: 4 << 10, Spawn: func(f func()) { f() }},
		func(from io.Reader, _ uint64) error { return r.state.Restore(from) },
		func(ops []byte, _ uint64) error { return r.state.Replay(ops) })
	r.must(err)
	r.log, r.tail = log, aof.NewTail(log)
	r.u = Open(Options{
		Host: r, Target: r.world, FS: fs, Dir: "/data", Interval: time.Minute, Keep: rigKeep,
		Origin: &OriginFile{FS: fs, Dir: "/data"},
		Clock:  func() time.Time { return time.UnixMilli(r.nowMS.Load()) }, Logger: slog.New(slog.DiscardHandler),
	})
	r.u.expiring.notBefore = time.Now().AddDate(1, 0, 0) // the tests call expire
}

func (r *rig) Cluster() string                  { return "" }
func (r *rig) Level() int                       { return 0 }
func (r *rig) Alone() bool                      { return true }
func (r *rig) Logs() []Log                      { return []Log{r} }
func (r *rig) FreeBytes() int64                 { return r.free }
func (r *rig) Group() uint16                    { return 0 }
func (r *rig) Leads() bool                      { return true }
func (r *rig) Last() uint64                     { return r.tail.End().Index }
func (r *rig) Committed() (uint64, error)       { return r.tail.End().Index, r.log.Sync() }
func (r *rig) Start() (journal.Position, error) { return r.tail.Start(), nil }

func (r *rig) Answered(context.Context) (journal.Position, error) { return r.tail.End(), r.log.Sync() }

func (r *rig) Read(after journal.Position, upTo uint64, visit func(journal.Change) bool) error {
	return r.tail.Read(after, upTo, visit)
}

func (r *rig) Snapshot(context.Context) (Snapshot, error) {
	out, index, err := r.log.BeginSnapshot()
	if err != nil {
		return Snapshot{}, err
	}
	var state bytes.Buffer
	var keys machine.Taken
	image := r.state.Freeze()
	defer image.Abandon()
	enc := machine.NewEncoder(io.MultiWriter(out, &state), image)
	for !image.Step(1000) {
	}
	image.Take(&keys)
	if err = errors.Join(enc.Drain(&keys), enc.Close()); err == nil {
		r.u.Spool(0, true)
		_, err = out.Commit()
	}
	read := func() (io.Reader, error) { return bytes.NewReader(state.Bytes()), nil }
	return Snapshot{Index: index, Slots: slots.All(), State: read, Close: func() {}}, err
}

func (r *rig) save() {
	_, err := r.Snapshot(r.t.Context())
	r.must(err)
}

// write logs a frame of two ops in two milliseconds. Only the moment after both has them.
func (r *rig) write() (moment int64) {
	var frame []byte
	for range 2 {
		ms := r.nowMS.Add(1)
		r.digests[ms] = r.state.Digest()
		var op machine.Op
		op.Kind, op.AtMS, op.Key, op.Args = machine.Set, ms, strconv.AppendInt(nil, ms, 10), [][]byte{make([]byte, 300)}
		frame = machine.AppendOp(frame, &op)
	}
	r.must(r.state.Replay(frame))
	_, err := r.log.Append(frame)
	r.must(err)
	moment = r.nowMS.Add(1)
	r.digests[moment] = r.state.Digest()
	return moment
}

// round runs a round and its tasks.
func (r *rig) round() error {
	err := r.u.round(r.t.Context(), pass{})
	r.u.running.Wait()
	r.u.report(err)
	return err
}

// catchUp runs rounds until the present can be restored.
func (r *rig) catchUp() {
	r.t.Helper()
	for tries, now := 0, r.nowMS.Add(1); r.u.Status().NewestMS != now; tries++ {
		err := r.round()
		if tries == 500 {
			r.t.Fatalf("the backup does not catch up: %v", err)
		}
		<-time.After(time.Duration(tries) * time.Second)
	}
}

func (r *rig) history() *backup.History {
	r.t.Helper()
	h, err := backup.ReadHistory(r.t.Context(), r.Store)
	r.must(err)
	return h
}

func (r *rig) replay(track *backup.Track) (digest [20]byte, err error) {
	var state bytes.Buffer
	m := machine.New(1)
	if _, err := track.Base.State(r.t.Context(), &state); err != nil {
		return digest, err
	}
	r.must(m.Restore(&state))
	err = track.Replay(r.t.Context(), backup.Visitor{Frame: func(ops []byte, _ uint64) error { return m.Replay(ops) }})
	return m.Digest(), err
}

// restore verifies a moment, or returns why it cannot be restored.
func (r *rig) restore(h *backup.History, ms int64) error {
	r.t.Helper()
	plan, err := h.Plan(ms)
	if err != nil {
		return err
	}
	digest, err := r.replay(plan.Tracks[0])
	if want, known := r.digests[ms]; err == nil && known && digest != want {
		r.t.Fatalf("moment %d has the wrong state", ms)
	}
	return err
}

// check restores all moments within the spans, and sees that all others are refused.
func (r *rig) check(count int) []backup.Span {
	r.t.Helper()
	h := r.history()
	spans := h.Spans()
	if len(spans) != count || len(h.Faults()) > 0 {
		r.t.Fatalf("spans %v, want %d; faults %v", spans, count, h.Faults())
	}
	for ms := range r.digests {
		within := slices.ContainsFunc(spans, func(s backup.Span) bool { return s.FromMS <= ms && ms <= s.UntilMS })
		if err := r.restore(h, ms); within && err != nil || !within && !errors.As(err, new(*backup.GapError)) {
			r.t.Fatalf("moment %d, spans %v: %v", ms, spans, err)
		}
	}
	return spans
}

func (r *rig) objects() (names []string) {
	for info, err := range r.Store.List(r.t.Context(), "history/") {
		r.must(err)
		names = append(names, info.Name)
	}
	return names
}
