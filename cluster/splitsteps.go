package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/group"
)

const (
	// splitPollInterval is the pause between two checks of a split that is under way.
	splitPollInterval = 50 * time.Millisecond
	// pauseWithin bounds one wait for the parent's long commands.
	pauseWithin = time.Minute
)

// splitDriver takes this node's steps in splits. Each step follows from the meta group's state and
// from who leads, so any later leader goes on where another has stopped.
type splitDriver struct {
	node    *Node
	kick    chan struct{}
	opening chan struct{}          // semaphore: taken while a group is opened, and for good after Close
	waiting atomic.Pointer[string] // what this node's next step waits for

	child uint16    // group of the child in the last split that was seen
	seen  time.Time // when that split was first seen
	stood time.Time // when this node last stood for election in the child
}

func (d *splitDriver) init(n *Node) {
	d.node, d.kick, d.opening = n, make(chan struct{}, 1), make(chan struct{}, 1)
	d.waitFor("")
}

func (d *splitDriver) waitFor(what string) { d.waiting.Store(&what) }

func (d *splitDriver) run() {
	n := d.node
	for {
		state := n.host.committed.Load()
		if err := n.openChildren(state); err != nil {
			if n.ctx.Err() == nil {
				n.fatal(err)
			}
			return
		}
		var again <-chan time.Time
		waits := ""
		if sp := state.splitting(); sp != nil {
			waits, again = d.step(state, sp), time.After(splitPollInterval)
		}
		d.waitFor(waits)
		select {
		case <-d.kick:
		case <-again:
		case <-n.ctx.Done():
			return
		}
	}
}

// step takes the next step of the split if it is this node's turn, and returns what the split waits
// for.
func (d *splitDriver) step(state *metaState, sp *metaSplit) (waits string) {
	n := d.node
	if d.child != sp.To {
		d.child, d.seen, d.stood = sp.To, time.Now(), time.Time{}
	}
	switch {
	case sp.Phase == facts.SplitSaving:
		return d.end(state, sp)
	case n.group(sp.To).Leads():
		return d.divide(state, sp)
	}
	term := n.group(sp.From).LeadingTerm()
	if term == 0 || !sp.pendingFor(n.splitters[sp.From].Slots()) {
		return ""
	}
	if waits = d.prepare(state, sp); waits != "" {
		return waits
	}
	return d.tryCut(state, sp, term)
}

// tryCut makes one attempt to cut. After a failure it returns what the split waits for.
func (d *splitDriver) tryCut(state *metaState, sp *metaSplit, term uint64) (waits string) {
	if err := d.cut(state, sp, term); err != nil {
		waits = "another attempt: " + err.Error()
		d.waitFor(waits)
		d.node.pause(d.node.options.Timing.Election) // clients are served between attempts
	}
	return waits
}

// prepare does the work that needs no pause of the parent. The parent's leader first wins the
// child's election, so that clients need not change nodes.
func (d *splitDriver) prepare(state *metaState, sp *metaSplit) (waits string) {
	n := d.node
	for _, id := range sp.Voters {
		if n.alive(id) && n.replicaOn(id, sp.To).Last == 0 && time.Since(d.seen) < answerWithin {
			return fmt.Sprintf("node %s to open shard %d", state.nameOf(id), sp.To)
		}
	}
	if r := n.group(sp.To).Raft(); r.State() != raft.Leader {
		t := n.net.Transport(sp.To)
		if t != nil && slices.Contains(sp.Voters, n.identity.NodeID) && time.Since(d.stood) > 2*n.options.Timing.Election &&
			t.StandForElection(func() bool { return r.State() == raft.Follower }) {
			d.stood = time.Now()
		}
		return fmt.Sprintf("an election in shard %d", sp.To)
	}
	if n.group(sp.From).Saving() && time.Since(d.seen) < time.Minute { // its walk would prolong the pause
		return fmt.Sprintf("a snapshot of shard %d", sp.From)
	}
	return ""
}

// cut pauses the parent, and logs the split.
func (d *splitDriver) cut(state *metaState, sp *metaSplit, term uint64) error {
	n := d.node
	ctx, cancel := context.WithTimeout(n.ctx, pauseWithin)
	defer cancel()
	d.waitFor(fmt.Sprintf("long commands in shard %d", sp.From))
	resume, err := n.splitters[sp.From].Pause(ctx, sp.entry())
	if err != nil {
		return err
	}
	defer resume()
	defer n.learned()
	d.waitFor("the keys to change shards")
	began := time.Now()
	if err := n.group(sp.From).Split(term, sp.entry()); err != nil {
		return err
	}
	if d.awaitLead(n.group(sp.To)) {
		n.logger.Info("the shard was split", "group", sp.From, "new", sp.To, "slots", slotSet(sp.Slots).String(),
			"took", time.Since(began).Round(time.Millisecond))
		d.divide(state, sp) // the next step repeats it after a failure
	}
	return nil
}

// awaitLead reports whether this node begins to serve the child within one election timeout.
func (d *splitDriver) awaitLead(child *group.Group) bool {
	late := time.After(2 * d.node.options.Timing.Election)
	for !child.Leads() {
		select {
		case <-d.kick:
		case <-late:
			return false
		case <-d.node.ctx.Done():
			return false
		}
	}
	return true
}

// divide has the meta group record the slots. A child that serves proves that the parent has
// committed the split.
func (d *splitDriver) divide(state *metaState, sp *metaSplit) (waits string) {
	n, r := d.node, petition{Do: doDivide, Child: sp.To}
	child := n.group(sp.To)
	if state.awaitsDefinitions() {
		term := child.LeadingTerm()
		r.Policies, r.Libraries = n.definitions(int(sp.To) - shardGroup)
		if term == 0 || term != child.LeadingTerm() {
			return "" // the state may have been dropped meanwhile
		}
	}
	return d.record(r)
}

// end ends the split once a majority of the child's replicas has a snapshot.
func (d *splitDriver) end(state *metaState, sp *metaSplit) (waits string) {
	n := d.node
	if !n.group(sp.To).Leads() {
		return ""
	}
	var late []string
	for _, id := range sp.Voters {
		if r := n.replicaOn(id, sp.To); r.Last == 0 || r.Unsaved {
			late = append(late, state.nameOf(id))
		}
	}
	if 2*len(late) >= len(sp.Voters) {
		return fmt.Sprintf("a snapshot of shard %d on %s", sp.To, strings.Join(late, ", "))
	}
	return d.record(petition{Do: doEndSplit, Child: sp.To})
}

// record asks the meta group for a step, and waits until this node knows of it.
func (d *splitDriver) record(r petition) (waits string) {
	n := d.node
	ctx, cancel := context.WithTimeout(n.ctx, answerWithin)
	defer cancel()
	waits = "a majority of the cluster's members"
	d.waitFor(waits)
	revision, err := n.request(ctx, r)
	if err != nil || n.untilState(ctx, revision, func(*metaState) bool { return true }) != nil {
		return waits
	}
	return ""
}

// replicaOn returns the state that a node has last reported for its replica of a group.
func (n *Node) replicaOn(id string, group uint16) groupState {
	if id == n.identity.NodeID {
		return n.groupState(group)
	}
	said := n.watch.said(id)
	return *cmp.Or(said.of(group), &groupState{})
}

// describeSplit describes the split that is under way.
func (n *Node) describeSplit(state *metaState) facts.Split {
	sp := state.splitting()
	if sp == nil {
		return facts.Split{}
	}
	acts := sp.To
	leader, _ := n.leaderOf(acts)
	if leader == "" && sp.Phase == facts.SplitPreparing {
		acts = sp.From
		leader, _ = n.leaderOf(acts)
	}
	waits := n.watch.said(leader).SplitWaits
	if leader == n.identity.NodeID {
		waits = *n.splits.waiting.Load()
	}
	if leader == "" {
		waits = fmt.Sprintf("a leader of shard %d", acts)
	}
	waits = cmp.Or(waits, fmt.Sprintf("the leader of shard %d", sp.To))
	return facts.Split{From: sp.From, To: sp.To, Slots: sp.Slots, Phase: sp.Phase, WaitingFor: waits}
}

// finishPause lets the pause of a split end, so that both leaderships can be handed over.
func (n *Node) finishPause() {
	for began := time.Now(); time.Since(began) < answerWithin; {
		sp := n.host.committed.Load().splitting()
		if sp == nil || sp.Phase != facts.SplitPreparing || n.group(sp.To) == nil ||
			n.group(sp.To).Raft().State() != raft.Leader || !n.pause(lookAgain) {
			return
		}
	}
}
