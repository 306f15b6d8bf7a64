package coldreadtest

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/machine"
)

// rig runs commands as attempts, and counts their cost. It reads nothing ahead. At the end of a
// test, a replica that has never been aborted must have the same state.
type rig struct {
	t          *testing.T
	m, replica *machine.Machine
	disk       *countingDisk
	store      *bundles.Store
	reader     *coldread.Reader
	nowMS      int64
	level      int
	attempts   int64
}

type countingDisk struct {
	aof.FS
	readBytes atomic.Int64
}

type countingFile struct {
	aof.File
	disk *countingDisk
}

func (d *countingDisk) Open(path string, write bool) (aof.File, error) {
	f, err := d.FS.Open(path, write)
	return countingFile{f, d}, err
}

func (f countingFile) ReadAt(p []byte, at int64) (int, error) {
	f.disk.readBytes.Add(int64(len(p)))
	return f.File.ReadAt(p, at)
}

const (
	blockBytes = 64 << 10
	cacheBytes = 4 << 20
)

var (
	table   = admin.NewTable()
	payload = strings.Repeat("x", 500)
	idLine  = regexp.MustCompile(`\*2\r\n\$\d+\r\n(\d+-\d+)\r\n`)
)

func newRig(t *testing.T) *rig {
	r := &rig{t: t, m: machine.New(1), replica: machine.New(1), nowMS: 1e12, level: machine.NewestLevel}
	r.disk = &countingDisk{FS: crashfs.New()}
	r.must(r.disk.MkdirAll("data"))
	all, err := bundles.Open(crashfs.New(), "data", bundles.Options{ReadOnly: true})
	r.must(err)
	t.Cleanup(all.Close)
	r.replica.UseBundles(all.Source())
	r.store, err = bundles.Open(r.disk, "data", bundles.Options{CacheBytes: cacheBytes, Compression: bundles.Uncompressed, Offline: true})
	r.must(err)
	r.reader = coldread.New(coldread.Options{Store: r.store, Waiting: r.store.Source(), Stalled: r.must})
	r.m.UseBundles(r.reader)
	t.Cleanup(func() {
		if stalls := r.store.Stats().Stalls; stalls > 0 {
			t.Errorf("%d reads have stalled", stalls)
		}
		if r.m.Digest() != r.replica.Digest() {
			t.Error("the replica differs")
		}
		r.store.Close()
	})
	return r
}

func (r *rig) must(err error) {
	if err != nil {
		r.t.Helper()
		r.t.Fatal(err)
	}
}

func (r *rig) parse(format string, values ...any) *machine.Op {
	args, op := bytes.Fields(fmt.Appendf(nil, format, values...)), &machine.Op{}
	spec, err := table.Find(args)
	r.must(err)
	_, err = spec.Parse(args, op)
	r.must(err)
	return op
}

func (r *rig) do(format string, values ...any) string { return r.run(r.parse(format, values...)) }

func (r *rig) run(op *machine.Op) string {
	op.Stamp(r.nowMS, r.nowMS, r.level)
	for j := r.reader.NewJob(); ; j.Load(r.t.Context()) {
		var w resp.Writer
		var res machine.Result
		mayRead := r.m.HasBundles() && r.m.NeedsOf(op, r.nowMS) != machine.NeedsNothing
		r.attempts++
		if mayRead {
			r.m.Savepoint()
		}
		err := r.reader.Try(j, r.m, func() {
			if op.Kind.Writes() {
				res = r.m.Apply(op, &w)
			} else {
				res = r.m.Query(op, &w, r.nowMS)
			}
		})
		if errors.Is(err, coldread.ErrNotLoaded) && mayRead {
			r.m.Aborted()
			r.m.Rollback()
			continue
		}
		r.m.Release()
		if err != nil || res&machine.Refused != 0 || op.Kind.Writes() && op.Level() > r.level {
			r.t.Fatalf("%v: %v, %s", op.Kind, err, w.Buf)
		}
		if res&machine.Changed != 0 {
			r.must(r.replica.Replay(machine.AppendOp(nil, op)))
		}
		return string(w.Buf)
	}
}

func (r *rig) stream() *machine.Object { return r.m.StreamAt(0, []byte("s")) }

// fill adds n entries to the stream s, with ids that go on from 1-0, and moves all to the disk.
func (r *rig) fill(n int, fields func(i int) string) {
	for i := range n {
		r.do("XADD s 1-* %s", fields(i))
	}
	r.catchUp()
	r.spill("s")
	r.catchUp()
}

func (r *rig) spill(key string) {
	op := machine.Op{Logged: machine.Logged{Kind: machine.StreamBundle, Key: []byte(key), Flags: machine.BundleTail}}
	op.N[machine.BundleMostBytes] = 1 << 20
	for s := r.m.StreamAt(0, op.Key).Stream; s.DiskLen() < s.Len(); {
		r.run(&op)
	}
	r.must(r.store.Flush(r.t.Context()))
}

// catchUp does the timed work of s until none is due within 10 ms.
func (r *rig) catchUp() {
	for o := r.stream(); o.DueMS != 0 && o.DueMS <= r.nowMS+10; o = r.stream() {
		op := machine.Op{Logged: machine.Logged{Kind: machine.StreamDue, Key: []byte("s")}}
		op.N[machine.DueLimit], r.nowMS = 1000, max(r.nowMS, o.DueMS)
		r.run(&op)
	}
}

// restart replaces the state by its snapshot. The replica keeps its caches.
func (r *rig) restart() {
	var out bytes.Buffer
	var keys machine.Taken
	image := r.m.Freeze()
	e := machine.NewEncoder(&out, image)
	for done := false; !done; r.must(e.Objects(&keys)) {
		done = image.Step(100)
		image.Take(&keys)
	}
	r.must(e.Close())
	r.must(r.m.Restore(&out))
}

// read returns the ids of up to count new entries of the group g.
func (r *rig) read(count int) (ids []string) {
	for _, match := range idLine.FindAllStringSubmatch(r.do("XREADGROUP GROUP g c COUNT %d STREAMS s >", count), -1) {
		ids = append(ids, match[1])
	}
	return ids
}

func (r *rig) ack(ids []string) {
	if len(ids) > 0 {
		r.do("XACK s g %s", strings.Join(ids, " "))
	}
}

func (r *rig) emptyCache() {
	r.store.SetForget(true)
	r.store.SetForget(false)
}

// cost is what work has taken. reads counts directories and blocks.
type cost struct{ attempts, reads, bytes int64 }

// within fails the test if work, with an empty cache, costs more than limit.
func (r *rig) within(limit cost, work func()) {
	r.t.Helper()
	r.emptyCache()
	reads := r.store.Stats().Reads
	r.attempts = 0
	r.disk.readBytes.Store(0)
	work()
	is := cost{r.attempts, r.store.Stats().Reads - reads, r.disk.readBytes.Load()}
	r.t.Logf("%+v of %+v", is, limit)
	if is.attempts > limit.attempts || is.reads > limit.reads || is.bytes > limit.bytes {
		r.t.Error("the cost is above its limit")
	}
}

func (r *rig) contains(reply, want string) {
	r.t.Helper()
	if !strings.Contains(reply, want) {
		r.t.Fatalf("%.300q lacks %q", reply, want)
	}
}
