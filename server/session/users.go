package session

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
)

// DefaultUser is the user of connections that have not logged in.
const DefaultUser = acl.DefaultUser

// MaxUsers is the largest number of users.
const MaxUsers = 10_000

// UserSet has users by their names.
type UserSet map[string]*acl.User

// Names returns the names in bytewise order.
func (u UserSet) Names() []string { return slices.Sorted(maps.Keys(u)) }

// Lines returns the users as lines of an ACL file without the word "user", ordered by name.
func (u UserSet) Lines() []string {
	lines := make([]string, 0, len(u))
	for _, name := range u.Names() {
		lines = append(lines, u[name].String())
	}
	return lines
}

// Changed returns a copy of the set with changes: new or changed users by name, and nil for users
// to delete.
func (u UserSet) Changed(changes UserSet) (UserSet, error) {
	all := maps.Clone(u)
	for name, user := range changes {
		if user == nil {
			delete(all, name)
		} else {
			all[name] = user
		}
	}
	if len(all) > MaxUsers && len(all) > len(u) {
		return nil, resp.Error(fmt.Sprintf("ERR there can be %d users", MaxUsers))
	}
	return all, nil
}

// users are the users that may log in to a node. The default user always exists.
type users struct {
	commands acl.Vocabulary
	all      UserSet // never modified: a change makes a new set
	revision uint64  // revision of the cluster's users; 0 while the node has users of its own

	published atomic.Pointer[UserSet] // all, for UserLines
	own       atomic.Pointer[ownUsers]
}

// Users returns all users. The caller must not change them.
func (n *Node) Users() UserSet { return n.users.all }

// User returns a user, nil if there is none with this name.
func (n *Node) User(name string) *acl.User { return n.users.all[name] }

// ClusterHasUsers reports whether the users are those of the cluster. Then the users in this node's
// configuration are ignored.
func (n *Node) ClusterHasUsers() bool { return n.users.revision > 0 }

// ChangeUsers changes the users of this node: new or changed users by name, and nil for users to
// delete. Commands, files and the cluster all use it. Sessions get the new permissions of their
// user at once. A session is closed if its user was deleted. It is also closed if one of its
// subscriptions is no longer allowed for the user who made that subscription. by is the session
// that asked for the change, or nil; it gets its answer before it is closed.
func (n *Node) ChangeUsers(by *Session, changes UserSet) error {
	all, err := n.users.all.Changed(changes)
	if err != nil {
		return err
	}
	n.Tracking.broadcast() // send pending invalidations under the old permissions
	n.users.all = all
	n.publishOwnUsers()
	rights := make(map[string]*acl.User, len(changes))
	for name, u := range changes {
		rights[name] = limits(u)
	}
	open := !n.NeedsPassword()
	for _, s := range n.Clients.All() {
		u, concerned := changes[s.User]
		switch {
		case s.Sentinel:
		case concerned && u == nil:
			n.expel(s, by, "its user was deleted")
		case !mayListen(s, changes):
			n.expel(s, by, "its user has lost access to a subscribed channel")
		case concerned:
			s.Rights = rights[s.User]
			s.Authenticated = s.loggedIn || open
		}
	}
	return nil
}

// ReplaceUsers replaces all users of this node, as ChangeUsers does for some. Users missing from
// the set all are deleted.
func (n *Node) ReplaceUsers(by *Session, all UserSet) error {
	changes := maps.Clone(all)
	for name, before := range n.users.all {
		switch now := all[name]; {
		case now == nil:
			changes[name] = nil
		case now.String() == before.String():
			delete(changes, name)
		}
	}
	if len(changes) == 0 {
		return nil
	}
	return n.ChangeUsers(by, changes)
}

// limits returns the user if it has limits, and nil if it may do everything, in which case no check
// is needed. See Session.Rights.
func limits(u *acl.User) *acl.User {
	if u == nil || u.MayAll() {
		return nil
	}
	return u
}

// mayListen reports whether the subscriptions of s are still allowed after users have changed. Each
// subscription depends on the permissions of the user who made it.
func mayListen(s *Session, changes UserSet) bool {
	for kind, names := range s.Subs.sets {
		for name := range names {
			maker, ok := s.Subs.makers[kind][name]
			if !ok {
				maker = s.User
			}
			if u, changed := changes[maker]; changed && (u == nil || !u.MayHear([]byte(name), Kind(kind) == Pattern)) {
				return false
			}
		}
	}
	return true
}

// expel closes the connection of a session whose user was deleted or lost the permission to a
// subscription. Until then the session keeps its permissions, because it may be in the middle of a
// transaction.
func (n *Node) expel(s, by *Session, reason string) {
	switch {
	case s == by:
		s.CloseAfter = true
	case s.ChangesUsers:
		s.expelled = reason // the client of s has asked for this change, and gets the answer first
	default:
		n.Kill(s, reason)
	}
}

// EndExpelled is called once s has the answer to its ACL SETUSER or DELUSER. It closes s if s was
// expelled in the meantime, for example because its own user was deleted.
func (n *Node) EndExpelled(s *Session) {
	s.ChangesUsers = false
	if s.expelled != "" {
		s.Conn.Close(s.expelled, false)
	}
}

// TakeUsers takes over the users of the cluster, if it has any. Users whose rules this node cannot
// read cannot log in here.
func (n *Node) TakeUsers(list facts.Users) {
	if list.Revision == 0 || list.Revision == n.users.revision {
		return
	}
	if st := n.Settings; n.users.revision == 0 && (len(st.UserLines()) > 0 || st.ACLFile() != "" || st.RequirePass() != "") {
		n.Logger.Warn("the cluster has users of its own, so this node's settings user, " +
			"aclfile and requirepass do not apply to its clients")
	}
	all, unread := ReadUsers(n.users.commands, list.Lines)
	for name, err := range unread {
		n.Logger.Error("a user of the cluster cannot log in at this node, which does not understand its rules",
			"user", n.Settings.ForLog(cutName(name)), "err", withoutSecrets(err))
	}
	n.users.revision = list.Revision
	n.publishOwnUsers()
	if err := n.ReplaceUsers(nil, all); err != nil {
		n.Logger.Error("cannot apply the cluster's users on this node", "err", err)
	}
}

// ReadUsers reads lines of an ACL file without the word "user", as UserSet.Lines returns them.
// Another release may have written them. If a user's rules cannot be parsed, the error is in
// unread, and the user is returned without any permissions. A default user without a line gets no
// permissions either.
func ReadUsers(commands acl.Vocabulary, lines []string) (all UserSet, unread map[string]error) {
	all, unread = make(UserSet, len(lines)), map[string]error{}
	for _, line := range lines {
		u, err := acl.Parse(commands, line, false)
		if err != nil {
			name := firstWord(line)
			unread[name] = err
			if u, err = acl.New(commands, name, false); err != nil {
				continue
			}
		}
		all[u.Name()] = u
	}
	if all[DefaultUser] == nil {
		if u, err := acl.New(commands, DefaultUser, false); err == nil { // never fails
			all[DefaultUser] = u
		}
	}
	return all, unread
}

// ChangeLines applies change to the users in lines, which have the format that ReadUsers reads.
// Lines of unchanged users are kept as they are, because another release may have written rules
// that this one does not understand.
func ChangeLines(commands acl.Vocabulary, lines []string, change func(UserSet) (UserSet, error)) ([]string, error) {
	before, unread := ReadUsers(commands, lines)
	changes, err := change(before)
	if err != nil {
		return nil, err
	}
	all, err := before.Changed(changes)
	if err != nil {
		return nil, err
	}
	written := make(map[string]string, len(lines))
	for _, line := range lines {
		written[firstWord(line)] = line
	}
	after := make([]string, 0, len(all))
	for _, name := range all.Names() {
		u, changed := changes[name]
		switch line, ok := written[name]; {
		case !changed && ok:
			after = append(after, line)
		case changed && unread[name] != nil:
			return nil, resp.Error("ERR this node does not understand all rules of user " + name + ": ask one with a later release")
		case changed:
			after = append(after, u.String())
		default:
			after = append(after, all[name].String())
		}
	}
	return after, nil
}

// withoutSecrets returns the description of an error in a rule. It quotes the rule only if that
// cannot contain a password.
func withoutSecrets(err error) string {
	var e *acl.RuleError
	switch {
	case !errors.As(err, &e):
		return err.Error()
	case e.Unknown():
		return "Error in applying operation '" + e.Rule + "': " + e.Reason
	}
	return e.Reason
}
