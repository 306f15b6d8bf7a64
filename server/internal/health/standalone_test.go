package health

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

func TestStandalone(t *testing.T) {
	st, _, err := settings.Load("", nil, []settings.Pair{{Name: "standalone-port", Value: "6380"}})
	if err != nil {
		t.Fatal(err)
	}
	for want, c := range map[string]struct {
		portOfB  int
		failedMS int64
	}{
		"[]":                    {6379, now.UnixMilli() - relayFailureShownMS},
		"its clients: no route": {6379, now.UnixMilli()},
		"while node b leads":    {0, 0},
	} {
		n := nodeWith(t, func(r *rig) {
			for i := range r.Nodes {
				r.Nodes[i].Port = 6379
			}
			r.Nodes[1].Port = c.portOfB
			r.Nodes[1].TLSPort = 6390
		})
		n.Settings = st
		n.RelayFailure.Store(&session.RelayFailure{Reason: "no route", AtMS: c.failedMS})
		if got := Findings(n); len(got) > 1 || !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
