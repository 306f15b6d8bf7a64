package session

import "net/netip"

// failureLog logs the failed logins of an address as a user once in guessLogMS, and writes at most
// maxGuessLines in that time.
type failureLog struct {
	sinceMS int64
	logged  map[failedLogin]bool
}

type failedLogin struct {
	from netip.Addr
	user string
}

func (l *failureLog) add(n *Node, s *Session, name []byte) {
	if nowMS := n.Host.NowMS(); l.logged == nil || !within(l.sinceMS, nowMS, guessLogMS) {
		l.sinceMS = nowMS
		l.logged = map[failedLogin]bool{}
	}
	login := failedLogin{Source(s.Conn.RemoteAddr()), n.userForLog(name)}
	if l.logged[login] || len(l.logged) == maxGuessLines {
		return
	}
	l.logged[login] = true
	n.Logger.Warn("a login failed", "addr", s.Conn.RemoteAddr(), "user", login.user)
}

// userForLog hides a name that no user has, because it may be a password in the wrong place.
func (n *Node) userForLog(name []byte) string {
	if n.users.all[string(name)] == nil {
		return "*unknown*"
	}
	return n.Settings.ForLog(string(name[:min(len(name), maxLoggedBytes)]))
}
