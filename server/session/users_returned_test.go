package session

import (
	"testing"

	"github.com/streamd/streamd/cluster/facts"
)

// TestReturned: when a node gets the cluster's users again, sessions of unchanged users stay
// connected.
func TestReturned(t *testing.T) {
	n := newTestNode()
	n.TakeUsers(facts.Users{
		Revision: 1,
		Lines:    []string{"default on nopass ~* &* +@all", "ann on nopass ~a +get", "ben on nopass ~b +get"},
	})
	open, ann, ben := n.testJoin(), joinAs(t, n, "ann", ""), joinAs(t, n, "ben", "")
	take := func(revision uint64, lines ...string) {
		n.Returned(func() { n.TakeUsers(facts.Users{Revision: revision, Lines: lines}) })
	}
	take(2, "default on nopass ~* &* +@all", "ann on nopass ~a +get", "ben on >new ~b +get")
	if open.Closed || ann.Closed || !ben.Closed {
		t.Errorf("closed: open %t, ann %t, ben %t", open.Closed, ann.Closed, ben.Closed)
	}
	take(3, "default off >secret", "ann on nopass ~a +get")
	if !open.Closed || ann.Closed {
		t.Errorf("with a password for the default user closed: open %t, ann %t", open.Closed, ann.Closed)
	}
}
