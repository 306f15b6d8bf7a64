package clusters

import (
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// check compares a stream with what its clients were told.
func (s *told) check(t *testing.T, c *redis.ClusterClient) {
	t.Helper()
	ctx := t.Context()
	at, twice := map[string]string{}, 0
	next := map[string]int{}
	entries := kit.Must[[]redis.XMessage](t)(c.XRange(ctx, s.key, "-", "+").Result())
	for _, e := range entries {
		value, _ := e.Values["v"].(string)
		if at[value] != "" {
			twice++
		}
		if at[value] == "" || s.ids[value] == e.ID {
			at[value] = e.ID
		}
		producer, text, _ := strings.Cut(value, " ")
		n, _ := strconv.Atoi(text)
		if n < next[producer] {
			t.Errorf("%s: %q comes after %d of it", s.key, value, next[producer])
		}
		next[producer] = n
		if s.refused[value] {
			t.Errorf("%s: %q is there, but was refused", s.key, value)
		}
		if s.ids[value] == "" && !s.doubt[value] {
			t.Errorf("%s: %q is there, and nobody was told", s.key, value)
		}
		if !s.acked[e.ID] {
			t.Errorf("%s: %s was never acknowledged", s.key, e.ID)
		}
	}
	if twice > 0 {
		t.Errorf("%s: %d values are there twice", s.key, twice)
	}
	for value, id := range s.ids {
		if at[value] != id {
			t.Errorf("%s: %q was answered %s, and is at %q", s.key, value, id, at[value])
		}
	}
	s.checkGroup(t, c, len(entries))
	t.Logf("%s: %d entries, %d acknowledged, %d in doubt, %d refused, %d twice; XACK answered %d",
		s.key, len(entries), len(s.ids), len(s.doubt), len(s.refused), twice, s.answers)
}

func (s *told) checkGroup(t *testing.T, c *redis.ClusterClient, entries int) {
	t.Helper()
	ctx := t.Context()
	info := kit.Must[*redis.XInfoStream](t)(c.XInfoStream(ctx, s.key).Result())
	kit.Equal(t, s.key+": XINFO STREAM", kit.Joined(info.Length, info.EntriesAdded), kit.Joined(entries, entries))
	g := kit.Must[[]redis.XInfoGroup](t)(c.XInfoGroups(ctx, s.key).Result())[0]
	kit.Equal(t, s.key+": XINFO GROUPS", kit.Joined(g.Pending, g.Lag, g.EntriesRead, g.LastDeliveredID), kit.Joined(0, 0, entries, info.LastGeneratedID))
	if len(s.acked) != entries || s.answers > int64(entries) {
		t.Errorf("%s: %d entries, %d acknowledged, answered %d", s.key, entries, len(s.acked), s.answers)
	}
}
