package flow

import (
	"testing"

	"github.com/streamd/streamd/stream"
)

// TestFullIndex: a full index has about the memory that its bound assumes.
func TestFullIndex(t *testing.T) {
	s := newState(turns)
	for i := uint64(0); !s.IndexFull(); i++ {
		s.Add(stream.ID{MS: 1 + i/100, Seq: i % 100}, Key(2+i/2))
	}
	if size := s.SizeBytes(); size > maxIndexBytes || size < maxIndexBytes/2 {
		t.Errorf("%d entries take %d bytes", s.NumListed(), size)
	}
	c, _ := s.Next()
	s.Sweep(stream.ID{MS: c.ID.MS + 1}, stream.ID{}, 1000)
	if s.IndexFull() {
		t.Error("a trim makes no room")
	}
}
