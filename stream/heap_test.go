package stream

import (
	"bytes"
	"io"
	"math/rand/v2"
	"runtime"
	"testing"
	"weak"
)

// heapNow returns the live bytes of the heap, and the number of allocations so far.
func heapNow() (live, allocations int64) {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc), int64(stats.Mallocs)
}

func appendNext(t *testing.T, s *Stream, fields [][]byte) ID {
	id := ID{uint64(1 + s.added/300), uint64(s.added % 300)}
	if err := s.Append(id, fields, Limits{NodeMaxBytes: 4096, NodeMaxEntries: 100}); err != nil {
		t.Fatal(err)
	}
	return id
}

// TestReplacedEntriesFreeTheirMemory: the entries without a name stay, one or two in a block.
func TestReplacedEntriesFreeTheirMemory(t *testing.T) {
	const adds = 300_000
	for _, tt := range []struct {
		bytes  int
		random bool
	}{{10, false}, {100, false}, {100, true}, {1000, false}} {
		fields, random := [][]byte{[]byte("v"), make([]byte, tt.bytes)}, rand.New(rand.NewPCG(1, 2))
		heapNow() // empties the pools
		before, allocatedBefore := heapNow()
		s := New()
		for i := range uint64(adds) {
			id, n := appendNext(t, s, fields), i%1000
			if tt.random {
				n = random.Uint64N(1000)
			}
			name := (Name{n * 0x9e3779b97f4a7c15, 1})
			if i%200 != 0 {
				old, replaces := s.Holder(name)
				s.SetTerms(id, Terms{Name: name})
				if replaces && !s.Delete(old.ID) {
					t.Fatalf("%+v: entry %v is gone", tt, old.ID)
				}
			}
		}
		live, allocated := heapNow()
		live, allocated = live-before, allocated-allocatedBefore
		t.Logf("%+v: %d bytes on the heap, %d counted, %d allocations", tt, live, s.SizeBytes(), allocated)
		if live > s.SizeBytes()*6/5 || allocated > adds/2 {
			t.Errorf("%+v: too much memory is not counted, or allocations are too many", tt)
		}
		if err := s.Check(); err != nil {
			t.Error(err)
		}
	}
}

func TestLargeEntriesFillTheirBlocks(t *testing.T) {
	for _, size := range []int{1000, 4096, 20_000, 53_000, 66_000, 100_000, 132_000, 200_000, 300_000} {
		s, fields := New(), [][]byte{[]byte("v"), make([]byte, size)}
		for range 16 << 20 / size {
			appendNext(t, s, fields)
		}
		if data := s.Len() * int64(size); s.SizeBytes() > data+data/12 {
			t.Errorf("%d bytes in entries of %d take %d", data, size, s.SizeBytes())
		}
	}
}

func TestDrainToWritesTheEncoding(t *testing.T) {
	s := New()
	for range 1000 {
		appendNext(t, s, [][]byte{[]byte("v"), make([]byte, 500)})
	}
	var got bytes.Buffer
	if err := s.Freeze().DrainTo(&got); err != nil || !bytes.Equal(got.Bytes(), s.Encode(nil)) {
		t.Errorf("the drained image differs from the stream: %v", err)
	}
}

func TestDrainToFreesTheOpenBlock(t *testing.T) {
	s := New()
	appendNext(t, s, [][]byte{[]byte("v"), make([]byte, 500)})
	image, buffer := s.Freeze(), weak.Make(&s.tail.buf[0])
	if err := image.DrainTo(io.Discard); err != nil {
		t.Fatal(err)
	}
	runtime.GC()
	if buffer.Value() != nil {
		t.Error("the drained image keeps its entries")
	}
	runtime.KeepAlive(image)
}
