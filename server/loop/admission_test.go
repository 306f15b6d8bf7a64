package loop

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

// TestMayConnect: a new connection is accepted or refused, depending on the settings and on the
// connections that exist.
func TestMayConnect(t *testing.T) {
	for _, c := range []struct {
		name    string
		set     string // settings, NAME=VALUE
		there   string // remote addresses of existing connections, each with a count
		remote  string
		refusal resp.Error
	}{
		{"nobody there", "", "", "10.0.0.1:1", ""},
		{"no password", "protected-mode=yes", "", "10.0.0.1:1", errProtected},
		{"no password, this machine", "protected-mode=yes", "", "127.0.0.1:1", ""},
		{"a password", "protected-mode=yes requirepass=x", "", "10.0.0.1:1", ""},
		{"sentinel-port, a password for the data", "protected-mode=yes requirepass=x", "", "10.0.0.1:1", errSentinelProtected},
		{"sentinel-port, its own password", "protected-mode=yes sentinel-requirepass=x", "", "10.0.0.1:1", ""},
		{"sentinel-port, this machine", "protected-mode=yes", "", "127.0.0.1:1", ""},
		{"sentinel-port, full", "maxclients=5", "10.0.0.2:1*5", "10.0.0.1:1", resp.ErrMaxClients},
		{"full", "maxclients=5", "10.0.0.2:1*5", "10.0.0.1:1", resp.ErrMaxClients},
		{"full, this machine", "maxclients=5", "10.0.0.2:1*5", "127.0.0.1:1", resp.ErrMaxClients},
		{"full but for the reserved", "maxclients=5 maxclients-reserved=2", "10.0.0.2:1*3", "10.0.0.1:1", resp.ErrMaxClients},
		{"reserved for this machine", "maxclients=5 maxclients-reserved=2", "10.0.0.2:1*3", "127.0.0.1:1", ""},
		{"reserved for a unix socket", "maxclients=5 maxclients-reserved=2", "10.0.0.2:1*3", "/run/s:0", ""},
		{"reserved for operators", "maxclients=5 maxclients-reserved=2 priority-subnets=10.9.0.0/16", "10.0.0.2:1*3", "10.9.1.1:1", ""},
		{
			"the reserved are taken too",
			"maxclients=5 maxclients-reserved=2",
			"10.0.0.2:1*3 127.0.0.1:1*2",
			"127.0.0.1:1",
			resp.ErrMaxClients,
		},
		{"an address has its share", "maxclients-per-address=2", "10.0.0.1:1*2", "10.0.0.1:1", errAddressFull},
		{"another address", "maxclients-per-address=2", "10.0.0.1:1*2", "10.0.0.2:1", ""},
		{
			"a network of IPv6",
			"maxclients-per-address=2",
			"[2001:db8:0:1::1]:1*1 [2001:db8:0:1::2]:1*1",
			"[2001:db8:0:1::3]:1",
			errAddressFull,
		},
		{"another network of IPv6", "maxclients-per-address=2", "[2001:db8:0:1::1]:1*2", "[2001:db8:0:2::1]:1", ""},
		{"this machine has no share", "maxclients-per-address=2", "127.0.0.1:1*9", "127.0.0.1:1", ""},
	} {
		st := settings.New()
		pairs := []settings.Pair{{Name: "protected-mode", Value: "no"}}
		for _, word := range strings.Fields(c.set) {
			name, value, _ := strings.Cut(word, "=")
			if name == "protected-mode" {
				pairs = nil
				continue
			}
			pairs = append(pairs, settings.Pair{Name: name, Value: value})
		}
		if _, _, err := st.Set(pairs); err != nil {
			t.Fatal(err)
		}
		var log bytes.Buffer
		node := session.NewNode(machine.New(1), st)
		if err := node.LoadUsers(admin.NewTable()); err != nil {
			t.Fatal(err)
		}
		l := &Loop{node: node, settings: st}
		ln := &Listener{loops: []*Loop{l}, logger: slog.New(slog.NewTextHandler(&log, nil))}
		for _, word := range strings.Fields(c.there) {
			remote, times, _ := strings.Cut(word, "*")
			for range times[0] - '0' {
				node.Clients.Add(&session.Session{Conn: &conn{l: l, remote: remote}})
			}
		}
		local := !session.Source(c.remote).IsValid()
		for range 3 {
			got := ln.mayConnect(&conn{l: l, remote: c.remote, sentinel: strings.HasPrefix(c.name, "sentinel-port")}, local)
			if got != c.refusal {
				t.Errorf("%s: %q, want %q", c.name, got, c.refusal)
			}
		}
		if lines := strings.Count(log.String(), "\n"); (c.refusal != "") != (lines == 1) {
			t.Errorf("%s: %d lines in the log:\n%s", c.name, lines, &log)
		}
	}
}
