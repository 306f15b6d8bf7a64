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
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/streamd/streamd/aof/bundles"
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

// write is a frame of a log.
type write struct {
	key string // the key that it adds for good, or ""
	ms  int64
	ops []byte
}

// deployment is a server, or a cluster with a node for each shard. Its uploaders are real.
type deployment struct {
	site
	t     *testing.T
	nodes []*node
	files *bundles.Store

	mu sync.Mutex // guards image.logs
	image
}

// site is a target with its keys, which are zero if it is plain.
type site struct {
	target     objects.Store
	recipients *backup.Recipients
	identities backup.Identities
}

// This pair of keys protects nothing but the data of these tests.
const (
	rigIdentity  = "AGE-SECRET-KEY-1CLX8SFZR0S2TRZKQK2DR8A3R4EDUE2ED09N80PF3737QEA20RA6Q0L7T00"
	rigRecipient = "age1yhsmn9m00v6xvv4cfpctqexplyzqk06sdhpv7gy7cuszjkqqxsuqslhmlt"
)

func (s *site) encrypt(t *testing.T) {
	var err error
	file := filepath.Join(t.TempDir(), "key")
	must(t, os.WriteFile(file, []byte(rigIdentity), 0o600))
	s.identities, err = backup.ReadIdentities(file)
	must(t, err)
	s.recipients, err = backup.ParseRecipients(rigRecipient)
	must(t, err)
}

func (s *site) forReading() objects.Store { return backup.WithIdentities(s.target, s.identities) }

// image has the disks of a deployment.
type image struct {
	origin  backup.Origin
	cluster string
	logs    [][]write // by shard; the index of a write is its position plus 1
	disks   []*crashfs.FS
}

// clone takes a snapshot of all disks.
func (i image) clone() image {
	i.logs = slices.Clone(i.logs)
	i.disks = slices.Clone(i.disks)
	for at := range i.logs {
		i.logs[at] = slices.Clone(i.logs[at])
		i.disks[at] = i.disks[at].Fork()
	}
	return i
}

func deploy(t *testing.T, to site, name string, origin backup.Origin, logs [][]write) *deployment {
	i := image{origin: origin, logs: logs}
	if len(logs) > 1 {
		i.cluster = name
	}
	for range logs {
		disk := crashfs.New()
		must(t, disk.MkdirAll("/data"))
		must(t, backup.SaveOrigin(disk, "/data", origin))
		i.disks = append(i.disks, disk)
	}
	return boot(t, to, i)
}

// boot returns a deployment that does not upload yet.
func boot(t *testing.T, to site, from image) *deployment {
	files, err := bundles.Open(from.disks[0], "/data", bundles.Options{Offline: true})
	must(t, err)
	t.Cleanup(files.Close)
	d := &deployment{t: t, site: to, image: from, files: files}
	for at, disk := range d.disks {
		n := &node{deployment: d, at: at, access: access{Store: d.target}}
		n.uploader = uploader.Open(uploader.Options{
			Host: n, Target: &n.access, FS: disk, Dir: "/data", Interval: rigInterval, Keep: rigKeep,
			Origin: &uploader.OriginFile{FS: disk, Dir: "/data"}, Clock: time.Now, Logger: slog.New(slog.DiscardHandler),
			Recipients: d.recipients, Bundles: files,
		})
		d.nodes = append(d.nodes, n)
	}
	t.Cleanup(d.kill)
	return d
}

// start begins the uploads without a takeover.
func (d *deployment) start() {
	for _, n := range d.nodes {
		n.uploader.Start()
		synctest.Wait()
	}
	pass(2 * rigInterval)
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

// newKeys returns an unused key for each shard.
func (d *deployment) newKeys() (keys []string) {
	for n := 0; len(keys) < len(d.logs); n++ {
		key := fmt.Sprintf("%d:%d", time.Now().UnixMilli(), n)
		if evenSlots(len(keys), len(d.logs)).Has(machine.Slot([]byte(key))) {
			keys = append(keys, key)
		}
	}
	return keys
}

// apply logs a frame with the ops in each shard, for its key. lasting is true if the keys stay.
func (d *deployment) apply(keys []string, lasting bool, ops ...machine.Logged) {
	pass(3 * time.Millisecond)
	d.mu.Lock()
	for at, key := range keys {
		w := write{ms: time.Now().UnixMilli()}
		if lasting {
			w.key = key
		}
		for _, op := range ops {
			op.AtMS = w.ms
			if op.Kind == machine.Del {
				op.Args = [][]byte{[]byte(key)}
			} else {
				op.Key = []byte(key)
			}
			w.ops = machine.AppendOp(w.ops, &machine.Op{Logged: op})
		}
		d.logs[at] = append(d.logs[at], w)
	}
	d.mu.Unlock()
	pass(3 * time.Millisecond)
}

// write adds a key to each shard.
func (d *deployment) write() {
	d.apply(d.newKeys(), true, machine.Logged{Kind: machine.Set, Args: [][]byte{{'v'}}})
}

// backUp does what streamd backup does, with a clock that is off by skew.
func (d *deployment) backUp(skew time.Duration) (number int) {
	w, err := backup.Create(d.t.Context(), backup.WithRecipients(d.target, d.recipients), time.Now().Add(skew))
	must(d.t, err)
	defer w.Close()
	w.Source, w.Cluster, w.Origin = "rig", d.cluster, d.origin
	for at := range d.logs {
		l, own := shardLog{deployment: d, at: at}, evenSlots(at, len(d.logs))[0]
		sh := cluster.BackupShard{Group: uint16(at + 1), Index: l.Last(), Slots: []facts.SlotRange{{From: own.First, To: own.Last}}}
		state, names, err := d.encode(l.writes())
		must(d.t, err)
		must(d.t, w.AddShard(sh, names, func(to io.Writer) error {
			_, err := to.Write(state)
			return err
		}))
		for _, name := range slices.DeleteFunc(names, w.Had) {
			must(d.t, w.CopyBundle(name, d.files))
		}
	}
	must(d.t, w.Commit(io.Discard))
	return w.Number
}

// encode returns the state after some writes, and its bundles.
func (d *deployment) encode(writes []write) ([]byte, []bundles.Name, error) {
	m := machine.New(1)
	m.UseBundles(d.files.Source())
	for _, w := range writes {
		if err := m.Replay(w.ops); err != nil {
			return nil, nil, err
		}
	}
	var state bytes.Buffer
	err := errors.Join(d.files.Flush(d.t.Context()), Encode(d.t.Context(), m.Freeze(), &state))
	return state.Bytes(), m.BundleNames(), err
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

// endOf returns the position after some writes. The time of the last one tells logs apart.
func endOf(writes []write) journal.Position {
	if len(writes) == 0 {
		return journal.Position{}
	}
	return journal.Position{Index: uint64(len(writes)), Link: [2]uint64{0, uint64(writes[len(writes)-1].ms)}}
}

func (l shardLog) Answered(context.Context) (journal.Position, error) { return endOf(l.writes()), nil }

func (l shardLog) Read(after journal.Position, upTo uint64, visit func(journal.Change) bool) error {
	writes := l.writes()
	for at := after.Index; at < upTo; at++ {
		if endOf(writes[:after.Index]) != after {
			return journal.ErrDiverged
		}
		if !visit(journal.Change{At: endOf(writes[:at+1]), Ops: writes[at].ops}) {
			break
		}
	}
	return nil
}

func (l shardLog) Snapshot(context.Context) (uploader.Snapshot, error) {
	writes := l.writes()
	state, names, err := l.encode(writes)
	return uploader.Snapshot{
		Index: uint64(len(writes)), Slots: evenSlots(l.at, len(l.logs)), Bundles: names, Close: func() {},
		State: func() (io.Reader, error) { return bytes.NewReader(state), nil },
	}, err
}
