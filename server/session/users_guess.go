package session

import (
	"container/list"
	"net/netip"
)

// Guessing passwords is slowed down. After some failures in a short time, further answers to logins
// from the same address are delayed, by at most maxLoginDelayMS. This includes logins with the
// right password, because an early answer would reveal that it was right.
const (
	freeGuesses     = 10
	guessWindowMS   = 10_000
	maxLoginDelayMS = 1000
	delayStepMS     = 100 // each delayed answer adds this to the delay of the next one

	maxGuessers    = 10_000 // most addresses tracked; the least recently failed is dropped first
	guessLogMS     = 60_000 // shortest time between two log lines about the same address
	maxGuessLines  = 20     // most log lines about all addresses together within guessLogMS
	maxLoggedBytes = 64     // most bytes of a name in the log
)

// guessers tracks the addresses from which logins have failed.
type guessers struct {
	by     map[netip.Addr]*list.Element
	recent list.List // list of *guesser, the latest failure first

	linesSinceMS int64
	lines        int // log lines since linesSinceMS
}

// guesser is an address from which logins have failed.
type guesser struct {
	from     netip.Addr
	failedMS [freeGuesses]int64 // times of the last failures
	next     int                // index in failedMS of the oldest time, to be replaced next
	late     int                // number of delayed answers
	loggedMS int64
}

// within reports whether thenMS is less than ms milliseconds before nowMS. It returns false for a
// time in the future, after a clock was set back.
func within(thenMS, nowMS, ms int64) bool { return thenMS > 0 && thenMS <= nowMS && nowMS-thenMS < ms }

// LoginDelay returns by how many milliseconds the answer to a login of s has to be delayed. It is
// called before the password is checked.
func (n *Node) LoginDelay(s *Session, name []byte) int64 {
	place := n.guessers.by[Source(s.Conn.RemoteAddr())]
	if place == nil {
		return 0
	}
	g, now := place.Value.(*guesser), n.Host.NowMS()
	if !within(g.failedMS[g.next], now, guessWindowMS) {
		if last := g.failedMS[(g.next+freeGuesses-1)%freeGuesses]; !within(last, now, guessWindowMS) {
			g.late = 0
		}
		return 0
	}
	if !within(g.loggedMS, now, guessLogMS) && n.guessers.mayLog(now) {
		g.loggedMS = now
		n.Logger.Warn("many logins failed: replies to further logins from this address are delayed",
			"addr", s.Conn.RemoteAddr(), "user", n.userForLog(name))
	}
	g.late++
	return min(int64(g.late)*delayStepMS, maxLoginDelayMS)
}

// mayLog limits the log lines about all addresses together, so that an attacker with many addresses
// cannot fill the log.
func (g *guessers) mayLog(nowMS int64) bool {
	if !within(g.linesSinceMS, nowMS, guessLogMS) {
		g.linesSinceMS, g.lines = nowMS, 0
	}
	g.lines++
	return g.lines <= maxGuessLines
}

// failed records a failed login.
func (g *guessers) failed(from netip.Addr, nowMS int64) {
	place := g.by[from]
	if place == nil {
		if g.by == nil {
			g.by = make(map[netip.Addr]*list.Element)
		}
		if len(g.by) == maxGuessers {
			oldest := g.recent.Back()
			delete(g.by, oldest.Value.(*guesser).from)
			g.recent.Remove(oldest)
		}
		place = g.recent.PushFront(&guesser{from: from})
		g.by[from] = place
	}
	g.recent.MoveToFront(place)
	at := place.Value.(*guesser)
	at.failedMS[at.next] = nowMS
	at.next = (at.next + 1) % freeGuesses
}

// succeeded forgets the failures of an address after a login with the right password.
func (g *guessers) succeeded(from netip.Addr) {
	if place := g.by[from]; place != nil {
		delete(g.by, from)
		g.recent.Remove(place)
	}
}
