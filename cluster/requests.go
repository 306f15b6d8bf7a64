package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/library"
)

// petition is what any node may ask of the leader of the meta group.
type petition struct {
	Do   doing  `json:"do"`
	Node Member `json:"node"` // only its id, for all but the first two and doUpdate
	// Level is the feature level that the node's program knows; only the first two tell it.
	Level int `json:"level,omitempty"`
	// Life is that of the node's process, for doArrive.
	Life uint64 `json:"life,omitempty"`
	// Policy is for doSetPolicy, and its name for doDeletePolicy.
	Policy metaPolicy `json:"policy,omitzero"`
	// Former is the only policy that these two may replace or delete; nil: any. Programs before
	// feature level 4 ignore it.
	Former *metaPolicy `json:"former,omitempty"`
	// Users are for doSetUsers: the new ones, with the revision of those that they were made from.
	Users metaUsers `json:"users,omitzero"`
	// Change is for doLibraries.
	Change *library.Change `json:"change,omitempty"`
	// Slots and Force are for doSplit. The other fields are those of metaDivide and metaEndSplit.
	Slots     facts.SlotRange `json:"slots,omitzero"`
	Force     bool            `json:"force,omitempty"`
	Child     uint16          `json:"child,omitempty"`
	Policies  metaPolicies    `json:"policies,omitzero"`
	Libraries library.Set     `json:"libraries,omitzero"`
}

type doing string

const (
	doJoin      doing = "join"
	doArrive    doing = "arrive" // the node has started: its addresses are these, and it drains no more
	doDrain     doing = "drain"
	doRemove    doing = "remove"
	doRebalance doing = "rebalance"

	// These need policiesLevel.
	doSetPolicy    doing = "setpolicy"
	doDeletePolicy doing = "deletepolicy"
	doSetUsers     doing = "setusers"
	doLook         doing = "look"   // nothing: the answer has the newest revision
	doUpdate       doing = "update" // the node's addresses are these

	doLibraries doing = "libraries" // needs library.Level

	// These need splitLevel.
	doSplit    doing = "split"
	doDivide   doing = "divide"
	doEndSplit doing = "endsplit"
)

// decision is the answer.
type decision struct {
	Refused  string `json:"refused,omitempty"`
	Again    string `json:"again,omitempty"`    // why another node is to be asked, or this one later
	Revision uint64 `json:"revision,omitempty"` // of a state in which it is done
	Doubt    bool   `json:"doubt,omitempty"`    // beside Again: it may be done
	Policies uint64 `json:"policies,omitempty"` // the revision of the policies in that state
	Found    bool   `json:"found,omitempty"`    // there was the policy that was to be deleted
	Stale    bool   `json:"stale,omitempty"`    // others have changed the users since, and nothing was done

	Libraries uint64 `json:"libraries,omitempty"` // the revision of the libraries in that state
	Group     uint16 `json:"group,omitempty"`     // of the shard that doSplit asked for
}

const (
	// requestWithin bounds a request whose context has no end.
	requestWithin = 10 * time.Second
	// requestAgain is the pause before another attempt.
	requestAgain = 100 * time.Millisecond
)

// newest returns the state of the meta group with all that anybody was told of before the call. Programs of feature level 1 do not know the question.
func (n *Node) newest(ctx context.Context) (*metaState, error) {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	revision, err := n.request(ctx, petition{Do: doLook})
	if err == nil {
		err = n.untilState(ctx, revision, func(*metaState) bool { return true })
	}
	return n.host.committed.Load(), err
}

// errNotBegun means that the first node has not made the cluster yet.
var errNotBegun = errors.New("the cluster has not begun yet")

// refusedError is the final answer of the meta group's leader to a request that it will not do.
type refusedError struct{ reason error }

func (e refusedError) Error() string { return "refused: " + e.reason.Error() }
func (e refusedError) Unwrap() error { return e.reason }

// request has the leader of the meta group do something, and tries again while there is none. This node may not have heard yet of the
// revision in which it is done.
func (n *Node) request(ctx context.Context, r petition) (revision uint64, err error) {
	d, err := n.decided(ctx, r)
	return d.Revision, err
}

// decided is request for those who want to know more than the revision. Doubt tells that an attempt may have done it whose outcome was not heard, also
// beside an error.
func (n *Node) decided(ctx context.Context, r petition) (d decision, err error) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, requestWithin)
		defer cancel()
	}
	for doubt := false; ; {
		d, err = n.requestOnce(ctx, r)
		doubt = doubt || d.Doubt
		d.Doubt = doubt
		if err == nil && d.Refused != "" {
			return d, errors.New(d.Refused)
		}
		if err == nil && d.Again == "" {
			return d, nil
		}
		if err == nil {
			err = errors.New(d.Again)
		}
		select {
		case <-ctx.Done():
			return d, fmt.Errorf("%w (gave up: %w)", err, ctx.Err())
		case <-n.ctx.Done():
			return d, fmt.Errorf("%w (this node is closing)", err)
		case <-time.After(requestAgain):
		}
	}
}

func (n *Node) requestOnce(ctx context.Context, r petition) (decision, error) {
	leader, _ := n.leaderOf(metaGroup)
	switch leader {
	case "":
		return decision{}, errors.New("the cluster has no leader for its members at the moment")
	case n.identity.NodeID:
		return n.decide(ctx, r), nil
	}
	d, err := ask[decision](ctx, n, leader, callMeta, r)
	d.Doubt = d.Doubt || err != nil
	return d, err
}

// takeRequest answers callMeta.
func (n *Node) takeRequest(ctx context.Context, _ string, payload []byte) ([]byte, error) {
	var r petition
	if err := json.Unmarshal(payload, &r); err != nil {
		return nil, err
	}
	return json.Marshal(n.decide(ctx, r))
}

// decide does what was asked, if this node leads the meta group.
func (n *Node) decide(ctx context.Context, r petition) decision {
	var found, stale bool
	var group uint16
	var err error
	if r.waitsForSplit(n.host.committed.Load()) {
		return decision{Again: errSplitting.Error()}
	}
	switch r.Do {
	case doSplit:
		group, err = n.proposeSplit(ctx, r.Slots, r.Force)
	case doSetPolicy:
		found, err = n.changePolicies(ctx, &metaOp{Kind: metaSetPolicy, Policy: r.Policy}, r.Former)
	case doDeletePolicy:
		found, err = n.changePolicies(ctx, &metaOp{Kind: metaDeletePolicy, Policy: r.Policy}, r.Former)
	case doLibraries:
		err = n.proposeLibraries(ctx, r.Change)
	case doSetUsers:
		stale, err = n.changeUsers(ctx, r.Users)
	default:
		err = n.do(ctx, r)
	}
	switch refusal, refused := errors.AsType[refusedError](err); {
	case err == nil:
		s := n.host.committed.Load()
		return decision{Revision: s.Revision, Policies: s.Policies.Revision, Libraries: s.Libraries.Revision, Found: found, Stale: stale, Group: group}
	case refused:
		return decision{Refused: refusal.reason.Error()}
	}
	return decision{Again: err.Error(), Doubt: errors.Is(err, journal.ErrInDoubt)}
}

func refuse(err error) error {
	if err == nil {
		return nil
	}
	return refusedError{err}
}

func (n *Node) do(ctx context.Context, r petition) error {
	switch r.Do {
	case doJoin:
		return n.change(ctx, metaJoin, r.Node, r.understands)
	case doArrive:
		if err := n.change(ctx, metaUpdate, r.Node, r.understands); err != nil {
			return err
		}
		m := n.host.committed.Load().find(r.Node.ID)
		if m == nil || m.State != StateDraining || n.watch.drainedIn(m.ID, r.Life) {
			return nil
		}
		if err := n.change(ctx, metaMark, Member{ID: m.ID, State: StateMember}); err != nil {
			return err
		}
		return n.place(ctx, func(s *metaState) []Placement { return n.plan(s).refill(m.ID) })
	case doUpdate:
		return n.change(ctx, metaUpdate, r.Node)
	case doDrain:
		n.drains(r.Node.ID)
		if err := n.change(ctx, metaMark, Member{ID: r.Node.ID, State: StateDraining}); err != nil {
			return err
		}
		return n.place(ctx, n.due) // whoever asked waits for what was decided
	case doRemove:
		return n.change(ctx, metaMark, Member{ID: r.Node.ID, State: StateLeaving})
	case doRebalance:
		return n.place(ctx, func(s *metaState) []Placement { return n.plan(s).rebalance() })
	case doDivide, doEndSplit:
		o := &metaOp{Kind: metaKind(r.Do), Child: r.Child, Policies: r.Policies, Libraries: r.Libraries}
		return n.host.propose(ctx, func(*metaState) (*metaOp, error) { return o, nil })
	case doLook:
		return n.host.propose(ctx, func(*metaState) (*metaOp, error) { return nil, nil })
	}
	return refuse(fmt.Errorf("no such request as %.16q: this node is of another version", r.Do))
}

// understands refuses a node whose program is too old for the cluster.
func (r *petition) understands(s *metaState) error { return refuse(s.understood(r.Node.ID, r.Level)) }

// change proposes an operation on one node, unless a rule is against it.
func (n *Node) change(ctx context.Context, kind metaKind, m Member, rules ...func(*metaState) error) error {
	return n.host.propose(ctx, func(s *metaState) (*metaOp, error) {
		if s.Revision == 0 {
			return nil, errNotBegun
		}
		for _, rule := range rules {
			if err := rule(s); err != nil {
				return nil, err
			}
		}
		if kind == metaMark && m.State == StateLeaving && s.removed(m.ID) {
			return nil, nil // as was asked before
		}
		if kind == metaMark && m.State != StateMember {
			if err := n.mayLeave(s, m); err != nil {
				return nil, refuse(err)
			}
		}
		if kind == metaJoin {
			if err := n.mayJoin(s, m.ID); err != nil {
				return nil, err
			}
		}
		if n.options.TLS != nil && (kind == metaJoin || kind == metaUpdate) {
			if err := mayBeCalled(s, m); err != nil {
				return nil, refuse(err)
			}
		}
		o := &metaOp{Kind: kind, Node: m.readableAt(s.Level)}
		_, err := s.apply(o)
		return o, refuse(err)
	})
}

// mayLeave refuses to have a node removed without which too few voters would be alive, or drained when nobody is left.
func (n *Node) mayLeave(s *metaState, m Member) error {
	if at := s.find(m.ID); at == nil || at.State == m.State || at.State == StateRemoved {
		return nil // apply knows
	}
	if others := s.taking(); len(others) == 0 || len(others) == 1 && others[0] == m.ID {
		return fmt.Errorf("node %s is the last that could have anything: have another join first", m.ID)
	}
	if err := n.View().reliesOn(m); err != nil || m.State != StateLeaving {
		return err
	}
	for id := range n.ids() {
		leader, _ := n.leaderOf(uint16(id))
		if leader == "" {
			return fmt.Errorf("%w: try again when it has", noLeaderError(uint16(id)))
		}
		voters := votersOf(n.serversOf(uint16(id)))
		if !slices.Contains(voters, m.ID) || len(voters) == 1 || enoughWithout(voters, m.ID, n.alive) {
			continue
		}
		var dead []string
		for _, v := range voters {
			if v != m.ID && !n.alive(v) {
				dead = append(dead, v)
			}
		}
		return fmt.Errorf("without node %s too few of the voters of %s would be alive: start %s again, or remove that first",
			m.ID, groupName(uint16(id)), strings.Join(dead, ", "))
	}
	return nil
}

// reliesOn returns an error if a shard needs a node that should drain or leave, because its other
// live voters are unfit. No shard needs a node that is unfit itself.
func (v *View) reliesOn(m Member) error {
	for _, sh := range v.Shards {
		fit := map[string]facts.Fitness{}
		for _, r := range sh.Replicas {
			fit[r.Node] = r.Fitness
		}
		// A cluster may move to a distant place, and an empty replica soon has a state or lags.
		sound := func(id string) bool { return fit[id].Grade <= facts.Distant || fit[id].Grade == facts.Empty }
		voters := votersOf(sh.servers())
		others := without(voters, m.ID)
		unfit := slices.IndexFunc(others, func(id string) bool { return !sound(id) && fit[id].Grade != facts.Silent })
		if unfit < 0 || len(others) == len(voters) || !sound(m.ID) {
			continue
		}
		noHeir := sh.Leader == m.ID && !slices.ContainsFunc(others, sound)
		shrinks := m.State == StateLeaving && len(v.Nodes) <= len(voters)
		if noHeir || shrinks && !enoughWithout(voters, m.ID, sound) {
			id := others[unfit]
			return fmt.Errorf("shard %d needs node %s, because node %s %v", sh.Group, m.ID, id, fit[id])
		}
	}
	return nil
}

// mayJoin refuses a member that votes in a group and has nothing of it any more. Nobody knows while the group has no leader.
func (n *Node) mayJoin(s *metaState, id string) error {
	if s.find(id) == nil {
		return nil // only members vote
	}
	for group := range n.ids() {
		servers := n.serversOf(uint16(group))
		if len(servers) == 0 {
			return fmt.Errorf("node %s may have a vote in %s, which has no leader at the moment to ask", id, groupName(uint16(group)))
		}
		if slices.Contains(votersOf(servers), id) {
			return refuse(fmt.Errorf("node %s has a vote in %s, and its data directory has not. If that is the wrong one, or its disk is not "+
				"mounted, start it with the right one; if what it held is lost, remove the node, and have it join with a new directory", id, groupName(uint16(group))))
		}
	}
	return nil
}

// arrive tells the cluster that this node has started, until it has heard.
func (n *Node) arrive() {
	for n.ctx.Err() == nil {
		_, err := n.request(n.ctx, petition{Do: doArrive, Node: n.record(), Level: n.options.Level, Life: n.broadcasts.life})
		if err == nil {
			return
		}
		n.logger.Info("the cluster has not heard that this node has started", "error", err)
		n.lookAround()
		select {
		case <-n.ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// lookAround asks at the addresses that this node was started with who is there: all the others may have moved.
func (n *Node) lookAround() {
	for _, at := range n.seeds() {
		ctx, cancel := context.WithTimeout(n.ctx, answerWithin)
		answer, err := ask[greeting](ctx, n, at, callHello, struct{}{})
		cancel()
		if _, known := n.book.find(answer.Node); err == nil && known && answer.Cluster == n.identity.ClusterID {
			n.book.hear(answer.Node, at)
		}
	}
}
