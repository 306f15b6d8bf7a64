package machine

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/stream"
)

// Frames of all sizes, some larger than a batch, are applied from batches as they are one by one.
func TestBatchesReplayAsFramesDo(t *testing.T) {
	frame := func(n, size int) []byte {
		var b []byte
		for i := range n {
			b = AppendOp(b, &Op{Logged: Logged{Kind: XAdd, AtMS: 1, Flags: AddAutoID, Key: []byte("s"),
				Args: [][]byte{[]byte("f"), bytes.Repeat([]byte{byte(i)}, size)}, IDs: []stream.ID{{}}}})
		}
		return b
	}
	frames := [][]byte{frame(3, 300_000), frame(2000, 100), frame(1, 1)}
	for i := range 300 {
		frames = append(frames, frame(i%7+1, i*i%3000), frame(i*11%900+1, 10))
	}
	want, got := New(1), New(1)
	var b Batch
	replay := func() {
		if _, err := got.ReplayBatch(&b); err != nil {
			t.Fatal(err)
		}
		b.Reset()
	}
	for i, f := range frames {
		if err := want.Replay(f); err != nil {
			t.Fatal(err)
		}
		whole := bytes.Clone(f)
		for rest := whole; len(rest) > 0; {
			var err error
			if rest, err = b.Decode(rest, uint64(i+1)); err != nil {
				t.Fatal(err)
			}
			if len(rest) > 0 {
				replay()
			}
		}
		clear(whole) // the batch refers to nothing of it
	}
	replay()
	if got.Digest() != want.Digest() {
		t.Error("the digests differ")
	}
}

// TestLargeValuesAreReplayedInPlace: a large value takes memory once, and a batch keeps nothing of
// it.
func TestLargeValuesAreReplayedInPlace(t *testing.T) {
	const size = 8 << 20
	m, batch, want := New(1), Batch{}, New(1)
	for i := range 3 {
		op := &Op{Logged: Logged{Kind: Set, AtMS: 1, Key: fmt.Append(nil, "key", i), Args: list(strings.Repeat(fmt.Sprint(i), size))}}
		frame := AppendOp(nil, op)
		want.Apply(op, nil)
		took := bytesOf(func() {
			if rest, err := batch.Decode(frame, 1); err != nil || len(rest) > 0 {
				t.Fatal(len(rest), err)
			}
			if _, err := m.ReplayBatch(&batch); err != nil {
				t.Fatal(err)
			}
			batch.Reset()
		})
		if took > size*5/4 {
			t.Errorf("%d bytes for a value of %d", took, size)
		}
		after := &Op{Logged: Logged{Kind: Append, AtMS: 1, Key: op.Key, Args: list("more")}}
		want.Apply(after, nil)
		if _, err := batch.Decode(AppendOp(nil, after), 2); err != nil {
			t.Fatal(err)
		}
		if _, err := m.ReplayBatch(&batch); err != nil {
			t.Fatal(err)
		}
		batch.Reset()
	}
	if m.Digest() != want.Digest() {
		t.Error("another state")
	}
}
