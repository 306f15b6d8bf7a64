package rdb

import (
	"fmt"
	"testing"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/stream"
)

// TestStreamsAreWrittenWhereTheyStay: the payload of a stream is not copied while it grows, and
// takes little more memory than it needs.
func TestStreamsAreWrittenWhereTheyStay(t *testing.T) {
	for name, test := range map[string]struct{ fields, pending, keptOf int }{
		"short entries":   {1, 0, 1},
		"long entries":    {20, 0, 1},
		"pending entries": {1, 20_000, 1},
		"deleted entries": {3, 0, 3},
	} {
		s, g := stream.New(), groups.New()
		for i := range 30_000 {
			var fields [][]byte
			for j := range test.fields {
				fields = append(fields, fmt.Appendf(nil, "field %d", j), fmt.Appendf(nil, "%d", 10_000_000+i*j))
			}
			if err := s.Append(stream.ID{MS: 1_700_000_000_000 + uint64(i)*7}, fields, stream.Limits{NodeMaxEntries: 100}); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 30_000 {
			if i%test.keptOf != 0 {
				s.Delete(stream.ID{MS: 1_700_000_000_000 + uint64(i)*7})
			}
		}
		if test.pending > 0 {
			group := g.Create([]byte("group"), s.LastID(), 0)
			consumer := group.AddConsumer([]byte("consumer"), 1)
			for i := range test.pending {
				group.Put(stream.ID{MS: 1_700_000_000_000 + uint64(i)*7}, consumer, 1, 1)
			}
		}
		room, need := streamRoom(s, g), len(AppendStream(nil, s, g, true))
		if room < need || room > need*5/4 {
			t.Errorf("%s: room for %d bytes, %d are needed", name, room, need)
		}
	}
}
