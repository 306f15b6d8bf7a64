package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/internal/policy"
)

// A split gives some slots of a shard, the parent, to a new shard on the same nodes, the child.
//
//	split.go       the request, and its refusals
//	metasplit.go   the three operations of the meta group
//	splitsteps.go  the steps that the leaders of parent and child take
//	splitchild.go  how each node opens its replica of the child

// SplitOptions let a node add shards while it runs. All fields are required.
type SplitOptions struct {
	// Host adds the shard with the given index, and returns it. Like all hosts, it is a
	// journal.Splitter.
	Host func(at int) journal.Host
	// Opened gives that shard its group, before the group starts.
	Opened func(at int, g journal.Group)
	// Definitions returns the policies and libraries in the state of a shard.
	Definitions func(at int) (policy.List, library.Set)
}

// errSplitting makes a request to the meta group wait for the end of a split.
var errSplitting = errors.New("a split is under way: see CLUSTER STATUS")

// Split makes a shard of the slots r, and returns its group when the split has ended. If they are a
// shard already, it returns that one. With force, a majority of the parent's replicas is enough.
func (n *Node) Split(ctx context.Context, r facts.SlotRange, force bool) (group uint16, err error) {
	if s := n.host.committed.Load(); n.current.Load() && s.Level < splitLevel && !n.mayRise(s) {
		_, err := s.planSplit(r) // an older leader does not know the request
		return 0, fmt.Errorf("cannot split: %w", err)
	}
	asking, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	d, err := n.decided(asking, petition{Do: doSplit, Slots: r, Force: force})
	switch {
	case err != nil && d.Doubt && d.Refused == "":
		return 0, &DoubtError{fmt.Errorf("the split may have begun or not, repeat the command: %w", err)}
	case err != nil:
		return 0, fmt.Errorf("cannot split: %w", err)
	}
	err = n.untilState(ctx, d.Revision, func(s *metaState) bool {
		sp := s.splitting()
		return sp == nil || sp.To != d.Group
	})
	if err != nil {
		return 0, fmt.Errorf("the split has begun and goes on, see CLUSTER STATUS: %w", err)
	}
	n.publish()
	return d.Group, nil
}

// awaitSplit returns when no split is under way.
func (n *Node) awaitSplit(ctx context.Context) error {
	if err := n.untilState(ctx, 0, func(s *metaState) bool { return s.splitting() == nil }); err != nil {
		return fmt.Errorf("%w (gave up: %w)", errSplitting, err)
	}
	return nil
}

// waitsForSplit reports whether the leader of the meta group defers the request until the current
// split has ended.
func (r *petition) waitsForSplit(s *metaState) bool {
	switch r.Do {
	case doDrain, doRemove, doRebalance:
		return s.splitting() != nil
	case doSetPolicy, doDeletePolicy, doLibraries:
		return s.awaitsDefinitions()
	}
	return false
}

// proposeSplit answers doSplit.
func (n *Node) proposeSplit(ctx context.Context, r facts.SlotRange, force bool) (group uint16, err error) {
	if !n.host.leads.Load() {
		return 0, errNoMetaLeader
	}
	checked := n.host.committed.Load()
	if checked.Revision == 0 || checked.Level < splitLevel && n.mayRise(checked) {
		return 0, errNotBegun
	}
	if group = checked.groupWithSlots(r); group == 0 {
		sp, err := checked.planSplit(r)
		if err != nil {
			return 0, refuse(err)
		}
		if err := n.maySplit(ctx, checked, sp.From, force); err != nil {
			return 0, err
		}
		group = sp.To
	}
	return group, n.host.propose(ctx, func(s *metaState) (*metaOp, error) {
		if s.Revision != checked.Revision {
			return nil, errors.New("the cluster has changed meanwhile")
		}
		return &metaOp{Kind: metaBeginSplit, Slots: r}, nil
	})
}

// splitQuestion is the request of callSplit.
type splitQuestion struct {
	Group uint16 `json:"group"`
	Force bool   `json:"force,omitempty"`
}

// splitAnswer is a replica's answer.
type splitAnswer struct {
	Refused string `json:"refused,omitempty"`
	Leads   bool   `json:"leads,omitempty"`
	Applied uint64 `json:"applied"`
}

// maySplit asks the replicas of a shard whether it may be split, because a split cannot be aborted
// once it has begun.
func (n *Node) maySplit(ctx context.Context, s *metaState, parent uint16, force bool) error {
	_, state := n.leaderOf(parent)
	replicas := s.shard(parent).Replicas
	switch {
	case len(state.Servers) == 0:
		return noLeaderError(parent)
	case len(state.Servers) != len(replicas), !sameSet(votersOf(state.Servers), replicas),
		slices.ContainsFunc(n.due(s), func(p Placement) bool { return p.Group == parent }):
		return refuse(errUnderWay)
	}
	var late []string
	led := false
	fit := n.assess(parent, state.Servers)
	for _, id := range replicas {
		answer := n.askSplit(ctx, id, splitQuestion{parent, force})
		if answer.Refused != "" {
			return refuse(errors.New(answer.Refused))
		}
		led = led || answer.Leads
		if answer.Applied == 0 || answer.Applied < state.Applied && !fit[id].Grade.Counts() {
			late = append(late, s.nameOf(id))
		}
	}
	switch {
	case len(late) > 0 && (!force || 2*len(late) >= len(replicas)):
		return refuse(fmt.Errorf("node %s is down or behind", late[0]))
	case !led:
		return noLeaderError(parent)
	}
	return nil
}

// nameOf returns the name by which users know a node.
func (s *metaState) nameOf(id string) string {
	if m := s.find(id); m != nil {
		return cmp.Or(m.Name, m.Peer, id)
	}
	return id
}

// askSplit sends callSplit to a node. It returns the zero value if the node does not answer.
func (n *Node) askSplit(ctx context.Context, id string, q splitQuestion) (answer splitAnswer) {
	if id == n.identity.NodeID {
		return n.answerSplit(q)
	}
	if n.alive(id) {
		ctx, cancel := context.WithTimeout(ctx, answerWithin)
		defer cancel()
		answer, _ = ask[splitAnswer](ctx, n, id, callSplit, q)
	}
	return answer
}

// takeSplit answers callSplit.
func (n *Node) takeSplit(_ context.Context, _ string, payload []byte) ([]byte, error) {
	var q splitQuestion
	if err := json.Unmarshal(payload, &q); err != nil {
		return nil, err
	}
	return json.Marshal(n.answerSplit(q))
}

func (n *Node) answerSplit(q splitQuestion) splitAnswer {
	g, name := n.group(q.Group), n.host.committed.Load().nameOf(n.identity.NodeID)
	if g == nil {
		return splitAnswer{}
	}
	host := n.splitters[q.Group]
	if host == nil || n.options.Splits == nil {
		return splitAnswer{Refused: fmt.Sprintf("node %s cannot add shards", name)}
	}
	term := g.LeadingTerm()
	err := host.MaySplit(q.Force)
	if err == nil && n.ids() == shardGroup+1 {
		err = n.definitionsFit()
	}
	switch {
	case errors.Is(err, journal.ErrNoSpace), err == nil && (n.noRoom() || n.diskReady() != nil):
		return splitAnswer{Refused: fmt.Sprintf("node %s has no room for a snapshot", name)}
	case err != nil:
		return splitAnswer{Refused: err.Error()}
	}
	return splitAnswer{Leads: term != 0 && term == g.LeadingTerm(), Applied: g.Applied()}
}

// definitionsFit returns an error if the meta group cannot take over the policies and libraries of
// the only shard.
func (n *Node) definitionsFit() error {
	policies, libraries := n.definitions(0)
	if libraries.SizeBytes() > maxLibraryBytes {
		return fmt.Errorf("the libraries of functions have more than %d bytes: delete one", maxLibraryBytes)
	}
	return (&metaState{Policies: policies}).checkPolicies()
}

// definitions returns a shard's own policies and libraries, as the meta group takes them over.
func (n *Node) definitions(at int) (metaPolicies, library.Set) {
	policies, libraries := n.options.Splits.Definitions(at)
	if !policies.IsZero() {
		policies.Revision++
	}
	if !libraries.IsZero() {
		libraries.Revision++
	}
	return metaPolicies{policies}, libraries
}
