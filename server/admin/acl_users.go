package admin

import (
	"context"
	"errors"
	"slices"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

const errDefaultStays resp.Error = "ERR The 'default' user cannot be removed"

func aclSetUser(c *command.Ctx) {
	name, rules := string(c.Args[2]), make([]string, 0, len(c.Args)-3)
	for _, rule := range c.Args[3:] {
		rules = append(rules, string(rule))
	}
	table, allChannels := c.Spec.Table, c.Node.Settings.AllChannels()
	changeUsers(c, func(all session.UserSet) (session.UserSet, error) {
		u, err := all[name], error(nil)
		if u == nil {
			u, err = acl.New(table, name, allChannels)
		}
		if err == nil {
			u, err = u.With(allChannels, rules...)
		}
		if err != nil {
			return nil, resp.Error("ERR " + err.Error())
		}
		return session.UserSet{name: u}, nil
	}, (*resp.Writer).OK)
}

func aclDelUser(c *command.Ctx) {
	names := make([]string, 0, len(c.Args)-2)
	for _, name := range c.Args[2:] {
		if string(name) == session.DefaultUser {
			c.W.Error(errDefaultStays)
			return
		}
		names = append(names, string(name))
	}
	deleted := 0
	changeUsers(c, func(all session.UserSet) (session.UserSet, error) {
		changes := session.UserSet{}
		for _, name := range names {
			if all[name] != nil {
				changes[name] = nil
			}
		}
		deleted = len(changes)
		return changes, nil
	}, func(w *resp.Writer) { w.Int(int64(deleted)) })
}

// errNothing aborts an update of the cluster's users if the update would have no effect.
var errNothing = errors.New("nothing to change")

// changeUsers calls change and applies its result to the users of this node or of the cluster. A
// nil user in the result is deleted. change may run without the lock, and may be called again with
// a different set of users.
func changeUsers(c *command.Ctx, change func(all session.UserSet) (session.UserSet, error), reply func(w *resp.Writer)) {
	n, s := c.Node, c.S
	if n.Topology.Load() == nil {
		changes, err := change(n.Users())
		if err == nil {
			err = n.ChangeUsers(s, changes)
		}
		if err != nil {
			c.W.Error(err)
			return
		}
		reply(c.W)
		return
	}
	a, own, table := n.Actions, n.Users(), c.Spec.Table
	if a == nil {
		c.W.Error(errNotJoined)
		return
	}
	s.ChangesUsers = true
	c.Later = func(ctx context.Context) func(*resp.Writer) {
		err := a.ChangeUsers(ctx, func(now facts.Users) ([]string, error) {
			if now.Revision == 0 {
				now.Lines = own.Lines() // the cluster's first users are those of this node
			}
			changed := 0
			lines, err := session.ChangeLines(table, now.Lines, func(all session.UserSet) (session.UserSet, error) {
				changes, err := change(all)
				changed = len(changes)
				return changes, err
			})
			if err == nil && (changed == 0 || now.Revision > 0 && slices.Equal(lines, now.Lines)) {
				err = errNothing
			}
			return lines, err
		})
		return func(w *resp.Writer) {
			if err != nil && !errors.Is(err, errNothing) {
				w.Error(session.ActionError(err))
			} else {
				reply(w)
			}
			n.EndExpelled(s)
		}
	}
}
