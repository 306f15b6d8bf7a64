package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/server/backup/uploader"
	"github.com/streamd/streamd/server/machine"
)

const rigInterval, rigKeep = 10 * time.Second, 10 * time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// pass lets fake time go by.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// write is a SET of a new key.
type write struct {
	key string
	ms  int64
	ops []byte
}

// deployment is a server, or a cluster with a node for each shard. Its uploaders are real.
type deployment struct {
	t       *testing.T
	target  objects.Store
	origin  backup.Origin
	cluster string
	nodes   []*node

	mu   sync.Mutex // guards logs
	logs [][]write  // by shard; the index of a write is its position plus 1
}

func deploy(t *testing.T, target objects.Store, name string, origin backup.Origin, logs [][]write) *deployment {
	d := &deployment{t: t, target: target, origin: origin, logs: logs}
	if len(logs) > 1 {
		d.cluster = name
	}
	for at := range logs {
		n, disk := &node{deployment: d, at: at, access: access{Store: target}}, crashfs.New()
		must(t, backup.SaveOrigin(disk, "/data", origin))
		n.uploader = uploader.Open(uploader.Options{
			Host: n, Target: &n.access, FS: disk, Dir: "/data", Interval: rigInterval, Keep: rigKeep,
			Origin: &uploader.OriginFile{FS: disk, Dir: "/data"}, Clock: time.Now, Logger: slog.New(slog.DiscardHandler),
		})
		d.nodes = append(d.nodes, n)
	}
	t.Cleanup(d.kill)
	return d
}

// upload takes the target over, and waits for the first snapshots.
func (d *deployment) upload() {
	for _, n := range d.nodes {
		if !n.access.denied.Load() {
			must(d.t, n.uploader.TakeOver(d.t.Context()))
		}
		n.uploader.Start()
		synctest.Wait()
	}
	pass(2 * rigInterval)
}

func (d *deployment) stop() {
	for _, n := range d.nodes {
		n.uploader.Close()
	}
	d.nodes = nil
}

func (d *deployment) kill() {
	for _, n := range d.nodes {
		n.access.denied.Store(true)
	}
	d.stop()
}

// write adds a key to each shard.
func (d *deployment) write() {
	pass(3 * time.Millisecond)
	d.mu.Lock()
	for at := range d.logs {
		var op machine.Op
		op.Kind, op.AtMS, op.Args = machine.Set, time.Now().UnixMilli(), [][]byte{{'v'}}
		for n := 0; n == 0 || !evenSlots(at, len(d.logs)).Has(machine.Slot(op.Key)); n++ {
			op.Key = fmt.Appendf(nil, "%d:%d", op.AtMS, n)
		}
		d.logs[at] = append(d.logs[at], write{string(op.Key), op.AtMS, machine.AppendOp(nil, &op)})
	}
	d.mu.Unlock()
	pass(3 * time.Millisecond)
}

// backUp does what streamd backup does, with a clock that is off by skew.
func (d *deployment) backUp(skew time.Duration) (number int) {
	w, err := backup.Create(d.t.Context(), d.target, time.Now().Add(skew))
	must(d.t, err)
	defer w.Close()
	w.Source, w.Cluster, w.Origin = "rig", d.cluster, d.origin
	for at := range d.logs {
		l, own := shardLog{deployment: d, at: at}, evenSlots(at, len(d.logs))[0]
		sh := cluster.BackupShard{Group: uint16(at + 1), Index: l.Last(), Slots: []facts.SlotRange{{From: own.First, To: own.Last}}}
		must(d.t, w.AddShard(sh, nil, func(to io.Writer) error { return encodeWrites(d.t.Context(), l.writes(), to) }))
	}
	must(d.t, w.Commit(io.Discard))
	return w.Number
}

func encodeWrites(ctx context.Context, writes []write, to io.Writer) error {
	m := machine.New(1)
	for _, w := range writes {
		if err := m.Replay(w.ops); err != nil {
			return err
		}
	}
	return Encode(ctx, m.Freeze(), to)
}

// access is the target as one node sees it.
type access struct {
	objects.Store
	denied atomic.Bool
}

var errDenied = errors.New("access denied")

func (a *access) Put(ctx context.Context, name string, data []byte) error {
	if a.denied.Load() {
		return errDenied
	}
	return a.Store.Put(ctx, name, data)
}

func (a *access) List(ctx context.Context, prefix string) iter.Seq2[objects.Info, error] {
	if a.denied.Load() {
		return func(yield func(objects.Info, error) bool) { yield(objects.Info{}, errDenied) }
	}
	return a.Store.List(ctx, prefix)
}

// node is an uploader.Host that leads one shard.
type node struct {
	*deployment
	at       int
	access   access
	uploader *uploader.Uploader
}

func (n *node) Cluster() string  { return n.cluster }
func (n *node) Alone() bool      { return n.cluster == "" }
func (n *node) Level() int       { return cluster.FeatureLevel }
func (n *node) FreeBytes() int64 { return math.MaxInt64 }

func (n *node) Logs() (logs []uploader.Log) {
	for at := range n.logs {
		logs = append(logs, shardLog{n.deployment, at, at == n.at})
	}
	return logs
}

// shardLog is an uploader.Log.
type shardLog struct {
	*deployment
	at    int
	leads bool
}

func (l shardLog) writes() []write {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.logs[l.at])
}

func (l shardLog) Group() uint16 {
	if l.cluster == "" {
		return 0
	}
	return uint16(l.at + 1)
}

func (l shardLog) Leads() bool                      { return l.leads }
func (l shardLog) Last() uint64                     { return uint64(len(l.writes())) }
func (l shardLog) Committed() (uint64, error)       { return l.Last(), nil }
func (l shardLog) Start() (journal.Position, error) { return journal.Position{}, nil }

func (l shardLog) Answered(context.Context) (journal.Position, error) {
	return journal.Position{Index: l.Last()}, nil
}

func (l shardLog) Read(after journal.Position, upTo uint64, visit func(journal.Change) bool) error {
	for _, w := range l.writes()[after.Index:upTo] {
		if after.Index++; !visit(journal.Change{At: after, Ops: w.ops}) {
			break
		}
	}
	return nil
}

func (l shardLog) Snapshot(ctx context.Context) (uploader.Snapshot, error) {
	var state bytes.Buffer
	writes := l.writes()
	return uploader.Snapshot{
		Index: uint64(len(writes)), Slots: evenSlots(l.at, len(l.logs)), Close: func() {},
		State: func() (io.Reader, error) { return bytes.NewReader(state.Bytes()), nil },
	}, encodeWrites(ctx, writes, &state)
}
