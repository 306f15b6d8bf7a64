package session

import (
	"crypto/rand"
	"encoding/hex"
)

// newRunID returns 40 random hexadecimal digits.
func newRunID() string {
	var b [20]byte
	rand.Read(b[:]) // never fails: crypto/rand ends the process instead
	return hex.EncodeToString(b[:])
}

// Join registers the session of a new connection; Conn, Local and Unix are set.
func (n *Node) Join(s *Session) {
	n.logOut(s)
	s.seeksMaster = n.Settings.SentinelPort() != 0 && n.Topology.Load() != nil &&
		!s.Sentinel && !s.Standalone && !s.Unix && !s.InProcess
	s.CreatedMS = n.Host.NowMS()
	s.LastMS = s.CreatedMS
	n.Clients.Add(s)
}

// Drop forgets everything about a session whose connection ended. Dropping it again does nothing.
func (n *Node) Drop(s *Session) {
	if s.Closed {
		return
	}
	n.release(s)
	s.Closed = true
	n.Clients.Remove(s)
}

// Reset is RESET: s becomes as new, but for its id and the name of its library.
func (n *Node) Reset(s *Session) {
	n.release(s)
	s.DB = 0
	s.W.RESP3 = false
	n.logOut(s)
	s.Name = ""
	s.ReplyOff, s.SkipNext = false, false
	s.NoEvict, s.NoTouch, s.ReadOnly = false, false, false
}

// release takes s out of all registries but Clients and ends its transaction and its import of hashes.
func (n *Node) release(s *Session) {
	n.Monitors.Drop(s)
	n.Tracking.Disable(s)
	n.PubSubOf(s).Drop(s)
	n.Watches.Clear(s)
	s.Upstream.Watches = false // its connection there is not used by others
	s.Multi, s.MultiDirty = false, false
	s.Queue, s.QueueRoom, s.QueueBytes, s.QueueFlags = nil, nil, 0, 0
	s.Fieldsets.DiscardAll()
	s.OpenStream = nil
}

// Kill ends another session's connection at once, as CLIENT KILL does. It is forgotten right here: what the rest of the round
// does must not reach it.
func (n *Node) Kill(s *Session, reason string) {
	s.Conn.Close(reason, true)
	n.Host.Drop(s)
}
