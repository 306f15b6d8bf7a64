package machine

import (
	"slices"
	"testing"
)

func TestBatchOfShortOps(t *testing.T) {
	const ops = 3*batchOps + 1
	op := on(Append, "k", "v")
	var payload []byte
	for range ops {
		payload = AppendOp(payload, &op)
	}
	var b Batch
	for decoded := 0; decoded < ops; decoded += b.Len() {
		b.Reset()
		var err error
		payload, err = b.Decode(payload, 1)
		if want := min(ops-decoded, batchOps); err != nil || b.Len() != want {
			t.Fatalf("after %d ops: a batch of %d, want %d; %v", decoded, b.Len(), want, err)
		}
	}
	if len(payload) > 0 {
		t.Errorf("%d bytes are left", len(payload))
	}
}

// A start waits for the collector only between batches and frames, and a short StreamDue may copy
// much data.
func TestBatchHasFewTimedOps(t *testing.T) {
	op := Op{Logged: Logged{Kind: StreamDue, Key: []byte("s"), AtMS: 1, N: [4]int64{DueLimit: 1}}}
	var payload []byte
	for range 1000 {
		payload = AppendOp(payload, &op)
	}
	var b Batch
	for left := 1000; left > 0; b.Reset() {
		rest, err := b.Decode(payload, 1)
		if err != nil || b.Len() == 0 || b.Len() > 32 {
			t.Fatalf("a batch has %d ops, error %v", b.Len(), err)
		}
		payload = rest
		left -= b.Len()
	}
}

// A frame of a few bytes may copy a megabyte, so a start must be able to wait after each.
func TestReplayPacesEachFrame(t *testing.T) {
	var b Batch
	for i, key := range []string{"a", "b", "c"} {
		op := on(Append, key, "v")
		if _, err := b.Decode(AppendOp(nil, &op), uint64(i+1)); err != nil {
			t.Fatal(err)
		}
	}
	m := New(1)
	var keys []int64
	_, err := m.ReplayBatchWith(&b, func() { keys = append(keys, m.Len(0)) })
	if err != nil || !slices.Equal(keys, []int64{0, 1, 2}) || m.Len(0) != 3 {
		t.Errorf("paced at %v keys, and ended with %d: %v", keys, m.Len(0), err)
	}
}
