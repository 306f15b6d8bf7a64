package importer

import (
	"testing"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/stream"
)

// TestSplitStream: parts change neither a comparison nor the fingerprint that targets have stored.
func TestSplitStream(t *testing.T) {
	s, all := stream.New(), groups.New()
	for ms := range uint64(30) {
		if err := s.Append(stream.ID{MS: ms + 1}, [][]byte{{'f'}, make([]byte, 100_000)}, nodeLimits); err != nil {
			t.Fatal(err)
		}
	}
	s.Delete(stream.ID{MS: 2})
	all.Create([]byte("g"), stream.ID{MS: 5}, 5)
	whole := image{payload: rdb.AppendStream(nil, s, all, true)}
	uncounted, _, _ := rdb.Release{Major: 6}.Convert(whole.payload)
	if reason := difference(whole.split(), image{payload: uncounted}.split(), true); reason != "" {
		t.Errorf("beside Redis 6: %s", reason)
	}
	parts := whole.split()
	joined, err := parts.joined(func() error { return nil })
	if reason := difference(whole, joined, true); err != nil || reason != "" {
		t.Errorf("joined again: %s, %v", reason, err)
	}
	fingerprint := func(i image) uint64 {
		v, _ := decode(i.payload)
		return (&record{to: &Place{}}).fingerprint(&v, i)
	}
	if fingerprint(parts) != fingerprint(whole) {
		t.Error("the fingerprints differ")
	}
}
