package admin

import (
	"cmp"
	"strings"

	"github.com/streamd/streamd/server/session"
)

// usesLibrary reports whether a client has named one of these libraries. Before 5.8, ioredis names
// only its connection.
func usesLibrary(s *session.Session, names ...string) bool {
	for _, name := range names {
		if strings.HasPrefix(cmp.Or(s.LibName, s.Name), name) {
			return true
		}
	}
	return false
}

// forgetsUnlisted reports whether a client is known to ask only the nodes of its last map. Another
// client may be redis-py or node-redis, which wait for a listed node that is dead.
func forgetsUnlisted(s *session.Session) bool { return usesLibrary(s, "ioredis", "go-redis") }

// mayReadReplicas reports whether a client needs all working replicas in its map. The SCAN of a
// READONLY connection covers all replicas of a node, so with more primaries it would repeat keys.
// The clients for Node send no READONLY before they ask, and get away from a failed leader only by
// a replica's MOVED.
func mayReadReplicas(s *session.Session) bool {
	return s.ReadOnly || usesLibrary(s, "node-redis", "ioredis") || mayBeNodeRedis(s)
}

// mayBeNodeRedis reports whether a client that names no library asks right after its handshake, as
// node-redis does. redis-py 4 names none either, but sends INFO first.
func mayBeNodeRedis(s *session.Session) bool {
	switch command, _, _ := strings.Cut(s.PriorCommand, "|"); command {
	case "", "hello", "auth", "select", "client":
		return s.LibName == ""
	}
	return false
}
