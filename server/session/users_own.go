package session

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/streamd/streamd/cluster/facts"
)

// ownUsers are the users of a node's configuration, for goroutines without the executor's lock.
type ownUsers struct {
	summary facts.NodeUsers
	lines   []string
}

// publishOwnUsers is called after each change of the users.
func (n *Node) publishOwnUsers() {
	n.users.published.Store(new(n.users.all))
	if !n.Settings.ClusterEnabled() || n.ClusterHasUsers() {
		n.users.own.Store(nil)
		return
	}
	lines := n.users.all.Lines()
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n")))
	summary := facts.NodeUsers{Digest: hex.EncodeToString(sum[:]), Open: !n.NeedsPassword(), Named: len(lines) > 1}
	n.users.own.Store(&ownUsers{summary, lines})
}

// UserLines returns the users in force, as UserSet.Lines does. It needs no lock.
func (n *Node) UserLines() []string { return n.users.published.Load().Lines() }

// OwnUsers implements cluster.ConfiguredUsers.
func (n *Node) OwnUsers() facts.NodeUsers {
	if own := n.users.own.Load(); own != nil {
		return own.summary
	}
	return facts.NodeUsers{}
}

// FileUsers implements cluster.ConfiguredUsers.
func (n *Node) FileUsers() []string {
	if own := n.users.own.Load(); own != nil && n.Settings.ACLFile() != "" {
		return own.lines
	}
	return nil
}
