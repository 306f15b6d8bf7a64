package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/streamd/streamd/internal/policy"
)

// Users can read and change the policies of a cluster with several shards through any of its nodes.
// The meta group keeps the policies. Every node receives them with the rest of the meta group's
// state, and the leader of each shard writes them to the shard's log. Nodes tell each other which
// revision each shard has.

// enforceWithin bounds the wait until all shards have a change. It is longer than any election
// takes.
const enforceWithin = 5 * time.Second

// DoubtError means that it is unknown whether a change was made.
type DoubtError struct{ cause error }

func (e *DoubtError) Error() string { return e.cause.Error() }
func (e *DoubtError) Unwrap() error { return e.cause }

// SetPolicy adds a policy, or replaces the one with the same name. It returns nil once the policy
// is in force in all shards, and a *DoubtError if it is unknown whether the policy was set.
func (n *Node) SetPolicy(ctx context.Context, p policy.Policy) error { return n.setPolicy(ctx, p, nil) }

// ReplacePolicy is a compare-and-swap: it sets p, or deletes old if p is nil. It fails and changes
// nothing if the name belongs to a third policy by then. old is nil if the name was free.
func (n *Node) ReplacePolicy(ctx context.Context, old, p *policy.Policy) (deleted bool, err error) {
	former := toMeta(cmp.Or(old, p))
	if p == nil {
		return n.deletePolicy(ctx, old.Name, &former)
	}
	return false, n.setPolicy(ctx, *p, &former)
}

func (n *Node) setPolicy(ctx context.Context, p policy.Policy, former *metaPolicy) error {
	if err := (&metaState{Policies: metaPolicies{policy.List{}.With(p)}}).checkPolicies(); err != nil {
		return err
	}
	d, err := n.decided(ctx, petition{Do: doSetPolicy, Policy: toMeta(&p), Former: former})
	switch {
	case err != nil && d.Doubt:
		return &DoubtError{fmt.Errorf("policy %.64q may be set or not, repeat the command: %w", p.Name, err)}
	case err != nil:
		return fmt.Errorf("policy %.64q is not set: %w", p.Name, err)
	}
	if err := n.enforced(ctx, d.Policies); err != nil {
		return fmt.Errorf("policy %.64q is set, but %w", p.Name, err)
	}
	return nil
}

// DeletePolicy deletes the policy with a name, if there is one. It returns the same errors as
// SetPolicy.
func (n *Node) DeletePolicy(ctx context.Context, name string) (found bool, err error) {
	return n.deletePolicy(ctx, name, nil)
}

func (n *Node) deletePolicy(ctx context.Context, name string, former *metaPolicy) (found bool, err error) {
	d, err := n.decided(ctx, petition{Do: doDeletePolicy, Policy: metaPolicy{Name: metaText(name)}, Former: former})
	switch {
	case err != nil && d.Doubt:
		return false, &DoubtError{fmt.Errorf("policy %.64q may be deleted or not, repeat the command: %w", name, err)}
	case err != nil:
		return false, fmt.Errorf("policy %.64q is not deleted: %w", name, err)
	}
	if err := n.enforced(ctx, d.Policies); err != nil {
		return false, fmt.Errorf("there is no policy %.64q any more, but %w", name, err)
	}
	if !d.Found && d.Doubt {
		return false, &DoubtError{
			fmt.Errorf("there is no policy %.64q any more, and whether this command has deleted it is not known", name),
		}
	}
	return d.Found, nil
}

// Policies returns the policies, including every change that was confirmed to anybody before the
// call.
func (n *Node) Policies(ctx context.Context) (policy.List, error) {
	if n.host.committed.Load().Level < policiesLevel {
		return policy.List{}, nil // an older leader does not know this request
	}
	s, err := n.newest(ctx)
	if err == nil && s.awaitsDefinitions() {
		ctx, cancel := context.WithTimeout(ctx, requestWithin)
		defer cancel()
		err = n.untilState(ctx, 0, func(now *metaState) bool { s = now; return !s.awaitsDefinitions() })
	}
	if err != nil {
		return policy.List{}, fmt.Errorf("the policies are not known at the moment: %w", err)
	}
	return s.Policies.List, nil
}

// changePolicies proposes a change of the policies, unless there would be too many. It reports
// whether the policy that o names existed. former is petition.Former.
func (n *Node) changePolicies(ctx context.Context, o *metaOp, former *metaPolicy) (found bool, err error) {
	err = n.host.propose(ctx, func(s *metaState) (*metaOp, error) {
		if s.Revision == 0 {
			return nil, errNotBegun
		}
		var now policy.Policy
		now, found = s.Policies.Get(string(o.Policy.Name))
		if found && former != nil && !former.is(&now) && !o.Policy.is(&now) { // a request may come twice
			return nil, refuse(errors.New("another client has just changed it: repeat the command"))
		}
		next, err := s.apply(o)
		if err == nil && next != s {
			err = next.checkPolicies()
		}
		return o, refuse(err)
	})
	return found, err
}

// enforced waits until the policies of a revision, or later ones, are in force in all shards. Its
// error names the shards where they are not.
func (n *Node) enforced(ctx context.Context, revision uint64) error {
	return n.inAllShards(ctx, func(g *groupState) bool { return g.Policies >= revision })
}

// inAllShards waits until each shard has a change. has reports whether a replica has committed it.
func (n *Node) inAllShards(ctx context.Context, has func(*groupState) bool) error {
	ctx, cancel := context.WithTimeout(ctx, enforceWithin)
	defer cancel()
	for {
		late := n.lateShards(has)
		if len(late) == 0 {
			return nil
		}
		for _, p := range late {
			if leader, _ := n.leaderOf(p.Group); leader != "" && leader != n.identity.NodeID {
				n.exchangeWith(leader, true)
			}
		}
		select {
		case <-time.After(lookAgain):
			continue
		case <-ctx.Done():
		case <-n.ctx.Done():
		}
		var where []string
		for _, p := range late {
			for _, r := range p.Slots {
				where = append(where, fmt.Sprintf("%d-%d", r.From, r.To))
			}
		}
		return fmt.Errorf("the shards with these slots follow later, when they have a leader: "+
			"%s. To wait for them, repeat the command", strings.Join(where, ", "))
	}
}

// lateShards returns the shards that may still lack a change: no node has reported it for them.
// Once a shard has committed a change, all its later leaders have it. So it does not matter which
// node made a report, or when.
func (n *Node) lateShards(has func(*groupState) bool) (late []Placement) {
	for _, p := range n.host.committed.Load().Shards {
		if own := n.groupState(p.Group); !has(&own) && !n.watch.anyReplica(p.Group, has) {
			late = append(late, p)
		}
	}
	return late
}

// anyReplica reports whether has is true for what some other node has reported of a group.
func (w *watch) anyReplica(group uint16, has func(*groupState) bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.peers {
		if g := p.status.of(group); g != nil && has(g) {
			return true
		}
	}
	return false
}

// restoredPolicies returns the policies of a new cluster that is made from a backup. The shards in
// a backup were saved at different moments, so their policies may differ. The newest revision wins.
func (n *Node) restoredPolicies() (newest metaPolicies) {
	for at := range n.identity.Shards {
		if p := n.options.Policies(at); p.Revision > newest.Revision {
			newest.List = p
		}
	}
	if newest.Revision == 0 && n.identity.Shards > 1 && n.options.Splits != nil {
		newest, _ = n.definitions(0) // the backup is from the middle of the first split
	}
	return newest
}
