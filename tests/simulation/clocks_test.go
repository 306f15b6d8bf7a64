package simulation

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

const month = 30 * 24 * time.Hour

// aging is a cluster with data that a wrong clock would delete or stall.
type aging struct {
	*backlog
	entries int64
}

func newAging(b *backlog) *aging {
	// Simulated time begins in 2000, and ids from before September 2001 have no age.
	for _, n := range b.nodes {
		n.stop()
	}
	<-time.After(24 * month)
	for _, n := range b.nodes {
		b.up(n)
	}
	a := &aging{backlog: b}
	b.must("XGROUP CREATE aging g 0 MKSTREAM")
	b.must("XCFGSET aging MAXAGE 7d")
	b.must("XSCHEDULE SET runs hourly EVERY 1h * f v")
	b.must("SET lock v EX 86400")
	a.intact()
	return a
}

// intact adds an entry, and checks that no wrong time has reached the log.
func (a *aging) intact() {
	a.t.Helper()
	a.must("XLEN aging") // finds the leader
	text, _, _ := strings.Cut(string(a.must("XADD aging * f v").Text), "-")
	a.entries++
	idMS, _ := strconv.ParseInt(text, 10, 64)
	length, _ := a.must("XLEN aging").Int()
	nextMS, _ := a.must("XSCHEDULE LIST runs").Elems[0].Elems[3].Int()
	off, next := time.Until(time.UnixMilli(idMS)), time.Until(time.UnixMilli(nextMS))
	if off.Abs() > time.Minute || length != a.entries || next > 2*time.Hour || a.must("GET lock").IsNull() {
		a.t.Fatalf("the id is %v ahead, %d of %d entries are left, the next run is in %v", off, length, a.entries, next)
	}
}

// staysFollower waits until a node has yielded, and checks that a transfer to it is refused.
func (b *backlog) staysFollower(n *node, why string) {
	b.t.Helper()
	b.until(n.name+" yields", func() bool { return b.Leader() != n })
	<-time.After(2 * time.Second)
	if err := b.transferTo(n); err == nil || !strings.Contains(err.Error(), why) {
		b.t.Fatalf("transfer to %s: %v", n.name, err)
	}
}

func (b *backlog) transferTo(n *node) error {
	return n.life().member.Transfer(b.within(time.Minute), 1, n.life().member.ID())
}

func TestLeadersClockJumps(t *testing.T) {
	withBacklog(t, 0, func(b *backlog, _, _, _ *node) {
		a := newAging(b)
		for _, jump := range []time.Duration{month, -month} {
			<-time.After(2 * time.Second)
			leader := b.Leader()
			leader.setClock(jump)
			a.intact() // before the nodes have compared their clocks
			b.staysFollower(leader, "its clock differs")
			a.intact()
			leader.setClock(0)
			b.until("the node leads again", func() bool { return b.transferTo(leader) == nil })
			a.intact()
		}
	})
}

// The node with the wrong clock starts with the newest log, so it wins the election.
func TestWrongClockWinsElection(t *testing.T) {
	withBacklog(t, 0, func(b *backlog, wrong, behind, lost *node) {
		a := newAging(b)
		<-time.After(2 * time.Second)
		b.NewNemesis(1).isolate(behind)
		<-time.After(3 * time.Second)
		a.intact()
		wrong.down(nil)
		lost.down(nil)
		b.net.HealAll()
		wrong.setClock(month)
		b.up(wrong)
		a.intact()
		b.staysFollower(wrong, "its clock differs")
	})
}

func TestClusterServesWhenAllClocksDiffer(t *testing.T) {
	withBacklog(t, 0, func(b *backlog, _, one, other *node) {
		restart, _ := b.NewNemesis(1).powerAll()
		one.setClock(month)
		other.setClock(-month)
		restart()
		b.add(1)
		for _, n := range b.nodes {
			b.until(n.name+" leads", func() bool { return b.transferTo(n) == nil })
			b.add(1)
		}
	})
}

func TestWrongClockBesideFaults(t *testing.T) {
	suite.Long(t, "it restarts nodes many times")
	someSeeds(t, suite.Scale(1, 1, 2), func(t *testing.T, seed uint64) {
		c := New(t, seed, 3, 1)
		defer c.Close()
		a := newAging(&backlog{Cluster: c, t: t, client: c.Client()})
		m, rnd := c.NewNemesis(seed), rand.New(rand.NewPCG(seed, 0))
		for _, name := range []string{"kill-leader", "power-cut-all", "isolate-leader", "bridge", "restart", "transfer"} {
			<-time.After(5 * time.Second) // all nodes have heard each other's right clocks
			wrong := m.any()
			wrong.setClock([]time.Duration{month, 100 * month, -month}[rnd.IntN(3)])
			heal, _ := faults()[name](m)
			<-time.After(time.Duration(rnd.IntN(4000)) * time.Millisecond)
			heal()
			c.net.HealAll()
			<-time.After(3 * time.Second)
			a.intact()
			wrong.setClock(0)
		}
	})
}
