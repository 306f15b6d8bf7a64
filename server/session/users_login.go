package session

import "github.com/streamd/streamd/server/acl"

// NeedsPassword reports whether a connection has to log in before it may do anything, because the
// default user has a password or is off.
func (n *Node) NeedsPassword() bool {
	u := n.users.all[DefaultUser]
	return !u.Enabled() || !u.NoPass()
}

// Protected reports whether protected mode refuses connections from other machines, because no
// password is set.
func (n *Node) Protected() bool { return n.Settings.ProtectedMode() && !n.NeedsPassword() }

// logOut makes s a session of the default user, as a new connection is.
func (n *Node) logOut(s *Session) {
	if s.Sentinel {
		s.Authenticated = n.Settings.SentinelPassword() == ""
		return
	}
	n.switchUser(s, DefaultUser, limits(n.users.all[DefaultUser]))
	s.loggedIn = !n.NeedsPassword()
	s.Authenticated = s.loggedIn
}

// Login logs s in as the user with this name if the password is right. Otherwise s stays as it is,
// and the failure is recorded; command is AUTH or HELLO, as it was typed. The time that Login takes
// does not reveal whether the user exists or the password is right.
func (n *Node) Login(s *Session, command, name, password []byte) bool {
	if s.Sentinel {
		return n.loginSentinel(s, command, name, password)
	}
	u := n.users.all[string(name)]
	if !u.Accepts(password) || !u.Enabled() {
		n.loginFailed(s, command, name)
		return false
	}
	n.guessers.succeeded(Source(s.Conn.RemoteAddr()))
	n.ActAs(s, u.Name())
	return true
}

// ActAs logs s in as a user without checking a password. The caller must have verified the client's
// identity. It reports whether the user exists.
func (n *Node) ActAs(s *Session, name string) bool {
	u := n.users.all[name]
	if u == nil {
		return false
	}
	n.switchUser(s, name, limits(u))
	s.loggedIn, s.Authenticated = true, true
	return true
}

// switchUser changes the user of s. Existing subscriptions stay with the user who made them, and
// pending tracking invalidations are sent under the old permissions.
func (n *Node) switchUser(s *Session, name string, rights *acl.User) {
	n.Tracking.broadcast()
	if name != s.User {
		s.Subs.madeBy(s.User)
	}
	s.User, s.Rights = name, rights
}

func (n *Node) loginFailed(s *Session, command, name []byte) {
	n.guessers.failed(Source(s.Conn.RemoteAddr()), n.Host.NowMS())
	n.failures.add(n, s, name)
	where := TopLevel
	if s.Deny {
		where = InTransaction
	}
	n.refused(s, &Refusal{Reason: acl.Auth, Context: where, Object: string(command), User: string(name)})
}
