package session

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/acl"
)

// TestPeerLogin: a node can log in at another one with the password that is made for that node, and
// gets the rights of the user that it works for.
func TestPeerLogin(t *testing.T) {
	n := newTestNode()
	here := Topology{
		Nodes: []ClusterNode{{ID: "here"}, {ID: "there"}}, Healthy: true, Secret: bytes.Repeat([]byte("k"), 32),
		Users: facts.Users{Revision: 5, Lines: []string{"default off", "ann on ~jobs:* +get"}},
	}
	publish := func(o Topology) *Topology {
		t.Helper()
		o2, err := NewTopology(o)
		if err != nil {
			t.Fatal(err)
		}
		n.Topology.Store(o2)
		n.TakeUsers(o2.Users)
		return o2
	}
	top := publish(here)
	if text := fmt.Sprintf("%v %+v %#v", here, here, here); strings.Contains(text, "kkk") || strings.Contains(text, "107 107") {
		t.Error("a topology shows the secret")
	}
	newer, other := here, here
	newer.Users.Revision, other.Secret = 6, bytes.Repeat([]byte("o"), 32)
	for _, c := range []struct {
		name       string
		from       Topology
		node, user string
		is         bool
		refused    string
		limited    bool
	}{
		{"for a user", here, "here", "ann", true, "", true},
		{"for itself", here, "here", "", true, "", false},
		{"for another node", here, "there", "ann", false, "", false},
		{"of another cluster", other, "here", "ann", false, "", false},
		{"with users that are not known here", newer, "here", "ann", true, "TRYAGAIN ", false},
		{"for nobody", here, "here", "ben", true, `ERR there is no user "ben"`, false},
	} {
		s := &Session{}
		user, password := c.from.PeerLogin(c.node, c.user)
		if _, err := acl.New(n.users.commands, user, false); err == nil {
			t.Errorf("%s: a user could be called %q", c.name, user)
		}
		is, err := n.LoginPeer(s, []byte(user), []byte(password))
		if is != c.is || (err == nil) != (c.refused == "") || err != nil && !strings.HasPrefix(err.Error(), c.refused) {
			t.Errorf("%s: %t, %v", c.name, is, err)
		}
		if in := c.is && c.refused == ""; s.Authenticated != in || (s.Rights != nil) != c.limited {
			t.Errorf("%s: logged in %t with rights %v", c.name, s.Authenticated, s.Rights)
		}
	}
	if is, _ := n.LoginPeer(&Session{}, []byte("ann"), nil); is {
		t.Error("a user is taken for a node")
	}
	user, password := top.PeerLogin("here", "ann")
	here.Secret = nil
	if name, pass := publish(here).PeerLogin("here", "ann"); name+pass != "" {
		t.Error("without a secret there is a password")
	}
	if is, err := n.LoginPeer(&Session{}, []byte(user), []byte(password)); !is ||
		err == nil || !strings.HasPrefix(err.Error(), "TRYAGAIN ") {
		t.Errorf("before the secret is known here: %t, %v", is, err)
	}
}
