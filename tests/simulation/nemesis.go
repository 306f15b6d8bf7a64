package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/tests/history"
)

// fault is one kind of trouble: it does what it does to the cluster and returns how to end it, and whether a majority stays connected.
type fault func(*Nemesis) (heal func(), majority bool)

// Nemesis makes trouble by a seed.
type Nemesis struct {
	c   *Cluster
	rnd *rand.Rand
	// Count of faults that began.
	Faults int
	// Steady leaves the clocks alone.
	Steady bool
}

// NewNemesis returns one.
func (c *Cluster) NewNemesis(seed uint64) *Nemesis {
	return &Nemesis{c: c, rnd: rand.New(rand.NewPCG(seed, 0xFA))}
}

// faults by name.
func faults() map[string]fault {
	return map[string]fault{
		"kill-one":       (*Nemesis).killOne,
		"kill-leader":    (*Nemesis).killLeader,
		"power-cut-one":  (*Nemesis).powerOne,
		"power-cut-all":  (*Nemesis).powerAll,
		"isolate-leader": (*Nemesis).isolateLeader,
		"isolate-one":    (*Nemesis).isolateOne,
		"one-way":        (*Nemesis).oneWay,
		"bridge":         (*Nemesis).bridge,
		"slow":           (*Nemesis).slow,
		"lossy":          (*Nemesis).lossy,
		"reset":          (*Nemesis).reset,
		"clock":          (*Nemesis).clock,
		"snapshot":       (*Nemesis).snapshot,
		"transfer":       (*Nemesis).transfer,
		"restart":        (*Nemesis).restart,
		"replace":        (*Nemesis).replace,
	}
}

// names of faults in a fixed order.
func names() []string {
	return []string{"kill-one", "kill-leader", "power-cut-one", "power-cut-all", "isolate-leader", "isolate-one", "one-way", "bridge", "slow",
		"lossy", "reset", "clock", "snapshot", "transfer", "restart", "replace"}
}

// Run makes trouble for a while and leaves the cluster whole.
func (m *Nemesis) Run(d time.Duration) {
	table := faults()
	for end := time.Now().Add(d); time.Now().Before(end); {
		<-time.After(time.Duration(500+m.rnd.IntN(2500)) * time.Millisecond)
		name := names()[m.rnd.IntN(len(table))]
		if m.Steady && name == "clock" {
			continue
		}
		term := m.term()
		m.c.rec.Event(history.Event{Kind: history.Fault, Text: name})
		if m.c.tiny {
			m.rot()
		}
		heal, majority := table[name](m)
		m.Faults++
		if !majority {
			m.c.rec.Event(history.Event{Kind: history.MajorityLost})
		}
		<-time.After(time.Duration(m.rnd.IntN(4000)) * time.Millisecond)
		heal()
		m.c.net.HealAll()
		if !majority {
			m.c.rec.Event(history.Event{Kind: history.MajorityBack})
		}
		m.c.rec.Event(history.Event{Kind: history.Heal})
		if after := m.term(); after > term {
			m.c.rec.Event(history.Event{Kind: history.Bite, Text: name})
			m.c.rec.Event(history.Event{Kind: history.Term, Shard: "1", Term: after})
		}
		if m.rnd.IntN(4) > 0 {
			m.c.Leader()
		}
	}
	m.c.Leader()
}

// term is the highest term that any node knows.
func (m *Nemesis) term() (highest uint64) {
	for _, n := range m.c.nodes {
		if p := n.life(); p != nil {
			highest = max(highest, p.group.Status().Term)
		}
	}
	return highest
}

func (m *Nemesis) any() *node { return m.c.nodes[m.rnd.IntN(len(m.c.nodes))] }

func (m *Nemesis) leaderOrAny() *node {
	for _, n := range m.c.nodes {
		if p := n.life(); p != nil && p.group.Ready() == nil {
			return n
		}
	}
	return m.any()
}

func (m *Nemesis) up(n *node) {
	if err := n.start(); err != nil {
		m.c.t.Errorf("start: %v", err)
	}
}

func (m *Nemesis) killOne() (func(), bool) {
	n := m.any()
	n.down(nil)
	return func() { m.up(n) }, true
}

func (m *Nemesis) killLeader() (func(), bool) {
	n := m.leaderOrAny()
	n.down(nil)
	return func() { m.up(n) }, true
}

func (m *Nemesis) powerOne() (func(), bool) {
	n := m.any()
	n.down(m.rnd)
	return func() { m.up(n) }, true
}

func (m *Nemesis) powerAll() (func(), bool) {
	for _, n := range m.c.nodes {
		n.down(m.rnd)
	}
	return func() {
		for _, i := range m.rnd.Perm(len(m.c.nodes)) {
			m.up(m.c.nodes[i])
		}
	}, false
}

func (m *Nemesis) restart() (func(), bool) {
	n := m.any()
	n.stop()
	return func() { m.up(n) }, true
}

// each calls f for all nodes but one.
func (m *Nemesis) others(n *node, f func(o *node)) {
	for _, o := range m.c.nodes {
		if o != n {
			f(o)
		}
	}
}

func (m *Nemesis) isolate(n *node) {
	m.others(n, func(o *node) {
		if m.rnd.IntN(2) == 0 {
			m.c.net.Cut(n.name, o.name)
			m.c.net.Cut(o.name, n.name)
		} else {
			m.c.net.Blackout(n.name, o.name)
			m.c.net.Blackout(o.name, n.name)
		}
	})
}

func (m *Nemesis) isolateLeader() (func(), bool) {
	m.isolate(m.leaderOrAny())
	return func() {}, true
}

func (m *Nemesis) isolateOne() (func(), bool) {
	m.isolate(m.any())
	return func() {}, true
}

// oneWay cuts what one node sends, or what it is sent.
func (m *Nemesis) oneWay() (func(), bool) {
	n, in := m.leaderOrAny(), m.rnd.IntN(2) == 0
	m.others(n, func(o *node) {
		if in {
			m.c.net.Cut(o.name, n.name)
		} else {
			m.c.net.Cut(n.name, o.name)
		}
	})
	return func() {}, true
}

// bridge cuts two nodes from each other; both still reach the third.
func (m *Nemesis) bridge() (func(), bool) {
	p := m.rnd.Perm(len(m.c.nodes))
	a, b := m.c.nodes[p[0]].name, m.c.nodes[p[1]].name
	m.c.net.Cut(a, b)
	m.c.net.Cut(b, a)
	return func() {}, true
}

func (m *Nemesis) slow() (func(), bool) {
	delay := time.Duration(1+m.rnd.IntN(120)) * time.Millisecond
	for _, a := range m.c.nodes {
		m.others(a, func(b *node) { m.c.net.Delay(a.name, b.name, delay, delay/2) })
	}
	return func() {}, true
}

func (m *Nemesis) lossy() (func(), bool) {
	share := m.rnd.Float64() * 0.3
	for _, a := range m.c.nodes {
		m.others(a, func(b *node) { m.c.net.Lose(a.name, b.name, share) })
	}
	return func() {}, true
}

func (m *Nemesis) reset() (func(), bool) {
	n := m.leaderOrAny()
	m.others(n, func(o *node) { m.c.net.Reset(n.name, o.name) })
	return func() {}, true
}

// clock makes a node's clock jump, forward by less than what idempotency tokens are kept for.
func (m *Nemesis) clock() (func(), bool) {
	n := m.leaderOrAny()
	jump := []time.Duration{-time.Hour, 3 * time.Second, -100 * time.Millisecond, 100 * time.Millisecond}[m.rnd.IntN(4)]
	n.setClock(jump)
	return func() { n.setClock(0) }, true
}

func (m *Nemesis) snapshot() (func(), bool) {
	for _, n := range m.c.nodes {
		if p := n.life(); p != nil {
			_ = p.group.Snapshot() // it may be lost with leadership
		}
	}
	return func() {}, true
}

func (m *Nemesis) transfer() (func(), bool) {
	if p := m.leaderOrAny().life(); p != nil {
		_ = p.group.Transfer("", "")
	}
	return func() {}, true
}

// replace takes a node out of the cluster, whose disk is lost, and puts a new one in its place.
func (m *Nemesis) replace() (func(), bool) {
	n := m.any()
	p := n.life()
	if p == nil {
		return func() {}, true
	}
	id := p.member.ID()
	n.down(nil)
	n.fs, n.first = crashfs.New(), false
	return func() {
		m.c.net.HealAll()
		for m.remove(id) != nil {
			<-time.After(100 * time.Millisecond)
		}
		m.up(n)
		m.c.waitVoters(len(m.c.nodes) * len(m.c.Leader().life().member.View().Shards))
	}, true
}

// remove asks any other node to take one out of the cluster.
func (m *Nemesis) remove(id string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	for _, n := range m.c.nodes {
		if p := n.life(); p != nil {
			return p.member.Remove(ctx, id)
		}
	}
	return errDown
}

// String tells what a nemesis did.
func (m *Nemesis) String() string { return fmt.Sprintf("%d faults", m.Faults) }
