package command

import (
	"context"
	"errors"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
)

// With several shards the cluster keeps the policies, so XPOLICY SET, DEL and LIST wait for its
// answer.

// ask passes a command on to the cluster. do returns a function that writes the reply.
func ask(c *Ctx, do func(ctx context.Context, a session.ClusterActions) (reply func(w *resp.Writer), err error)) {
	n, s, a := c.Node, c.S, c.Node.Actions
	if a == nil { // this node has just started
		c.W.Error(resp.ErrClusterDown)
		return
	}
	c.Later = func(ctx context.Context) func(*resp.Writer) {
		reply, err := do(ctx, a)
		if denied := (deniedError{}); errors.As(err, &denied) {
			return func(w *resp.Writer) {
				n.Denied(s, denied.Denial, session.TopLevel)
				w.Error(resp.Error(denied.Error()))
			}
		}
		if err != nil {
			return func(w *resp.Writer) { w.Error(session.ActionError(err)) }
		}
		return reply
	}
}

// deniedError says that the user lacks permissions for a policy that the cluster has.
type deniedError struct{ *acl.Denial }

func (deniedError) Error() string { return "NOPERM No permissions to access a key" }

// policyChange sets or deletes a policy of the cluster for a user.
type policyChange struct {
	spec        *Spec
	permissions *acl.User // nil: all
	name        string
	to          *policy.Policy // nil: the policy is deleted
}

// do makes the change, and reports whether it has deleted a policy.
func (c policyChange) do(ctx context.Context, a session.ClusterActions) (deleted bool, err error) {
	switch {
	case c.permissions == nil && c.to == nil:
		return a.DeletePolicy(ctx, c.name)
	case c.permissions == nil:
		return false, a.SetPolicy(ctx, *c.to)
	}
	all, err := a.Policies(ctx)
	old, found := all.Get(c.name)
	switch {
	case err != nil, !found && c.to == nil:
		return false, err
	case !found:
		return a.ReplacePolicy(ctx, nil, c.to)
	}
	if d := c.spec.PolicyDeniedTo(c.permissions, &old); d != nil {
		return false, deniedError{d}
	}
	return a.ReplacePolicy(ctx, &old, c.to)
}

func setClusterPolicy(c *Ctx, op *machine.Op) {
	op.Known = c.Node.Topology.Load().MostLogged() // decides the grammar of paths and filters
	p, n := streams.PolicyOf(op), c.Node
	change := policyChange{c.Spec, c.S.Rights, p.Name, &p}
	ask(c, func(ctx context.Context, a session.ClusterActions) (func(*resp.Writer), error) {
		if _, err := change.do(ctx, a); err != nil {
			return nil, err
		}
		var others policy.List // the cluster's policies, as this node last heard of them
		if t := n.Topology.Load(); t != nil {
			others = t.Policies
		}
		for _, l := range others.With(p).Lacking(&p) {
			n.LogLacking(&machine.Op{Logged: machine.Logged{Kind: machine.XPolicySet, Key: []byte(p.Name)}}, l)
		}
		return (*resp.Writer).OK, nil
	})
}

func deleteClusterPolicy(c *Ctx, op *machine.Op) {
	change := policyChange{c.Spec, c.S.Rights, string(op.Key), nil}
	ask(c, func(ctx context.Context, a session.ClusterActions) (func(*resp.Writer), error) {
		found, err := change.do(ctx, a)
		n := int64(0)
		if found {
			n = 1
		}
		return func(w *resp.Writer) { w.Int(n) }, err
	})
}

func listClusterPolicies(c *Ctx, _ *machine.Op) {
	spec, permissions := c.Spec, c.S.Rights
	ask(c, func(ctx context.Context, a session.ClusterActions) (func(*resp.Writer), error) {
		all, err := a.Policies(ctx)
		shown := spec.PoliciesShownTo(permissions, all)
		return func(w *resp.Writer) { streams.ShowPolicies(w, shown) }, err
	})
}
