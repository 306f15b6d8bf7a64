package loop

import (
	"strconv"

	"github.com/streamd/streamd/server/session"
)

// prepare sets the protocol, database and user of an upstream connection for a session. The caller
// holds the lock.
func (x *upstreamConn) prepare(s *session.Session) {
	fresh := x.id == 0 && len(x.greet) == 0
	// x.user may lack the right to SELECT, so this node logs in again as itself.
	if fresh || x.resp3 != s.W.RESP3 || x.db != s.DB && x.user != "" {
		words := []string{"HELLO", "2"}
		x.resp3 = s.W.RESP3
		if x.resp3 {
			words[1] = "3"
		}
		if name, password := x.login(); password != "" {
			words = append(words, "AUTH", name, password)
		}
		x.ask('h', words...)
		x.user = ""
	}
	if fresh {
		x.ask('o', "CLIENT", "SETINFO", "LIB-NAME", session.ForwardingLib)
		x.ask('o', "CLIENT", "SETINFO", "LIB-VER", session.ForwardingVersion)
		x.ask('i', "CLIENT", "ID")
	}
	if x.db != s.DB {
		x.db = s.DB
		x.ask('o', "SELECT", strconv.Itoa(s.DB))
	}
	if x.user == s.User {
		return
	}
	if name, password := x.l.node.Topology.Load().PeerLogin(x.node, s.User); password != "" {
		x.user = s.User
		x.ask('o', "AUTH", name, password)
	}
}

// login returns the user and password with which this node logs in to another node. It takes the
// first of these that is set: masteruser and masterauth; the login that all nodes of the cluster
// know; requirepass of this node. requirepass is for nodes that are too old for the cluster's
// login, and works because all nodes have the same settings. Without a password no login is needed.
func (x *upstreamConn) login() (name, password string) {
	if name, password = x.l.settings.MasterLogin(); password != "" {
		return name, password
	}
	if name, password = x.l.node.Topology.Load().PeerLogin(x.node, ""); password != "" {
		return name, password
	}
	return session.DefaultUser, x.l.settings.RequirePass()
}
