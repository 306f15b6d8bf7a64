package machine

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/tests/suite"
)

// snapshot returns the machine's image, encoded.
func snapshot(t testing.TB, m *Machine) []byte {
	t.Helper()
	img := m.Freeze()
	for !img.Step(10) {
	}
	return encoded(t, img)
}

func encoded(t testing.TB, img *Image) []byte {
	t.Helper()
	var buf bytes.Buffer
	if err := img.Encode(&buf); err != nil {
		t.Fatal(err)
	}
	return buf.Bytes()
}

// checkSize compares the memory account with a count.
func checkSize(t testing.TB, m *Machine) {
	t.Helper()
	want := int64(0)
	for _, d := range m.dbs {
		d.keys.visit(0, d.keys.n+1, func(b *bucket, i int) {
			o := b.object(i)
			if at := i - len(b.entries); at >= 0 && o.kind == TypeStream {
				want += b.packed[at].sizeBytes()
			} else {
				want += o.sizeBytes()
			}
			if o.home != d && o.home != nil || o.open { // packed keys have none
				t.Errorf("key %q: home %v, open %v", o.key, o.home == d, o.open)
			}
		})
		if d.blessed != nil {
			for _, name := range btrees.Of(d.blessed).Items() {
				want += name.sizeBytes()
			}
		}
		volatile := 0
		d.keys.each(func(o *Object) {
			if o.deadlineMS == 0 {
				return
			}
			volatile++
			hash := m.hash(o.key)
			b := d.keys.bucket(hash)
			if _, listed := btrees.Of(d.keys.due.buckets).Get(dueBucket{b.dueMS, b.low(hash)}); !listed || b.dueMS > o.deadlineMS {
				t.Errorf("key %q expires at %d, its bucket is listed at %d: %v", o.key, o.deadlineMS, b.dueMS, listed)
			}
		})
		if volatile != d.keys.due.keys {
			t.Errorf("%d keys expire, counted %d", volatile, d.keys.due.keys)
		}
	}
	if err := m.checkBlessed(); err != nil {
		t.Error(err)
	}
	if got := m.SizeBytes(); got != want {
		t.Errorf("%d bytes are accounted for, counted %d", got, want)
	}
}

// Equal ops make equal states: live, replayed from the log, restored from a snapshot, and restored from an earlier snapshot
// with the rest of the log.
func TestDeterminism(t *testing.T) {
	for seed := range suite.Pick[uint64](4, 20) {
		x := newWorld(t)
		x.m = NewSeeded(4, seed)
		gen := newRandomOps(seed)
		var early []byte
		mark := 0
		for i := range 3000 {
			if i == 1500 {
				early, mark = snapshot(t, x.m), len(x.log)
			}
			x.do(gen.next())
		}
		want := x.m.Digest()
		checkSize(t, x.m)

		compare := func(name string, m *Machine) {
			t.Helper()
			if m.Digest() != want {
				t.Errorf("seed %d: the %s state differs", seed, name)
			}
			if m.LastMS() != x.m.LastMS() || m.Ops() != x.m.Ops() || m.Params() != x.m.Params() {
				t.Errorf("seed %d: the %s header differs", seed, name)
			}
			checkSize(t, m)
		}
		replayed := New(4)
		replay(t, replayed, x.log)
		compare("replayed", replayed)

		restored := New(4)
		if err := restored.Restore(iotest.OneByteReader(bytes.NewReader(snapshot(t, x.m)))); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		compare("restored", restored)

		caughtUp := New(4)
		if err := caughtUp.Restore(bytes.NewReader(early)); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		replay(t, caughtUp, x.log[mark:])
		compare("restored and replayed", caughtUp)
	}
}

func replay(t testing.TB, m *Machine, log []byte) {
	t.Helper()
	var op Op
	for len(log) > 0 {
		rest, err := DecodeOp(log, &op)
		if err != nil {
			t.Fatal(err)
		}
		if res := m.Apply(&op, nil); res&Changed == 0 {
			t.Fatalf("%+v did not change anything in replay", op)
		}
		log = rest
	}
}

// An image is the state at Freeze, whatever happens while it is walked and encoded.
func TestImageWhileChanging(t *testing.T) {
	for seed := range suite.Pick[uint64](3, 30) {
		x := newWorld(t)
		x.m = NewSeeded(4, seed)
		gen := newRandomOps(seed)
		for range 1000 {
			x.do(gen.next())
		}
		for i := range 200 {
			x.do(on(Set, fmt.Sprint("extra", i), "v").in(i % 4))
		}
		for round := range 3 {
			want, header := x.m.Digest(), x.m.header()
			img := x.m.Freeze()
			if x.m.Freeze() != nil {
				t.Fatal("a second image while one is walked")
			}
			var buf bytes.Buffer
			enc := NewEncoder(&buf, img)
			var taken Taken
			for steps := 0; ; steps++ {
				for range gen.r.IntN(60) {
					x.do(gen.next())
				}
				if steps == 3 && round == 2 {
					x.do(Op{Logged: Logged{Kind: FlushAll, AtMS: gen.nowMS}})
				}
				done := img.Step(1 + gen.r.IntN(20))
				img.Take(&taken)
				for range gen.r.IntN(20) { // the batch is encoded while the machine goes on
					x.do(gen.next())
				}
				if err := enc.Objects(&taken); err != nil {
					t.Fatal(err)
				}
				if done {
					break
				}
			}
			if err := enc.Close(); err != nil {
				t.Fatal(err)
			}
			restored := New(4)
			if err := restored.Restore(&buf); err != nil {
				t.Fatalf("seed %d round %d: %v", seed, round, err)
			}
			if restored.Digest() != want || !reflect.DeepEqual(restored.header(), header) {
				t.Errorf("seed %d round %d: the image is not the state at Freeze", seed, round)
			}
			checkSize(t, x.m)
		}
		replayed := New(4)
		replay(t, replayed, x.log)
		if replayed.Digest() != x.m.Digest() {
			t.Errorf("seed %d: images disturbed the state", seed)
		}
	}
}

// What was taken is encoded on another goroutine while the machine goes on: run with -race.
func TestConcurrentEncoding(t *testing.T) {
	x := newWorld(t)
	gen := newRandomOps(1)
	for range 2000 {
		x.do(gen.next())
	}
	want := x.m.Digest()
	img := x.m.Freeze()
	batches, result := make(chan *Taken, 1000), make(chan error)
	var buf bytes.Buffer
	go func() {
		enc := NewEncoder(&buf, img)
		for taken := range batches {
			_ = enc.Objects(taken) // Close tells
		}
		result <- enc.Close()
	}()
	for done := false; !done; {
		x.do(gen.next())
		done = img.Step(1)
		taken := new(Taken)
		img.Take(taken)
		batches <- taken
	}
	for range 2000 {
		x.do(gen.next())
	}
	close(batches)
	if err := <-result; err != nil {
		t.Fatal(err)
	}
	restored := New(4)
	if err := restored.Restore(&buf); err != nil || restored.Digest() != want {
		t.Errorf("the image is not the state at Freeze: %v", err)
	}
}

func TestAbandonedImage(t *testing.T) {
	x := newWorld(t)
	x.fill("a", "1", "b", "2")
	img := x.m.Freeze()
	img.Abandon()
	x.fill("a", "3")
	var taken Taken
	if img.Take(&taken); taken.sums.n != 0 || len(taken.frozen) != 0 || !img.Step(1) {
		t.Error("an abandoned image got keys")
	}
	if img := x.m.Freeze(); img == nil {
		t.Error("no image after one was abandoned")
	} else if err := img.Encode(&bytes.Buffer{}); !errors.Is(err, errNotWalked) {
		t.Errorf("encoding half an image: %v", err)
	}
}

func TestDigest(t *testing.T) {
	x, y := newWorld(t), newWorld(t)
	if x.m.Digest() != [20]byte{} {
		t.Error("the digest of nothing is not zero")
	}
	x.fill("a", "1", "b", "2")
	y.fill("b", "2", "a", "1")
	if x.m.Digest() != y.m.Digest() {
		t.Error("order makes a difference")
	}
	before := x.m.Digest()
	for _, op := range []Op{
		on(Set, "a", "2"), on(Set, "c", "1"), on(Set, "a", "1").with(0, 5e6), on(Set, "a", "1").in(1), {Logged: Logged{Kind: SetParams, N: [4]int64{1}}},
	} {
		z := newWorld(t)
		z.fill("a", "1", "b", "2")
		z.do(op)
		if z.m.Digest() == before {
			t.Errorf("%+v makes no difference", op)
		}
	}
}

// Damage anywhere is refused, and leaves the machine as it was.
func TestRestoreRefusesDamage(t *testing.T) {
	x := newWorld(t)
	gen := newRandomOps(5)
	for range 300 {
		x.do(gen.next())
	}
	good := snapshot(t, x.m)
	m := New(4)
	m.Apply(&Op{Logged: Logged{Kind: Set, Key: []byte("k"), Args: list("v"), AtMS: 1}}, nil)
	want := m.Digest()
	refuse := func(what string, data []byte) {
		t.Helper()
		if err := m.Restore(bytes.NewReader(data)); !errors.Is(err, ErrBadSnapshot) && !errors.Is(err, ErrNewer) {
			t.Fatalf("%s: %v", what, err)
		}
	}
	step := max(1, len(good)/suite.Pick(200, 2000))
	for i := 0; i < len(good); i += step {
		refuse(fmt.Sprint("cut to ", i), good[:i])
		damaged := bytes.Clone(good)
		damaged[i] ^= 1 << (i % 8)
		refuse(fmt.Sprint("bit of byte ", i), damaged)
	}
	refuse("a byte more", append(bytes.Clone(good), 0))
	if m.Digest() != want {
		t.Error("a refused snapshot changed the machine")
	}
	few := New(1)
	if err := few.Restore(bytes.NewReader(good)); err != nil || few.Digest() != x.m.Digest() {
		t.Errorf("databases that are more than the setting says are not made: %v", err)
	}
	broken := errors.New("disk on fire")
	if err := m.Restore(iotest.ErrReader(broken)); !errors.Is(err, broken) {
		t.Errorf("error of the reader: %v", err)
	}
}

func TestRestoreNamesWhatIsNewer(t *testing.T) {
	x := newWorld(t)
	x.fill("k", "v")
	good := snapshot(t, x.m)
	key := bytes.Index(good, []byte{byte(TypeString), 0, 1, 'k'})
	for _, c := range []struct {
		at   int
		want string
	}{
		{len(snapshotMagic), "a snapshot of version 9, this streamd reads 7"},
		{key, `key "k" has type 9, which this streamd does not know`},
		{key + 5, `string "k" has form 9, which this streamd does not know`},
	} {
		later := bytes.Clone(good)
		later[c.at] = 9
		if err := New(1).Restore(bytes.NewReader(later)); !errors.Is(err, ErrNewer) || !strings.HasSuffix(err.Error(), ": "+c.want) {
			t.Errorf("got %v, want %s", err, c.want)
		}
	}
	for _, op := range []Op{on(ListPush, "k", "a"), on(HashSet, "k", "a", "b"), on(SAdd, "k", "a"), member("k", "a", 1)} {
		x := newWorld(t)
		x.do(op)
		later := snapshot(t, x.m)
		kind := x.m.TypeAt(0, []byte("k"))
		later[bytes.Index(later, []byte{0, 1, 'k', 0})+5] = 9 // the first byte of its first chunk
		want := fmt.Sprintf(`%s of key "k": %v: unknown encoding: version 9`, kind, ErrNewer)
		if err := New(1).Restore(bytes.NewReader(later)); !errors.Is(err, ErrNewer) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func FuzzRestore(f *testing.F) {
	for seed := range uint64(3) {
		x := newWorld(f)
		gen := newRandomOps(seed)
		for range 60 {
			x.do(gen.next())
		}
		f.Add(snapshot(f, x.m))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		m := New(4)
		if err := m.Restore(bytes.NewReader(data)); err != nil {
			return
		}
		again := New(4)
		if err := again.Restore(bytes.NewReader(snapshot(t, m))); err != nil || again.Digest() != m.Digest() {
			t.Fatalf("restored state is not stable: %v", err)
		}
	})
}

// The bytes of a snapshot are frozen: they are on disk.
func TestSnapshotBytes(t *testing.T) {
	x := newWorld(t)
	x.do(Op{Logged: Logged{Kind: Set, DB: 1, Key: []byte("k"), Args: list("v"), N: [4]int64{5}, AtMS: 3}})
	got := snapshot(t, x.m)
	const want = "5354524d534e4150" + "01" + "04" + "06" + "01" + "8040" + "c801" + "c801" + "c801" + "d740c05c1dd33598" +
		"01" + "01" + "016b" + "0a" + "00" + "0176" + "00" + "01" + "7e107ddcc9a99745c2d44108dbd56b0a24a8f944"
	if fmt.Sprintf("%x", got) != want {
		t.Errorf("got  %x\nwant %s", got, want)
	}
}

// OBJECT IDLETIME after a start from a snapshot is not that since 1970.
func TestIdleTimeAfterRestore(t *testing.T) {
	x := newWorld(t)
	x.nowMS = 1_797_707_672_000
	x.fill("k", "v")
	next := New(4)
	if err := next.Restore(bytes.NewReader(snapshot(t, x.m))); err != nil {
		t.Fatal(err)
	}
	x.m = next
	x.nowMS += 5000
	x.want(on(ObjectInfo, "k").with(0, objectIdleTime), ":5")
}

// TestMoreDatabasesThanHere: what another node, or this one before, carried out in a database that the setting has not is carried out again.
func TestMoreDatabasesThanHere(t *testing.T) {
	x, few := newWorld(t), New(1)
	var frame []byte
	for _, op := range []Op{
		{Logged: Logged{Kind: Set, DB: 3, Key: []byte("k"), Args: list("v")}},
		{Logged: Logged{Kind: Move, DB: 3, Key: []byte("k"), N: [4]int64{2}}},
		{Logged: Logged{Kind: SwapDB, N: [4]int64{2, 1}}},
	} {
		x.m.Apply(&op, nil)
		frame = AppendOp(frame, &op)
	}
	if err := few.Replay(frame); err != nil || few.Digest() != x.m.Digest() || few.Len(1) != 1 {
		t.Errorf("%v, %d keys", err, few.Len(1))
	}
}

func TestLimitsInSnapshot(t *testing.T) {
	x := newWorld(t)
	x.want(Op{Logged: Logged{Kind: SetParams, Args: list("zset-max-listpack-entries", "3", "list-max-listpack-size", "-5")}}, "+OK")
	back := New(1)
	if err := back.Restore(bytes.NewReader(snapshot(t, x.m))); err != nil {
		t.Fatal(err)
	}
	if got := back.Params(); got != x.m.Params() || got.Packed.ZSetEntries != 3 || back.Digest() != x.m.Digest() {
		t.Errorf("parameters %+v, were %+v", got, x.m.Params())
	}
}
