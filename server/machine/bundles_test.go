package machine

import (
	"bytes"
	"slices"
	"testing"

	"github.com/streamd/streamd/stream"
)

// nextWithBundles is next, but often the op makes or rewrites a bundle.
func (g *randomOps) nextWithBundles() Op {
	op := Op{Logged: Logged{DB: g.r.IntN(2), AtMS: g.nowMS, Key: g.key()}}
	switch g.r.IntN(8) {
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

// checkLarge compares the index of large streams with the keys.
func checkLarge(t *testing.T, m *Machine) {
	t.Helper()
	var names []stream.BundleName
	want := int64(0)
	for _, d := range m.dbs {
		d.keys.each(func(o *Object) {
			if o.kind == TypeStream && m.isLarge(o) {
				names, want = appendBundleNames(names, o.Stream), want+o.Stream.DataBytes()-o.Stream.DiskBytes()
			}
		})
	}
	if got, _ := m.EntryBytes(); got != want || !slices.Equal(m.BundleNames(), sortedNames(names)) {
		t.Fatalf("the index has %d bytes and %d bundles, the keys have %d and %d", got, len(m.BundleNames()), want, len(names))
	}
}

// TestBundlesInSnapshots changes a machine, and undoes some changes, while snapshots are written.
func TestBundlesInSnapshots(t *testing.T) {
	g, m, replayed, listed := newRandomOps(1), New(2), New(2), 0
	change := func() {
		m.Savepoint()
		op := g.nextWithBundles()
		if m.Apply(&op, nil)&Changed == 0 || g.r.IntN(8) == 0 {
			m.Rollback()
		} else {
			m.Release()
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
	if listed < 100 {
		t.Errorf("only %d bundles were listed", listed)
	}
}

// TestBundleWalkMissesNone changes keys during walks. A missed bundle would lose its file.
func TestBundleWalkMissesNone(t *testing.T) {
	g, m := newRandomOps(2), New(2)
	for range 500 {
		old, seen, w := m.BundleNames(), map[stream.BundleName]bool{}, m.WalkBundles()
		for done := false; !done; {
			for range 10 {
				op := g.nextWithBundles()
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
