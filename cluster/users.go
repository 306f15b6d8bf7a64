package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/streamd/streamd/cluster/facts"
)

// Users returns the users of the cluster, including every change that was confirmed to anybody
// before the call.
func (n *Node) Users(ctx context.Context) (facts.Users, error) {
	if n.host.committed.Load().Level < UsersLevel {
		return facts.Users{}, nil // an older leader does not know this request
	}
	s, err := n.newest(ctx)
	if err != nil {
		return facts.Users{}, fmt.Errorf("the users are not known at the moment: %w", err)
	}
	return s.Users.Users, nil
}

// ChangeUsers replaces the users of the cluster by the result of change, and returns when this
// node's View has them. If somebody else has changed them meanwhile, it calls change again. If
// change returns an error, ChangeUsers returns it unwrapped. A *DoubtError means that it is unknown
// whether the users were changed.
func (n *Node) ChangeUsers(ctx context.Context, change func(facts.Users) (lines []string, err error)) error {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	for {
		from, err := n.Users(ctx)
		if err != nil {
			return fmt.Errorf("nothing is changed: %w", err)
		}
		lines, err := change(from)
		if err != nil {
			return err
		}
		to := facts.Users{Revision: from.Revision, Lines: lines}
		if err := checkUsers(&to); err != nil {
			return err
		}
		if from.Revision == 0 {
			if err := n.mayShareUsers(ctx); err != nil {
				return err
			}
		}
		done, err := n.replaceUsers(ctx, to)
		n.publish()
		if done || err != nil {
			return err
		}
	}
}

// replaceUsers replaces the users. It returns false if they have changed since the revision that
// the new ones were made from.
func (n *Node) replaceUsers(ctx context.Context, to facts.Users) (done bool, err error) {
	d, err := n.decided(ctx, petition{Do: doSetUsers, Users: metaUsers{to}})
	switch {
	case err != nil && d.Doubt:
		return false, &DoubtError{fmt.Errorf("the users may be changed or not, look at them: %w", err)}
	case err != nil:
		return false, fmt.Errorf("the users are not changed: %w", err)
	}
	if err := n.untilState(ctx, d.Revision, func(*metaState) bool { return true }); err != nil {
		if d.Stale {
			return false, fmt.Errorf("the users are not changed: others have changed them at the same time: %w", err)
		}
		return false, fmt.Errorf("the users are changed, but this node does not have them yet: %w", err)
	}
	if !d.Stale || !d.Doubt {
		return !d.Stale, nil
	}
	// An earlier attempt, whose answer was lost, may have made the change. This attempt then found
	// the users changed.
	switch now := n.host.committed.Load().Users; {
	case now.Revision > to.Revision+1:
		return false, &DoubtError{errors.New("the users may be changed or not, and others have changed them since: look at them")}
	default:
		return slices.Equal(now.Lines, to.Lines), nil
	}
}

// changeUsers proposes to replace the users. stale reports that they have changed since the
// revision that the new ones were made from.
func (n *Node) changeUsers(ctx context.Context, to metaUsers) (stale bool, err error) {
	err = n.host.propose(ctx, func(s *metaState) (*metaOp, error) {
		if s.Revision == 0 {
			return nil, errNotBegun
		}
		stale = s.Users.Revision != to.Revision
		if stale {
			return nil, nil
		}
		o := &metaOp{Kind: metaSetUsers, Users: to}
		_, err := s.apply(o)
		if err == nil {
			err = checkUsers(&to.Users)
		}
		return o, refuse(err)
	})
	return stale, err
}

// Secret returns the key with which the nodes of this cluster identify themselves to each other on
// client ports; nil while there is none. It must not be shown to anybody, nor logged.
func (n *Node) Secret() []byte { return n.host.committed.Load().Secret }

// makeSecret generates the secret and proposes it. The leader of the meta group calls makeSecret
// once the cluster has reached UsersLevel.
func (n *Node) makeSecret(ctx context.Context) error {
	key := make(secret, secretBytes)
	rand.Read(key) // never fails: crypto/rand ends the process instead
	return n.host.propose(ctx, func(*metaState) (*metaOp, error) { return &metaOp{Kind: metaSetSecret, Secret: key}, nil })
}
