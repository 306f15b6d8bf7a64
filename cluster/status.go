package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/internal/aligned"
	"github.com/streamd/streamd/internal/journal"
)

const (
	// exchangeEvery is how often nodes tell each other how they are; when something changes they do at once.
	exchangeEvery = 250 * time.Millisecond
	// askAnyhow is how old the last answer of a node may be that asks by itself.
	askAnyhow = time.Second
	// exchangeWithin bounds one exchange.
	exchangeWithin = time.Second
	// tidyBytes is how much the log may grow before the meta group writes a snapshot: its entries, however few, keep all that was
	// written after them. tidyEntries bounds their number.
	tidyBytes   = 16 << 20
	tidyEntries = 1024
)

// learned is called when anything changed that others may want to hear or that the view shows. It does not wait.
func (n *Node) learned() {
	kick(n.exchange)
	kick(n.splits.kick)
	for _, s := range n.reconcilers {
		if s != nil {
			kick(s.kick)
		}
	}
}

// heardHost is a shard of whose leadership the others hear at once.
type heardHost struct {
	journal.Host
	changed func()
}

// Lead implements journal.Host.
func (h heardHost) Lead(on bool) {
	h.Host.Lead(on)
	h.changed()
}

// exchangeAll tells the other members how this node is, and asks how they are.
func (n *Node) exchangeAll() {
	tick := time.NewTimer(aligned.Next(exchangeEvery))
	defer tick.Stop()
	var known *metaState
	var freshened time.Time
	for {
		urgent := false
		select {
		case <-n.exchange:
			urgent = true
		case <-tick.C:
			tick.Reset(aligned.Next(exchangeEvery))
		case <-n.ctx.Done():
			return
		}
		n.watch.noteListening()
		state := n.host.committed.Load()
		if state != known {
			known = state
			n.book.learn(state.Nodes)
			n.watch.drop(state)
			n.net.Review()
			if state.removed(n.identity.NodeID) {
				n.fatal(&RemovedError{n.identity.NodeID})
				return
			}
		}
		for _, id := range n.others(state) {
			n.exchangeWith(id, urgent)
		}
		n.compareClocks()
		n.publish()
		n.raiseLevel(state)
		if !urgent {
			n.measure()
			if time.Since(freshened) >= n.options.FreshEvery()-exchangeEvery/2 {
				freshened = time.Now()
				n.freshen()
			}
			n.tidy()
			n.tendBundles()
			n.leaders.observe()
			n.leaders.balance(state)
			n.correctRecord(state)
			n.acquaint()
			for _, s := range n.reconcilers {
				if s != nil && !s.idle() {
					kick(s.kick)
				}
			}
		}
	}
}

// tidy has the meta group write a snapshot when it is time. That can wait for others, so it has a goroutine of its own.
func (n *Node) tidy() {
	g, size := n.groups[metaGroup].Load(), n.logs.Size()
	s := g.Status()
	if s.Applied <= s.SnapshotIndex || size-n.tidied < tidyBytes && s.Applied <= s.SnapshotIndex+tidyEntries || !n.tidying.CompareAndSwap(false, true) {
		return
	}
	n.tidied = size
	n.running.Go(func() {
		defer n.tidying.Store(false)
		if err := g.Snapshot(); err != nil {
			n.logger.Info("no snapshot of the meta group yet", "error", err)
		}
	})
}

// others are the nodes that this one talks to: the other members, and before it knows any, those that admitted it.
func (n *Node) others(state *metaState) []string {
	var ids []string
	for i := range state.Nodes {
		if m := &state.Nodes[i]; m.State != StateRemoved && m.ID != n.identity.NodeID {
			ids = append(ids, m.ID)
		}
	}
	if state.Revision == 0 {
		ids = slices.DeleteFunc(n.book.everybody(), func(id string) bool { return id == n.identity.NodeID })
	}
	return ids
}

// statusFor is the status that this node tells a peer.
func (n *Node) statusFor(id string) nodeStatus {
	s := n.status()
	s.NoRoom = s.NoRoom || n.options.Level >= fitnessLevel && n.View().wardsOff(id)
	return s
}

// status is what this node tells of itself.
func (n *Node) status() nodeStatus {
	s := nodeStatus{Node: n.identity.NodeID, Peer: n.options.Advertise, Life: n.broadcasts.life, Others: n.watch.others(), Level: n.options.Level}
	s.SentinelPort, s.SplitWaits = n.options.SentinelPort, *n.splits.waiting.Load()
	if b := n.options.Bundles; b != nil {
		s.NoRoom, s.Damaged = b.Full(), b.Store.Stats().Damaged > 0
	}
	s.Crowded = n.crowded()
	s.Vitals = n.monitor.vitals()
	s.Full = s.Vitals.DiskWait >= stalledAfter || n.diskReady() != nil
	s.LeaderZone = n.options.LeaderZone()
	s.Users = n.ownUsers()
	s.Room = *n.capacity.Load()
	for id := range n.ids() {
		s.Groups = append(s.Groups, n.groupState(uint16(id)))
	}
	return s
}

// SetReport sets what this node tells the others for their health checks.
func (n *Node) SetReport(r facts.Report) { n.report.Store(&r) }

// exchangeWith asks one node, unless a question to it is under way: then, if there is news, it is asked again after that.
func (n *Node) exchangeWith(id string, urgent bool) {
	w := &n.watch
	w.mu.Lock()
	p, now := w.peer(id), time.Now()
	if !p.askedAt.IsZero() {
		p.again = p.again || urgent
		w.mu.Unlock()
		return
	}
	recently := exchangeEvery * 3 / 4
	if id < n.identity.NodeID {
		recently = exchangeEvery * 3 / 2 // both tick at the same moment, so the lower id asks
	}
	if !urgent && now.Sub(p.heardAt) < recently && now.Sub(p.answeredAt) < askAnyhow {
		w.mu.Unlock()
		return // it has just asked, and told
	}
	p.askedAt = now
	w.mu.Unlock()
	n.running.Go(func() {
		for again := true; again && n.ctx.Err() == nil; {
			n.exchangeOnce(id)
			w.mu.Lock()
			again = p.again // only this node: asking all again would go on for ever
			p.again, p.askedAt = false, time.Now()
			if !again {
				p.askedAt = time.Time{}
			}
			w.mu.Unlock()
		}
	})
}

func (n *Node) exchangeOnce(id string) {
	ctx, cancel := context.WithTimeout(n.ctx, exchangeWithin)
	defer cancel()
	mine := n.statusFor(id)
	began := time.Now()
	theirs, err := ask[nodeStatus](ctx, n, id, callStatus, mine)
	if err != nil || theirs.Node != id {
		return // that it is silent shows
	}
	n.watch.took(id, time.Since(began))
	if theirs.Removed {
		n.fatal(&RemovedError{n.identity.NodeID})
		return
	}
	if theirs.Twin {
		n.fatal(fmt.Errorf("another process runs as node %s: the data directory was copied, and both have confirmed what the other lacks: "+
			"remove the node, and have it join with an empty directory", n.identity.NodeID))
		return
	}
	if time.Since(began) <= exchangeWithin { // else this process was paused, and the reading is old
		n.options.Clock.Hear(id, theirs.Clock)
	}
	if !n.options.Clock.Checked() {
		n.compareClocks() // a new leader may be waiting
	}
	if n.watch.hear(theirs, true) {
		n.learnedOf()
	}
}

// takeStatus answers callStatus. A node that was removed is told so; the call is open because it is a stranger by then.
func (n *Node) takeStatus(ctx context.Context, from string, payload []byte) ([]byte, error) {
	var theirs nodeStatus
	if err := json.Unmarshal(payload, &theirs); err != nil {
		return nil, err
	}
	if theirs.Node != from {
		return nil, errors.New("a node tells its own status")
	}
	state := n.host.committed.Load()
	if state.removed(from) {
		return json.Marshal(nodeStatus{Node: n.identity.NodeID, Removed: true})
	}
	if err := peer.CallerIsMember(ctx); err != nil {
		return nil, err
	}
	mine := n.statusFor(from)
	mine.Clock, mine.Report = n.options.Clock.Reading(), n.report.Load()
	if _, known := n.book.find(from); known || state.find(from) != nil {
		n.book.hear(from, theirs.Peer)
		if n.watch.hear(theirs, false) {
			n.learnedOf()
		}
		mine.Twin = n.watch.twins(from)
	}
	return json.Marshal(mine)
}

// learnedOf is called when there is news of another node, which hears from that one itself.
func (n *Node) learnedOf() {
	kick(n.splits.kick)
	n.publish()
	for _, s := range n.reconcilers {
		kick(s.kick)
	}
}

// freshen finds out whether this node's replicas of shards have all that was committed a moment ago: each leader is asked once.
func (n *Node) freshen() {
	follows := map[string][]uint16{}
	for id := shardGroup; id < n.ids(); id++ {
		group := uint16(id)
		leader, _ := n.leaderOf(group)
		if g := n.group(group); g != nil && g.Applied() > 0 && leader != "" && leader != n.identity.NodeID {
			follows[leader] = append(follows[leader], group)
		}
	}
	for leader, groups := range follows {
		n.running.Go(func() { n.freshenFrom(leader, groups) })
	}
}

func (n *Node) freshenFrom(leader string, groups []uint16) {
	at := time.Now()
	ctx, cancel := context.WithTimeout(n.ctx, exchangeWithin)
	defer cancel()
	answers, err := ask[[]freshness](ctx, n, leader, callFresh, groups)
	for again := time.NewTimer(lookAgain); err == nil; again.Reset(lookAgain) {
		answers = slices.DeleteFunc(answers, func(answer freshness) bool {
			g := n.group(answer.Group)
			reached := g != nil && g.Applied() >= answer.Applied
			if reached {
				n.options.Fresh(int(answer.Group)-shardGroup, n.options.Clock.At(at))
			}
			return reached || g == nil
		})
		if len(answers) == 0 {
			return
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			return
		}
	}
}

// freshness is what was told to anybody of a group before the question came.
type freshness struct {
	Group   uint16 `json:"group"`
	Applied uint64 `json:"applied"`
}

// takeFresh answers callFresh, of those of the groups that this node leads.
func (n *Node) takeFresh(ctx context.Context, _ string, payload []byte) ([]byte, error) {
	var groups []uint16
	if err := json.Unmarshal(payload, &groups); err != nil {
		return nil, err
	}
	if len(groups) > len(n.groups) {
		return nil, fmt.Errorf("asked about %d groups, there are %d", len(groups), n.ids())
	}
	answers := make([]*freshness, len(groups))
	var all sync.WaitGroup
	for i, group := range groups {
		all.Go(func() {
			if answer, err := n.tellFresh(ctx, group); err == nil {
				answers[i] = &answer
			}
		})
	}
	all.Wait()
	return json.Marshal(slices.DeleteFunc(answers, func(a *freshness) bool { return a == nil }))
}

func (n *Node) tellFresh(ctx context.Context, group uint16) (freshness, error) {
	g := n.group(group)
	if g == nil || !g.Leads() {
		return freshness{}, errors.New("this node does not lead the group")
	}
	if err := g.StillLeads(ctx); err != nil {
		return freshness{}, err
	}
	answer := freshness{group, g.Applied()}
	if !g.Leads() {
		return freshness{}, errors.New("this node does not lead the group any more")
	}
	return answer, nil
}
