package machine

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
	"github.com/streamd/streamd/tests/suite"
)

// nextWithBundles is next, but often the op makes or rewrites a bundle.
func (g *randomOps) nextWithBundles(m *Machine) Op {
	op := Op{Logged: Logged{DB: g.r.IntN(2), AtMS: g.nowMS, Key: g.key()}}
	switch g.r.IntN(10) {
	case 3, 4:
		return g.delayedOp(m)
	case 0, 1:
		op.Kind, op.Flags, op.N[BundleMostBytes] = StreamBundle, g.flag(BundleTail), 1000
	case 2:
		op.Kind, op.IDs = StreamRewrite, []stream.ID{{}, g.id()}
		if op.IDs[1].Seq%2 == 1 {
			op.Flags, op.IDs[0] = RewriteBlock, op.IDs[1]
		}
	default:
		return g.next()
	}
	return op
}

// delayedOp returns an op on the delayed entries of a stream of m, or one that adds some.
func (g *randomOps) delayedOp(m *Machine) Op {
	op := Op{Logged: Logged{DB: g.r.IntN(2), AtMS: g.nowMS, Key: g.key()}}
	var ids []stream.ID
	for range 8 {
		if o := m.StreamAt(op.DB, op.Key); o != nil {
			ids = slices.Collect(o.Stream.DelayedIDs(stream.MinID))
			break
		}
		op.Key = g.key()
	}
	some := func() stream.ID { return ids[g.r.IntN(len(ids))] }
	switch choice := g.r.IntN(12); {
	case choice < 4 || ids == nil:
		op.Kind = XAdd
		op.Flags = AddAutoID | AddDelay
		op.IDs = []stream.ID{{}}
		op.Args = [][]byte{[]byte("field"), g.text()}
		op.N[AddDueMS] = int64(1 + g.r.IntN(300))
	case choice < 7:
		op.Kind = StreamBundle
		op.Flags = BundleDelayed
		op.IDs = []stream.ID{g.id()}
		op.N[BundleMostBytes] = 150
	case choice == 7:
		op.Kind = StreamRewrite
		op.Flags = BundleDelayed
		op.IDs = []stream.ID{some(), some(), some()}
		op.N[BundleMostBytes] = 100
	case choice == 8:
		op.Kind = []Kind{XDel, XDelay}[g.r.IntN(2)]
		op.IDs = []stream.ID{some()}
	default:
		op.Kind = StreamDue
		op.Flags = g.flag(DueWithheld)
		op.N[DueLimit] = int64(1 + g.r.IntN(3))
	}
	return op
}

// withoutBundles returns a digest of the streams of m that does not depend on where entries are.
func withoutBundles(m *Machine) (text []string) {
	for db, d := range m.dbs {
		d.keys.each(func(o *Object) {
			if o.kind != TypeStream {
				return
			}
			s := o.Stream
			text = append(text, fmt.Sprint(db, o.key, s.Len(), s.LastID(), s.Counted()))
			s.EachDelayed(stream.MinID, func(id stream.ID, fields [][]byte) bool {
				text = append(text, fmt.Sprintf("%d %s %v %q", db, o.key, id, fields))
				return true
			})
		})
	}
	slices.Sort(text)
	return text
}

// TestDelayedBothWays gives the same ops to a machine whose delayed entries stay in memory, and to
// one that bundles and merges them. A withheld op goes to both only if it has nothing to withhold.
func TestDelayedBothWays(t *testing.T) {
	counts := map[string]int{}
	for seed := range suite.Scale[uint64](3, 10, 300) {
		g, memory, disk := newRandomOps(seed), New(2), New(2)
		for range 3000 {
			op := g.next()
			if g.r.IntN(2) == 0 {
				op = g.delayedOp(disk)
			}
			if op.Kind == StreamBundle || op.Kind == StreamRewrite {
				if disk.Apply(&op, nil)&Changed != 0 {
					counts[op.Kind.String()]++
				}
				continue
			}
			if o := disk.StreamAt(op.DB, op.Key); op.Kind == StreamDue && op.Flags&DueWithheld != 0 && o != nil {
				if first, ok := o.Stream.FirstDelayedOnDisk(); ok && int64(first.MS) <= op.AtMS {
					disk.Savepoint()
					disk.Apply(&op, nil)
					if still, _ := o.Stream.FirstDelayedOnDisk(); still != first {
						t.Fatalf("seed %d: %v has arrived although it was withheld", seed, first)
					}
					disk.Rollback()
					op.Flags &^= DueWithheld
					counts["withheld"]++
				}
			}
			var want, got resp.Writer
			twin := op
			memory.Apply(&twin, &want)
			disk.Apply(&op, &got)
			if !bytes.Equal(got.Buf, want.Buf) {
				t.Fatalf("seed %d: %s answers %q, in memory %q", seed, op.Command(), got.Buf, want.Buf)
			}
		}
		if got, want := withoutBundles(disk), withoutBundles(memory); !slices.Equal(got, want) {
			t.Fatalf("seed %d: on disk %q, in memory %q", seed, got, want)
		}
	}
	t.Log(counts)
	if min(counts["bundle"], counts["rewrite"], counts["withheld"]) < 20 {
		t.Errorf("too few ops have met delayed entries on disk: %v", counts)
	}
}

// checkLarge compares the index of large streams with the keys.
func checkLarge(t *testing.T, m *Machine) {
	t.Helper()
	var names []stream.BundleName
	var want, delayed int64
	for _, d := range m.dbs {
		d.keys.each(func(o *Object) {
			if o.kind == TypeStream && m.isLarge(o) {
				names, want = appendBundleNames(names, o.Stream), want+o.Stream.DataBytes()-o.Stream.DiskBytes()
				delayed += o.Stream.MovableDelayedBytes()
			}
		})
	}
	if got, _ := m.EntryBytes(); got != want || !slices.Equal(m.BundleNames(), sortedNames(names)) {
		t.Fatalf("the index has %d bytes and %d bundles, the keys have %d and %d", got, len(m.BundleNames()), want, len(names))
	}
	if got := m.MovableDelayedBytes(); got != delayed {
		t.Fatalf("the index has %d bytes of delayed entries, the keys have %d", got, delayed)
	}
}

// TestBundlesInSnapshots changes a machine, and undoes some changes, while snapshots are written.
func TestBundlesInSnapshots(t *testing.T) {
	g, m, replayed, listed := newRandomOps(1), New(2), New(2), 0
	var bundled, merged, withheld int
	change := func() {
		m.Savepoint()
		op := g.nextWithBundles(m)
		if m.Apply(&op, nil)&Changed == 0 || g.r.IntN(8) == 0 {
			m.Rollback()
		} else {
			m.Release()
			switch {
			case op.Kind == StreamBundle && op.Flags == BundleDelayed:
				bundled++
			case op.Kind == StreamRewrite && op.Flags == BundleDelayed:
				merged++
			case op.Kind == StreamDue && op.Flags&DueWithheld != 0:
				withheld++
			}
			if replayed.Replay(AppendOp(nil, &op)) != nil {
				t.Fatalf("%s is not replayed", op.Command())
			}
		}
		checkLarge(t, m)
	}
	for range 100 {
		digest, names, img := m.Digest(), m.BundleNames(), m.Freeze()
		var out bytes.Buffer
		var keys Taken
		enc := NewEncoder(&out, img)
		for done := false; !done; {
			for range 15 {
				change()
			}
			done = img.Step(1)
			img.Take(&keys)
			_ = enc.Objects(&keys) // Close returns the error too
		}
		if err := enc.Close(); err != nil {
			t.Fatal(err)
		}
		head, err := SnapshotBundles(bytes.NewReader(out.Bytes()))
		if err != nil || !slices.Equal(head, names) || (out.Bytes()[len(snapshotMagic)] == bundledVersion) != (len(names) > 0) {
			t.Fatalf("the head has %d of %d bundles: %v", len(head), len(names), err)
		}
		listed += len(names)
		restored := New(2)
		if err := restored.Restore(&out); err != nil || restored.Digest() != digest || replayed.Digest() != m.Digest() {
			t.Fatalf("the snapshot or the log gives another state: %v", err)
		}
		checkLarge(t, restored)
	}
	if listed < 100 || min(bundled, merged, withheld) < 10 {
		t.Errorf("%d bundles were listed; delayed entries had %d bundles, %d merges and %d withheld ops", listed, bundled, merged, withheld)
	}
}

// notingSource notes the bundles that are made. The store spares those, also if they existed before.
type notingSource struct {
	ownBundles
	made map[stream.BundleName]bool
}

func (s notingSource) Keep(b *stream.Bundle) {
	s.made[b.Directory.Name()] = true
	s.ownBundles.Keep(b)
}

func (s notingSource) ForImage(*stream.Stream) stream.Source { return s }

// TestBundleWalkMissesNone changes keys during walks. A missed bundle would lose its file.
func TestBundleWalkMissesNone(t *testing.T) {
	g, m := newRandomOps(2), New(2)
	seen := map[stream.BundleName]bool{}
	m.UseBundles(notingSource{ownBundles{}, seen})
	for range 500 {
		clear(seen)
		old, w := m.BundleNames(), m.WalkBundles()
		for done := false; !done; {
			for range 10 {
				op := g.nextWithBundles(m)
				m.Apply(&op, nil)
			}
			done = w.Step(2, func(_ *Object, b stream.BundleInfo) { seen[b.Name] = true })
		}
		w.End()
		for _, name := range m.BundleNames() {
			if !seen[name] && slices.Contains(old, name) {
				t.Fatalf("the walk has missed %s", name)
			}
		}
	}
}
