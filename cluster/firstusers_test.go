package cluster_test

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/store"
)

// config is a node's configuration in words: "pass…" is a password, "ann" a named user, "file" an
// ACL file, and "old" a program that does not report its users.
type config string

func (c config) has(word string) bool { return strings.Contains(string(c), word) }

func (c config) OwnUsers() facts.NodeUsers {
	if c == "old" {
		return facts.NodeUsers{}
	}
	return facts.NodeUsers{Digest: "#" + string(c), Open: !c.has("pass"), Named: c.has("ann")}
}

func (c config) FileUsers() []string {
	if !c.has("file") {
		return nil
	}
	return []string{string(c)}
}

// openWith opens a node, and returns all that it has waited for.
func (n *kitNode) openWith(c config, how func(*cluster.NodeOptions)) (said string, err error) {
	err = n.open(within(10*time.Second), func(o *cluster.NodeOptions) {
		how(o)
		o.Configured, o.Waiting = c, func(_, what string) { said += what }
	})
	return said, err
}

// startWith starts the nodes a, b, … as a cluster.
func (k *nodeKit) startWith(configs []config) {
	how, names := bootstrap, []string{"a", "b", "c"}[:len(configs)]
	for i, name := range names {
		_, err := k.get(name).openWith(configs[i], how)
		k.must(err)
		how = joining("a:7000")
	}
	k.wait("the users' level", func() bool { return k.get("a").node.View().Level >= cluster.UsersLevel })
}

func TestUsersOfJoiningNode(t *testing.T) {
	for _, tt := range []struct {
		members []config
		joining config
		want    string
	}{
		{[]config{""}, "", "admitted"},
		{[]config{"pass"}, "", "refused"},
		{[]config{"", "pass"}, "", "refused"},
		{[]config{"pass"}, "pass2", "admitted"},
		{[]config{"pass"}, "old", "admitted"},
		{[]config{"file pass"}, "", "shared"},
		{[]config{"file pass"}, "file pass", "admitted"},
		{[]config{"file pass ann"}, "pass", "shared"},
		{[]config{"file pass ann"}, "ann", "refused"},
		{[]config{"file pass ann"}, "file pass ann", "admitted"},
		{[]config{"file ann"}, "pass", "admitted"},
		{[]config{"file pass ann", "pass2 ann"}, "", "refused"},
	} {
		in(t, func(k *nodeKit) {
			k.startWith(tt.members)
			<-time.After(time.Second)
			n, got := k.get("new"), "admitted"
			said, err := n.openWith(tt.joining, func(o *cluster.NodeOptions) {
				o.Join = []string{"a:7000"}
				o.Users = func(u facts.Users) {
					if slices.Equal(u.Lines, []string{string(tt.members[0])}) {
						got = "shared"
					}
				}
			})
			if err != nil && strings.Contains(said, "this node has no password") {
				got = "refused"
				_, err = n.openWith(tt.members[len(tt.members)-1], joining("a:7000"))
			}
			if err != nil || got != tt.want {
				t.Errorf("%q: %s, %v, %s", tt, got, err, said)
			}
		})
	}
}

func TestFirstPeerWithoutPassword(t *testing.T) {
	for _, restored := range []bool{false, true} {
		in(t, func(k *nodeKit) {
			if restored {
				k.get("a").restore()
			}
			var all sync.WaitGroup
			for name, c := range map[string]config{"a": "", "b": "pass", "c": "pass"} {
				all.Go(func() {
					said, err := k.get(name).openWith(c, threePeers)
					if err == nil || strings.Contains(said, "this node has no password") != (name == "a") {
						t.Errorf("restored %v, node %s: %v, %s", restored, name, err, said)
					}
				})
			}
			all.Wait()
		})
	}
}

func TestFirstChangeOfUsers(t *testing.T) {
	for _, tt := range []struct {
		members []config // b changes the users, and c is dead
		differ  string
	}{
		{[]config{"pass", "pass", "pass"}, ""},
		{[]config{"", "pass ann", "old"}, ""},
		{[]config{"pass ann", "pass", "pass"}, "those of a differ"},
		{[]config{"ann", "", "pass"}, "those of a, c differ"},
	} {
		in(t, func(k *nodeKit) {
			k.startWith(tt.members)
			k.voters("a", "b", "c")
			<-time.After(time.Second)
			k.get("c").crash()
			err := k.get("b").node.ChangeUsers(within(time.Minute), adding("ben"))
			changed := k.get("b").node.View().Users.Revision > 0
			if changed != (tt.differ == "") || !changed && !strings.Contains(err.Error(), tt.differ) {
				t.Errorf("%q: changed %v, %v", tt.members, changed, err)
			}
		})
	}
}

// TestRestoredUsers crashes the first start of a restored node at each operation on its disk.
func TestRestoredUsers(t *testing.T) {
	in(t, func(k *nodeKit) {
		users := []string{"ann on", "default off"}
		a := k.get("a")
		a.restore()
		k.must(store.SaveFirstUsers(a.fs, "/data", users))
		list := k.crashes("a")
		k.must(a.open(within(time.Minute), nil))
		k.wait("the users", k.haveUsers(users...))
		a.stop()
		crashes := some(*list)
		if left, err := store.LoadFirstUsers(a.fs, "/data"); left != nil || err != nil {
			t.Errorf("the file still has %q, %v", left, err)
		}
		for _, c := range crashes {
			a.fs = c.disks["a"]
			k.must(a.open(within(time.Minute), func(o *cluster.NodeOptions) {
				o.Users = func(u facts.Users) {
					if !slices.Equal(u.Lines, users) {
						t.Errorf("after a crash before %s the node starts with %q", c.at, u.Lines)
					}
				}
			}))
			k.wait("the users after a crash before "+c.at.String(), k.haveUsers(users...))
			a.stop()
		}
	})
}
