package importer

import (
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/server/settings"
)

// clientSetting is a setting whose effect clients see. No step of a move copies settings.
type clientSetting struct {
	name string
	// suffices reports whether a program that works with the value old also works with next.
	suffices func(old, next string) bool
	value    string // on the old server
}

var clientSettings = []clientSetting{
	{name: "notify-keyspace-events", suffices: hasEvents},
	{name: "databases", suffices: atLeast},
	{name: "maxclients", suffices: atLeast},
	{name: "timeout", suffices: strings.EqualFold},
	{name: "proto-max-bulk-len", suffices: atLeast},
	{name: "client-query-buffer-limit", suffices: atLeast},
	{name: "client-output-buffer-limit", suffices: samePubSubLimit},
	{name: "lua-time-limit", suffices: atLeast},
	{name: "stream-node-max-entries", suffices: strings.EqualFold},
	{name: "stream-node-max-bytes", suffices: strings.EqualFold},
	{name: "stream-idmp-duration", suffices: atLeast},
	{name: "stream-idmp-maxsize", suffices: atLeast},
}

func hasEvents(old, next string) bool {
	next = strings.Replace(next, "A", "Ag$lshztdxeab", 1)
	return strings.Trim(old, next) == ""
}

func atLeast(old, next string) bool {
	a, _ := strconv.ParseInt(old, 10, 64) // the servers wrote numbers
	b, _ := strconv.ParseInt(next, 10, 64)
	return b >= a
}

func samePubSubLimit(old, next string) bool {
	_, a, _ := strings.Cut(old, "pubsub")
	_, b, _ := strings.Cut(next, "pubsub")
	return a == b
}

// String returns the setting as a line of a configuration file.
func (s clientSetting) String() string { return s.name + " " + s.value }

// neededSettings returns the clientSettings of old for which streamd's default does not suffice.
func neededSettings(old *connect.Conn) (needed []clientSetting, err error) {
	defaults := settings.New()
	for _, s := range clientSettings {
		if s.value, err = askSetting(old, s.name); err != nil && !refused(err) { // old versions lack some
			return nil, err
		}
		if value, _ := defaults.Get(s.name); s.value != "" && !s.suffices(s.value, value) {
			needed = append(needed, s)
		}
	}
	return needed, nil
}

// planSettings names the settings that programs may miss on any node of the new server.
func (s *switchover) planSettings() error {
	old := s.old.Nodes[0]
	if policy, _ := askSetting(old, "maxmemory-policy"); policy != "" && policy != "noeviction" {
		s.note("programs may depend on `maxmemory-policy %s` of %s: streamd evicts nothing", policy, old.Addr)
	}
	needed, err := neededSettings(old)
	if len(needed) == 0 {
		return err
	}
	lacking := make([][]string, len(needed))
	for _, addr := range slices.Sorted(slices.Values(s.next.Members())) {
		n := s.next.Conn(addr)
		for i, want := range needed { // a node that does not answer is named too
			if value, _ := askSetting(n, want.name); !want.suffices(want.value, value) {
				lacking[i] = append(lacking[i], addr)
			}
		}
		n.Close()
	}
	for i, addrs := range lacking {
		if len(addrs) > 0 {
			s.note("programs may depend on `%s` of %s: set it at %s too", needed[i], old.Addr, some(addrs))
		}
	}
	return nil
}
