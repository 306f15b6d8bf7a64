package health

import (
	"fmt"
	"testing"
	"time"

	"github.com/streamd/streamd/server/internal/memwatch"
)

func TestRankReaders(t *testing.T) {
	type readers = []memwatch.StalledReader
	for name, c := range map[string]struct {
		list readers
		want string // MiB of all, then id:MiB
	}{
		"nobody":                {nil, "0"},
		"a small reply":         {readers{{ID: 1, Bytes: 1 << 20}}, "0"},
		"a value that is kept":  {readers{{ID: 1, Bytes: 300 << 20}}, "100 1:100"},
		"an image beside a job": {readers{{ID: 1, Bytes: 1 << 20}, {ID: 2, Image: true}}, "100 2:99"},
		"a harmless image":      {readers{{ID: 1, Image: true}, {ID: 2, Bytes: 95 << 20}}, "100 2:95"},
		"an older image":        {readers{{ID: 1, Image: true}, {ID: 2, Image: true, Pause: time.Hour}}, "100 2:100 1:100"},
	} {
		ranked := rankReaders(c.list, 100<<20)
		got := fmt.Sprint(ranked.bytes >> 20)
		for _, r := range ranked.list {
			got += fmt.Sprintf(" %d:%d", r.ID, r.Bytes>>20)
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
