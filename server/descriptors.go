package server

import (
	"fmt"
	"math"
	"strconv"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/http"
	"github.com/streamd/streamd/server/settings"
	"golang.org/x/sys/unix"
)

const (
	// ownDescriptors is how many descriptors a server needs besides client connections: for the log
	// and its next segment, a snapshot, listeners and event loops.
	ownDescriptors = 32
	// loopDescriptors is how many descriptors each event loop after the first needs.
	loopDescriptors = 3
	// lullDescriptors is how many more such a loop needs on a single server, after it has been idle.
	lullDescriptors = 1
	// memberDescriptors is how many more descriptors a node of a cluster needs: for connections to
	// and from some fifteen other nodes, votes and snapshots.
	memberDescriptors = 128
)

// descriptors returns the limit of open files of this process, and how many descriptors the server
// reserves for itself. Go already raised the limit as far as allowed when the process started.
func (s *Server) descriptors() (limit, own int, err error) {
	var l unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &l); err != nil {
		return 0, 0, err
	}
	own = ownDescriptors + loopDescriptors*len(s.loops)
	if s.settings.ClusterEnabled() {
		own += memberDescriptors
	} else {
		own += lullDescriptors * (len(s.loops) - 1)
	}
	if relays(s.settings) {
		own += loopDescriptors * len(s.loops)
	}
	if s.settings.HTTPPort() != 0 || s.opensConsolePort() {
		own += http.MostConnections
	}
	return int(min(l.Cur, 1<<31)), own, nil
}

// relays reports whether this node relays clients to the leader.
func relays(st *settings.Settings) bool { return st.ClusterEnabled() && st.StandalonePort() != 0 }

// clientDescriptors returns how many descriptors are left for clients.
func (s *Server) clientDescriptors() int {
	limit, own, err := s.descriptors()
	if err != nil {
		return math.MaxInt // the system does not report a limit
	}
	return limit - own - forwards(s.settings)
}

// forwards returns how many connections to other nodes may be opened for clients.
func forwards(st *settings.Settings) int {
	if st.ClusterEnabled() && st.Forward() || relays(st) {
		return int(st.ForwardConnections())
	}
	return 0
}

// fitClients lowers maxclients if the limit of open files is too low for it. Otherwise clients
// could use up the descriptors that the log needs.
func (s *Server) fitClients() error {
	limit, own, err := s.descriptors()
	if err != nil {
		return nil // the system does not report a limit
	}
	st := s.settings
	wanted, far := st.MaxClients(), forwards(st)
	room := limit - own
	if wanted+far <= room {
		return nil
	}
	if room < 2 {
		return fmt.Errorf("the open file limit of %d is too low: the server needs %d, plus one for each client. "+
			"Raise it with ulimit -n, or LimitNOFILE in the systemd unit",
			limit, own)
	}
	far = min(far, room/2)
	pairs := []settings.Pair{{Name: "maxclients", Value: strconv.Itoa(min(wanted, room-far))}}
	if far > 0 {
		pairs = append(pairs, settings.Pair{Name: "cluster-forward-connections", Value: strconv.Itoa(far)})
	}
	if _, _, err := st.Set(pairs); err != nil {
		return err
	}
	s.lowered = pairs
	s.logger.Warn("maxclients was lowered to fit the open file limit: raise the limit with ulimit -n, "+
		"or LimitNOFILE in the systemd unit",
		"maxclients", st.MaxClients(), "wanted", wanted, "limit", limit, "needed", wanted+forwards(st)+own)
	return nil
}

// checkDescriptors returns an error if the settings need more descriptors than the process may
// have.
func (s *Server) checkDescriptors() error {
	if maxClients := s.clientDescriptors(); s.settings.MaxClients() > maxClients {
		return resp.Error(
			fmt.Sprintf("The operating system is not able to handle the specified number of clients, try with %d",
				max(maxClients, 1)))
	}
	return nil
}
