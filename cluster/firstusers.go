package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/store"
)

// Each node has the users of its own configuration until the cluster gets its first users: from
// ACL SETUSER, from a backup, or from the ACL file of its only node.

// ConfiguredUsers gives a Node the users of its configuration. The methods must not wait.
type ConfiguredUsers interface {
	// OwnUsers describes the users.
	OwnUsers() facts.NodeUsers
	// FileUsers returns their lines, or nil unless they come from an ACL file.
	FileUsers() []string
}

// sameUsersAdvice ends the errors about users that differ between nodes.
const sameUsersAdvice = "give all nodes the same requirepass, user and aclfile"

func (n *Node) ownUsers() facts.NodeUsers {
	if n.options.Configured == nil {
		return facts.NodeUsers{}
	}
	return n.options.Configured.OwnUsers()
}

// membersWithUsers returns the names of the members whose configured users match. It queries the
// members, because a password may just have changed. For a member that does not answer, its last
// status counts.
func (n *Node) membersWithUsers(ctx context.Context, match func(facts.NodeUsers) bool) []string {
	ctx, cancel := context.WithTimeout(ctx, exchangeWithin)
	defer cancel()
	members, mine := n.host.committed.Load().members(), n.status()
	usersOf := func(id string) facts.NodeUsers {
		if id == mine.Node {
			return mine.Users
		}
		if status, err := ask[nodeStatus](ctx, n, id, callStatus, mine); err == nil {
			return status.Users
		}
		n.watch.mu.Lock()
		defer n.watch.mu.Unlock()
		return n.watch.peer(id).status.Users
	}
	names := make([]string, len(members))
	var all sync.WaitGroup
	for i, m := range members {
		all.Go(func() {
			if match(usersOf(m.ID)) {
				names[i] = cmp.Or(m.Name, m.Peer)
			}
		})
	}
	all.Wait()
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// mayShareUsers returns an error if this node's users would replace different ones of another
// member. A member with neither a password nor named users has nothing to lose.
func (n *Node) mayShareUsers(ctx context.Context) error {
	own := n.ownUsers()
	if own.Digest == "" {
		return nil
	}
	others := n.membersWithUsers(ctx, func(u facts.NodeUsers) bool {
		return u.Digest != own.Digest && (u.Protected() || u.Named)
	})
	if len(others) == 0 {
		return nil
	}
	return fmt.Errorf("nothing is changed: the first change copies this node's users to all nodes, "+
		"and those of %s differ: compare ACL LIST, and %s", strings.Join(others, ", "), sameUsersAdvice)
}

// admitUsers returns an error if a joining node would let clients into a protected cluster without
// a login. If the cluster has only one member, that member shares its ACL file instead, because
// this overwrites the users of no other member.
func (n *Node) admitUsers(ctx context.Context, joining facts.NodeUsers) error {
	if n.options.Configured == nil && n.firstUsers == nil {
		return nil
	}
	// Until a founder has added itself, no member would count as protected.
	known := func(s *metaState) bool { return n.current.Load() && len(s.members()) > 0 }
	if err := n.untilState(ctx, 0, known); err != nil {
		return fmt.Errorf("the users of the cluster are not known yet: %w", err)
	}
	state := n.host.committed.Load()
	if state.Users.Revision > 0 {
		return nil
	}
	if len(state.members()) == 1 && lacksUsers(joining, n.ownUsers()) {
		if lines := n.options.Configured.FileUsers(); lines != nil {
			n.logger.Warn("a joining node has no users, so this node's aclfile now defines the cluster's users: " +
				"change them with ACL SETUSER from now on")
			return n.setFirstUsers(ctx, lines)
		}
	}
	if !joining.Open {
		return nil
	}
	if protected := n.membersWithUsers(ctx, facts.NodeUsers.Protected); len(protected) > 0 {
		return errors.New(needsPassword(strings.Join(protected, ", ")))
	}
	return nil
}

// lacksUsers reports whether a joining node would gain users or a password from a member, and lose
// neither.
func lacksUsers(joining, member facts.NodeUsers) bool {
	switch {
	case joining.Digest == "" || joining.Named:
		return false
	case joining.Open:
		return member.Named || member.Protected()
	}
	return member.Named && member.Protected()
}

func needsPassword(protected string) string {
	return "this node has no password, but clients must log in at " + protected + ": " + sameUsersAdvice
}

// setFirstUsers gives the cluster these users, unless it has some.
func (n *Node) setFirstUsers(ctx context.Context, lines []string) error {
	if err := n.untilState(ctx, 0, func(s *metaState) bool { return s.Level >= UsersLevel }); err != nil {
		return err
	}
	_, err := n.replaceUsers(ctx, facts.Users{Lines: lines})
	return err
}

// loadFirstUsers reads the users of a restored directory, and puts them in force on this node.
func (n *Node) loadFirstUsers() (err error) {
	n.firstUsers, err = store.LoadFirstUsers(n.options.FS, n.options.Dir)
	if n.firstUsers != nil && n.former.Revision == 0 {
		n.former = facts.Users{Revision: 1, Lines: n.firstUsers}
	}
	return err
}

// installFirstUsers returns when the meta group has the users of a restored directory.
func (n *Node) installFirstUsers() {
	for n.firstUsers != nil && n.ctx.Err() == nil {
		err := n.setFirstUsers(n.ctx, n.firstUsers)
		if err == nil {
			_ = store.RemoveFirstUsers(n.options.FS, n.options.Dir) // the next start tries again
			return
		}
		n.logger.Warn("cannot apply the users from the backup to the cluster; retrying", "error", err)
		select {
		case <-time.After(askEvery):
		case <-n.ctx.Done():
		}
	}
}
