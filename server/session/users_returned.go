package session

// Returned updates a node that comes back to its cluster. It calls take, which replaces the node's
// users. Then it closes the sessions whose user has changed. Those clients logged in with the old
// users, perhaps with a password that is no longer valid.
func (n *Node) Returned(take func()) {
	before := n.Users()
	take()
	for _, s := range n.Clients.All() {
		was, now := before[s.User], n.User(s.User)
		if s.loggedIn && !s.InProcess && was != nil && now != nil && was.String() != now.String() {
			n.Kill(s, "its user was changed while this node was down")
		}
	}
}
