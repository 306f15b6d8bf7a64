package importer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
)

// finish makes a switch permanent. The new server accepts writes already, so a failure only adds a
// note for the operator.
func (s *switchover) finish() {
	for _, f := range s.fences() {
		if err := f.dropWaiting(); err != nil {
			s.note("blocked readers still wait at %s (%v). Type there: CLIENT KILL TYPE normal", f.addr(), err)
		}
		if f != s.master {
			s.note("replica %s refuses writes too, also if it is promoted", f.addr())
		}
		if err := s.persistFence(f); err != nil {
			s.note("%s accepts writes again after a restart (%v): add `%s %s` to its settings, or stop it for good",
				f.addr(), err, fenceSetting, fenceValue)
		}
	}
	if before := s.master.before; before != "0" && before != fenceValue {
		s.note("%s had `%s %s`: set that again if you go back", s.master.addr(), fenceSetting, before)
	}
	s.forgetSource()
	if s.sentinels.count > 0 {
		s.note("Sentinels still send their clients to %s: %s. If they know a replica that is down, keep it down. "+
			"Once you stay with streamd, type at each: SENTINEL REMOVE %s",
			s.master.addr(), s.sentinels, cmp.Or(s.sentinels.master, "NAME"))
	}
}

// persistFence makes a fence outlast a restart.
func (s *switchover) persistFence(f *fence) error {
	if slices.ContainsFunc(s.next.Nodes, func(n *connect.Conn) bool { return sharesConfig(f.at.Nodes[0], n) }) {
		return errors.New("streamd reads the same configuration file, and needs a copy of its own first")
	}
	return f.save()
}

// forgetSource takes replicaof out of the configuration file of a single server. If the server
// restarted without keys, it would follow again, and finished jobs would return.
func (s *switchover) forgetSource() {
	if s.next.Shards > 0 {
		return
	}
	to := s.next.Nodes[0]
	if s.configured {
		s.note("%s had replicaof in its settings: remove it before the next start", to.Addr)
	}
	rewritten := slices.Contains(s.users.save, "REWRITE")
	if !rewritten && !s.configured || configFile(to) == "" || sharesConfig(s.old.Nodes[0], to) {
		return
	}
	_, _ = to.Ask("CONFIG", "SET", "import-user", "", "import-pass", "", "import-cert", "", "import-key", "") // else they stay in the file
	if _, err := to.Ask("CONFIG", "REWRITE"); err != nil {
		s.note("take replicaof out of the configuration file of %s (%v)", to.Addr, err)
	}
}

func (s *switchover) note(format string, args ...any) {
	s.Notes = append(s.Notes, fmt.Sprintf(format, args...))
}
