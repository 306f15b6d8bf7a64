package restore

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/streamd/streamd/server/backup"
)

func TestExpiryDuringVerifyIsNoDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStory(t, 1, 1)
		s.begin()
		s.kill()
		s.deployment = deploy(t, s.site, "restored", s.origin, s.logs)
		s.begin()
		s.kill()
		history := func() *backup.History {
			h, err := backup.ReadHistory(t.Context(), s.target)
			must(t, err)
			return h
		}
		if n := len(history().Bases()); n != 2 {
			t.Fatalf("%d snapshots before the expiry", n)
		}
		verify := func(ctx context.Context, c *Catalog) (int, error) {
			must(t, history().Expire(ctx, 2, time.Now(), 0))
			return c.Verify(ctx, Options{Databases: 16, Scratch: s.scratch})
		}
		_, problems, err := Examine(t.Context(), s.target, 0, Report{}, verify)
		if bases := history().Bases(); problems != 0 || err != nil || len(bases) != 1 {
			t.Errorf("%d problems, %d snapshots: %v", problems, len(bases), err)
		}
	})
}
