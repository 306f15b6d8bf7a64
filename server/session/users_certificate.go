package session

import "github.com/streamd/streamd/server/acl"

// LoginByCertificate logs the new session s in as the user that its certificate names. If that user
// does not exist or is off, s stays as it is, and ACL LOG gets an entry.
func (n *Node) LoginByCertificate(s *Session, name string) {
	if u := n.User(name); u == nil || !u.Enabled() || !n.ActAs(s, name) {
		n.refused(s, &Refusal{Reason: acl.Certificate, Context: TopLevel, User: name})
	}
}
