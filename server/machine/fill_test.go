package machine

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/streamd/streamd/stream"
	"github.com/streamd/streamd/tests/suite"
)

// severalKeys returns a machine with n keys of different types. Every fifth key expires.
func severalKeys(n int) *Machine {
	m := NewSeeded(2, 1)
	for i := range n {
		op := on(Set, fmt.Sprint("key", i), "value")
		switch i % 4 {
		case 1:
			op = on(HashSet, fmt.Sprint("key", i), "field", "1")
		case 2:
			op.DB = 1
		}
		m.Apply(&op, nil)
		if i%5 == 0 {
			expire := on(ExpireAt, string(op.Key)).with(0, int64(1_000_000+i))
			expire.DB = op.DB
			m.Apply(&expire, nil)
		}
	}
	return m
}

// TestRestoreOfManyKeys reads so many keys that each database gets a filler.
func TestRestoreOfManyKeys(t *testing.T) {
	const keys = 20_000
	m := severalKeys(keys)
	data := snapshot(t, m)
	for seed := range uint64(3) {
		restored := NewSeeded(2, seed)
		if seed > 0 {
			restored.IndexSlots()
		}
		if err := restored.Restore(bytes.NewReader(data)); err != nil {
			t.Fatal(err)
		}
		if restored.Digest() != m.Digest() || restored.SizeBytes() != m.SizeBytes() {
			t.Errorf("seed %d: another state", seed)
		}
		checkSize(t, restored)
		for i := range keys {
			db, key := 0, fmt.Append(nil, "key", i)
			if i%4 == 2 {
				db = 1
			}
			if !restored.Has(db, key) {
				t.Fatalf("seed %d: %s is missing", seed, key)
			}
			if seed > 0 && db == 0 && i%100 == 0 && restored.CountKeysInSlot(Slot(key)) == 0 {
				t.Errorf("seed %d: %s is not in its slot", seed, key)
			}
		}
		expired := 0
		restored.Expired(2_000_000, keys, func(int, []byte) { expired++ })
		if expired != keys/5 {
			t.Errorf("seed %d: %d keys expire, want %d", seed, expired, keys/5)
		}
	}
}

func TestRestoreOfKeyThatComesTwice(t *testing.T) {
	for _, keys := range []int{3, 1000} {
		img := severalKeys(keys).Freeze()
		for !img.Step(keys) {
		}
		var taken Taken
		img.Take(&taken)
		var b bytes.Buffer
		enc := NewEncoder(&b, img)
		if err := errors.Join(enc.Objects(&taken), enc.Objects(&taken), enc.Close()); err != nil {
			t.Fatal(err)
		}
		if err := New(2).Restore(&b); !errors.Is(err, ErrBadSnapshot) || !strings.Contains(err.Error(), "comes twice") {
			t.Errorf("%d keys: %v", keys, err)
		}
	}
}

// bytesOf runs f and returns the bytes that it took from the heap.
func bytesOf(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// TestRestoreTakesLittleMore: reading small keys needs little more memory than the keys take
// afterwards. Garbage of the start would stay in the process for a while.
func TestRestoreTakesLittleMore(t *testing.T) {
	suite.Long(t, "it builds large values")
	const keys = 100_000
	for _, test := range []struct {
		name string
		make []Op
		most int64 // most bytes for each key
	}{
		{"string", []Op{on(Set, "", "value")}, 50},
		{"stream", []Op{added("", "f", "10000000")}, 150},
		{
			"queue",
			[]Op{
				on(XGroupCreate, "").to("workers").with(GroupMkStream|GroupDollar, -1),
				added("", "f", "10000000"),
				{
					Logged: Logged{
						Kind:     XReadGroup,
						Group:    []byte("workers"),
						Consumer: []byte("worker-1"),
						IDs:      []stream.ID{stream.MaxID},
						N:        [4]int64{1, 0, 0, -1},
					},
				},
			},
			200,
		},
	} {
		m := New(1)
		for i := range keys {
			for _, op := range test.make {
				op.Key = fmt.Append(nil, "key:", i)
				op.AtMS = 1_700_000_000_000
				if op.Kind == XReadGroup {
					op.Key, op.Args = nil, [][]byte{op.Key}
				}
				if m.Apply(&op, nil)&Changed == 0 {
					t.Fatal(test.name, "was not made")
				}
			}
		}
		data := snapshot(t, m)
		restored := New(1)
		got := bytesOf(func() {
			if err := restored.Restore(bytes.NewReader(data)); err != nil {
				t.Fatal(err)
			}
		})
		size := restored.SizeBytes()
		if most := uint64(size) * 2; got > most {
			t.Errorf("%s: to read it takes %d bytes, want at most %d", test.name, got/keys, most/keys)
		}
		if was := m.SizeBytes(); size > test.most*keys || was > size+size/10 {
			t.Errorf("%s takes %d bytes, and %d before the restart, want at most %d", test.name, size/keys, was/keys, test.most)
		}
	}
}

// TestImageTakesLittle: an image of small keys leaves next to no garbage, whatever their number.
func TestImageTakesLittle(t *testing.T) {
	for _, test := range []struct {
		name string
		op   Op
		most uint64 // most bytes for each key
	}{
		{"string", on(Set, "", "value"), 4},
		{"hash", on(HashSet, "", "field", "1"), 120},
		{"stream", on(XAdd, "", "f", "v").with(AddAutoID), 160},
	} {
		defer func(before int64) { mostEncoded = before }(mostEncoded)
		mostEncoded = 4 << 10
		const keys = 20_000
		m := New(1)
		for i := range keys {
			test.op.Key, test.op.AtMS = fmt.Append(nil, "key:", i), 1
			if m.Apply(&test.op, nil)&Changed == 0 {
				t.Fatal(test.name, "was not made")
			}
		}
		got := bytesOf(func() {
			img := m.Freeze()
			var taken Taken
			for !img.Step(256) {
				img.Take(&taken)
			}
		})
		if got/keys > test.most {
			t.Errorf("%s: %d bytes for each key, want at most %d", test.name, got/keys, test.most)
		}
	}
}
