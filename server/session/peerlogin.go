package session

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"

	"github.com/streamd/streamd/resp"
)

// A node that forwards commands (cluster-forward) logs in at the client port of another node. Its
// user name contains spaces, so no real user can have it. The password is derived from the
// cluster's secret and the id of the other node, so a machine that poses as one node cannot reuse
// the password at other nodes. The user name also names the user for whom the connection works. The
// connection has the permissions of that user, also in scripts and while it waits for data.

// peerLogin is the beginning of the user name with which a node logs in at another one. The prefix
// is followed by the revision of the user list that the connecting node has, a space, and the user
// for whom the connection works. If the user is missing, the connection works for the node itself.
const peerLogin = "streamd node "

// Secret is a key that only the nodes of a cluster know.
type Secret []byte

// String implements fmt.Stringer.
func (Secret) String() string { return "(not shown)" }

// GoString implements fmt.GoStringer.
func (Secret) GoString() string { return "(not shown)" }

// PeerLogin returns the name and password with which this node logs in at another node to work for
// a user, or for itself if user is "". An empty password means that this is not possible, because a
// node is too old for it.
func (t *Topology) PeerLogin(node, user string) (name, password string) {
	if t == nil || len(t.Secret) == 0 {
		return "", ""
	}
	return peerLogin + strconv.FormatUint(t.Users.Revision, 10) + " " + user, t.peerPassword(node)
}

// peerPassword returns the password with which other nodes log in at node.
func (t *Topology) peerPassword(node string) string {
	mac := hmac.New(sha256.New, t.Secret)
	mac.Write([]byte("client port of " + node)) // never fails
	return hex.EncodeToString(mac.Sum(nil))
}

// LoginPeer handles a login by another node of the cluster. The result `is` reports whether name
// and password belong to such a login. If this node does not have the cluster's secret or the given
// revision of the users yet, the error is TRYAGAIN, and the other node retries. An unknown user is
// an error too.
func (n *Node) LoginPeer(s *Session, name, password []byte) (is bool, err error) {
	rest, is := bytes.CutPrefix(name, []byte(peerLogin))
	t := n.Topology.Load()
	if !is || t == nil || s.Sentinel || s.Standalone {
		return false, nil
	}
	number, user, _ := bytes.Cut(rest, []byte(" "))
	revision, err := strconv.ParseUint(string(number), 10, 64)
	switch {
	case err != nil:
		return false, nil
	case len(t.Secret) == 0:
		return true, resp.Error("TRYAGAIN this node has not heard the secret of its cluster yet")
	case !hmac.Equal(password, []byte(t.peerPassword(t.Nodes[t.Self].ID))):
		return false, nil // refused like any other wrong password
	case revision > t.Users.Revision:
		return true, resp.Error("TRYAGAIN this node has not heard yet how the users of its cluster have changed")
	case len(user) == 0:
		n.switchUser(s, DefaultUser, nil)
		s.loggedIn, s.Authenticated = true, true
	case !n.ActAs(s, string(user)):
		return true, resp.Error(fmt.Sprintf("ERR there is no user %.64q at that node", user)).Safe()
	}
	s.KnowsCluster()
	return true, nil
}
