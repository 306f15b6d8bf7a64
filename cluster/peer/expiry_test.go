package peer

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestExpiry(t *testing.T) {
	issued := func(daysLeft int) time.Time { return time.Now().AddDate(-certificateYears, 0, daysLeft) }
	for _, c := range []struct {
		authorityDays, nodeDays int
		logged                  string
	}{{30, 30, ""}, {100, 10, "expires soon"}, {10, 100, "expires soon"}, {100, -3, "has expired"}, {-3, 100, "has expired"}} {
		dir := t.TempDir()
		a, err := NewAuthority("c", issued(c.authorityDays))
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(a.Save(dir), a.SaveNode(dir, "a", "c", "a", issued(c.nodeDays))); err != nil {
			t.Fatal(err)
		}
		files, err := OpenTLS(filepath.Join(dir, "a.crt"), filepath.Join(dir, "a.key"), filepath.Join(dir, "ca.crt"))
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		warned := files.warnOfExpiry(slog.New(slog.NewTextHandler(&log, nil)))
		if warned != (c.logged != "") || !strings.Contains(log.String(), c.logged) {
			t.Errorf("%+v: expiry %v, log %q", c, files.Expiry(), &log)
		}
	}
}
