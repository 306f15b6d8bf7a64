package machine

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// In these tests, nearly every op finds its keys packed.
func init() { maxRecent, maxRecentStreams, packStreamsAfterS = 1, 1, 0 }

// In these tests, databases soon have enough keys for a filler.
func init() { minFilled = 50 }

// In these tests, images freeze some streams and encode others.
func init() { mostEncoded = 1500 }

// packs reports whether key is packed.
func (x *world) packs(key string) bool {
	hash := x.m.hash(key)
	return findPacked(x.m.dbs[0].keys.bucket(hash), hash, key) != nil
}

// useOthers uses other keys, so that the keys used before are packed.
func (x *world) useOthers() {
	for range 2 { // the other keys may be new the first time, and new keys are packed at once
		x.fill("a", "", "b", "", "c", "")
	}
	x.do(added("another", "f", "v"))
}

func member(key, text string, score float64) Op {
	op := on(ZAdd, key, text)
	op.Scores = []float64{score}
	return op
}

func added(key string, fields ...string) Op { return on(XAdd, key, fields...).with(AddAutoID) }

// TestPackedKeys packs a key of each type, reads it, changes it and packs it again.
func TestPackedKeys(t *testing.T) {
	x := newWorld(t)
	x.m.IndexSlots()
	long := strings.Repeat("x", maxPackedBytes)
	for _, test := range []struct {
		key         string
		make, grow  Op
		read        Op
		small, more string
	}{
		{"string", on(Set, "string", "v"), on(Append, "string", "w"), on(Get, "string"), "$1 v", "$2 vw"},
		{"empty", on(Set, "empty", ""), on(Append, "empty", "w"), on(Get, "empty"), "$0 ", "$1 w"},
		{
			"hash",
			on(HashSet, "hash", "f", "1"),
			on(HashSet, "hash", "g", "2"),
			on(HashAll, "hash").with(HashFields | HashValues),
			"*2 $1 f $1 1",
			"*4 $1 f $1 1 $1 g $1 2",
		},
		{"ints", on(SAdd, "ints", "5", "70000"), on(SAdd, "ints", "6"), on(SMembers, "ints"), "*2 $1 5 $5 70000", "*3 $1 5 $1 6 $5 70000"},
		{"texts", on(SAdd, "texts", "a"), on(SAdd, "texts", "b"), on(SMembers, "texts"), "*1 $1 a", "*2 $1 a $1 b"},
		{
			"list",
			on(ListPush, "list", "a", "b"),
			on(ListPush, "list", "c"),
			on(LRange, "list").with(0, 0, -1),
			"*2 $1 a $1 b",
			"*3 $1 a $1 b $1 c",
		},
		{"stream", added("stream", "f", "1"), added("stream", "f", "2"), on(XLen, "stream"), ":1", ":2"},
		{"zset", member("zset", "a", 1), member("zset", "b", 2), on(ZRange, "zset").with(0, 0, -1), "*1 $1 a", "*2 $1 a $1 b"},
	} {
		for _, deadlineMS := range []int64{0, x.nowMS + 1000} {
			x.do(test.make)
			if deadlineMS != 0 {
				x.want(on(ExpireAt, test.key).with(0, deadlineMS), ":1")
			}
			x.useOthers()
			if !x.packs(test.key) {
				t.Fatalf("%s is not packed", test.key)
			}
			x.want(test.read, test.small)
			checkSize(t, x.m)
			x.do(test.grow)
			x.useOthers()
			x.want(test.read, test.more)
			if ms, _ := x.m.Deadline(0, []byte(test.key)); ms != deadlineMS {
				t.Errorf("%s expires at %d, want %d", test.key, ms, deadlineMS)
			}
			if n := x.m.CountKeysInSlot(Slot([]byte(test.key))); n != 1 {
				t.Errorf("%d keys in the slot of %s", n, test.key)
			}
			x.want(on(Del, "", test.key), ":1")
		}
	}
	x.fill("long", long, long, "long")
	x.useOthers()
	if x.packs("long") || x.packs(long) {
		t.Error("long texts are packed")
	}
	checkSize(t, x.m)
}

// TestIdleTimeOfPackedKey: a query of a packed key gets an object for itself, but the time of the
// use is remembered with the key.
func TestIdleTimeOfPackedKey(t *testing.T) {
	x := newWorld(t)
	x.fill("k", "v", "a", "", "b", "")
	idle := Op{Logged: Logged{Kind: ObjectInfo, Key: []byte("k"), N: [4]int64{objectIdleTime}}}
	x.nowMS += 10_000
	x.want(idle, ":10")
	x.want(on(Get, "k"), "$1 v")
	x.nowMS += 3000
	x.want(idle, ":3")
}

// TestPackingUnderImage: an image shows the old state, whether keys are packed before or after the
// walk comes to them.
func TestPackingUnderImage(t *testing.T) {
	x := newWorld(t)
	const keys = 500
	name := func(i int) string { return fmt.Sprint("k", i) }
	for i := range keys {
		x.fill(name(i), "old")
	}
	img := x.m.Freeze()
	for i, done := 0, false; !done; i++ {
		for _, key := range []string{name(i * 7 % keys), name(i * 11 % keys), fmt.Sprint("new", i)} {
			x.fill(key, "new")
		}
		x.do(on(Append, name(i*13%keys), "")) // makes the key an object without changing its value
		done = img.Step(2)
	}
	old := New(1)
	if err := old.Restore(bytes.NewReader(encoded(t, img))); err != nil {
		t.Fatal(err)
	}
	var got []string
	old.dbs[0].keys.each(func(o *Object) {
		if string(o.str) != "old" {
			t.Errorf("%s is %q", o.key, o.str)
		}
		got = append(got, o.key)
	})
	slices.Sort(got)
	if n := len(slices.Compact(got)); n != keys || len(got) != keys {
		t.Errorf("%d keys, %d different ones, want %d", len(got), n, keys)
	}
}

// TestStreamsInUseAreNotPacked: streams are packed only after some seconds without use, also if
// nothing else happens.
func TestStreamsInUseAreNotPacked(t *testing.T) {
	defer func(s uint32) { packStreamsAfterS = s }(packStreamsAfterS)
	packStreamsAfterS = 10
	m := New(1)
	objects := func() (n int) {
		for i := range 50 {
			if o, _, _ := m.seek(0, fmt.Append(nil, i)); o != nil {
				n++
			}
		}
		return n
	}
	for i := range 50 {
		m.Apply(&Op{
			Logged: Logged{
				Kind:  XAdd,
				Key:   fmt.Append(nil, i),
				Flags: AddAutoID,
				Args:  list("f", "v"),
				AtMS:  1_700_000_000_000,
			},
		}, nil)
	}
	if n := objects(); n != 50 {
		t.Errorf("%d of 50 streams in use are objects", n)
	}
	m.Rest(1_700_000_009_000)
	if n := objects(); n != 50 {
		t.Errorf("%d of 50 streams are objects after 9 s", n)
	}
	m.Rest(1_700_000_010_000)
	if n := objects(); n > maxRecentStreams {
		t.Errorf("%d of 50 streams are objects after 10 s", n)
	}
}
