package machine

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/streamd/streamd/resp"
)

var exampleSource = Source{
	Addr:    "10.0.0.1 6379",
	Typed:   true,
	Partial: true,
	ID:      "0123456789abcdef0123456789abcdef01234567",
	Offset:  1 << 40,
	DB:      3,
	Left:    7,
}

// TestSource: the log and a snapshot bring back where the keys come from, and the digest is that of
// the keys alone.
func TestSource(t *testing.T) {
	m, log := New(4), []byte(nil)
	do := func(s Source) {
		op, before := &Op{}, m.Source()
		SourceOp(op, &before, &s)
		if m.Apply(op, nil) != Changed|Quiet || m.Source() != s {
			t.Fatalf("the source is %+v, not %+v", m.Source(), s)
		}
		log = AppendOp(log, op)
		for name, other := range map[string]*Machine{"log": replayed(t, log), "snapshot": loaded(t, m)} {
			if other.Source() != s {
				t.Errorf("the %s brings back %+v, not %+v", name, other.Source(), s)
			}
		}
	}
	s := exampleSource
	do(s)
	short := len(log)
	s.Offset, s.DB = s.Offset+100, 0
	do(s)
	short = len(log) - short
	if short > 20 {
		t.Errorf("a new offset alone takes %d bytes of the log", short)
	}
	s.Partial = false
	do(s)
	if m.Digest() != New(4).Digest() {
		t.Error("the digest depends on the source")
	}
	do(Source{})
	if b := snapshotOf(t, m); b[len(snapshotMagic)] != 1 {
		t.Errorf("the snapshot of a server without a source has version %d", b[len(snapshotMagic)])
	}
}

func replayed(t *testing.T, log []byte) *Machine {
	m := New(4)
	if err := m.Replay(log); err != nil {
		t.Fatal(err)
	}
	return m
}

func snapshotOf(t *testing.T, m *Machine) []byte {
	img := m.Freeze()
	defer img.Abandon()
	var b bytes.Buffer
	e := NewEncoder(&b, img)
	for !img.Step(100) {
	}
	var keys Taken
	img.Take(&keys)
	if err := e.Objects(&keys); err != nil {
		t.Fatal(err)
	}
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func loaded(t *testing.T, m *Machine) *Machine {
	other := New(4)
	if err := other.Restore(bytes.NewReader(snapshotOf(t, m))); err != nil {
		t.Fatal(err)
	}
	return other
}

// TestGoldenSource has the bytes of a snapshot with a source, and of the op.
func TestGoldenSource(t *testing.T) {
	m, op := New(1), &Op{}
	SourceOp(op, &Source{}, &exampleSource)
	op.AtMS = 1700000000000
	if got := hex.EncodeToString(AppendOp(nil, op)); got != goldenFollow {
		t.Errorf("the op is %s", got)
	}
	m.Apply(op, &resp.Writer{})
	if got := hex.EncodeToString(snapshotOf(t, m)); got != goldenFollowed {
		t.Errorf("the snapshot is %s", got)
	}
}

const (
	goldenFollow   = "78030080a0abfef962cd03060d31302e302e302e3120363337392830313233343536373839616263646566303132333435363738396162636465663031323334353637808080808040060e"
	goldenFollowed = "5354524d534e4150040180a0abfef962018040c801c801c80100000d31302e302e302e312036333739283031323334353637383961626364656630313233343536373839616263646566303132333435363703808080808040030e06c7e97e44cda42400000000000000000000000000000000000000000000"
)

// TestImportState has the bytes of the additions to a source. A rollback brings notes back, and
// they are no part of the digest.
func TestImportState(t *testing.T) {
	m := New(1)
	m.Apply(&Op{Logged: Logged{Kind: ImportNote, Key: []byte("n"), Args: [][]byte{[]byte("text")}}}, nil)
	m.Savepoint()
	m.Apply(&Op{Logged: Logged{Kind: ImportNote, Key: []byte("n"), Args: [][]byte{[]byte("other")}}}, nil)
	m.Apply(&Op{Logged: Logged{Kind: FlushAll}}, nil)
	m.Rollback()
	op := &Op{}
	SourceOp(op, &Source{}, &Source{Addr: "a", ID: "i", Left: 2, Unusable: 1})
	m.Apply(op, nil)
	m.HoldPolicies(op)
	if m.imports.suspending {
		t.Error("an op of an earlier release holds the policies")
	}
	m.HoldPolicies(&Op{Logged: Logged{Flags: Corrected}})
	m = loaded(t, m)
	if got := hex.EncodeToString(appendSource(nil, &m.source, &m.imports)); got != "016101691c0000040201016e0474657874" {
		t.Error(got)
	}
	if m.Digest() != New(1).Digest() {
		t.Error("the digest depends on notes")
	}
}
