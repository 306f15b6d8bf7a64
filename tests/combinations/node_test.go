package combinations

import (
	"context"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/executortest"
)

var table = admin.NewTable()

// node is the server under test: a single one, or the leader of all shards of a cluster.
type node struct {
	setup
	clock
	stores   []*store
	meta     metaGroup
	disk     *disk // nil without bundles
	readings int   // of the clock in this round
	// timed lists the streams that have done timed work, in the order in which they began.
	timed []dbKey

	ex       *executor.Executor
	sessions *session.Node
	machines []*machine.Machine
}

func newNode(s setup) *node {
	n := &node{setup: s, clock: clock{nowMS: firstMS}}
	for range max(s.shards, 1) {
		n.stores = append(n.stores, &store{replica: n.newMachine()})
	}
	n.start()
	return n
}

// databases returns how many databases clients can use.
func (s setup) databases() int {
	if s.shards > 1 {
		return 1
	}
	return 2
}

func (n *node) newMachine() *machine.Machine {
	m := machine.New(2)
	if n.shards > 0 {
		m.IndexSlots()
		m.Trace()
	}
	return m
}

// start makes a new executor from the stores. Blocks of streams are small, so that a few entries
// fill several.
func (n *node) start() {
	config, _, err := settings.Load("", nil, []settings.Pair{
		{Name: "databases", Value: "2"}, {Name: "stream-node-max-entries", Value: "4"},
		{Name: "cluster-hold-timeout", Value: "0"}, {Name: "auto-aof-rewrite-percentage", Value: "0"},
	})
	must("the settings are refused", err)
	m := n.newMachine()
	n.sessions = session.NewNode(m, config)
	options := executor.Options{
		Node: n.sessions, Table: table, Replicated: n.shards > 0, Clock: n.readClock, SharedHeap: true,
	}
	if n.bundles {
		n.useDisk(&options)
	}
	if n.shards == 0 {
		n.stores[0].load(m.Restore, m.Replay)
		options.Journal, options.Log = n.stores[0], new(aof.Log) // the log is only asked for its size
	}
	n.ex = executortest.New(options)
	if n.shards > 0 {
		n.join()
	}
	n.machines = n.sessions.Machines
	n.round(func() {})
}

// join loads the shards of a cluster, and makes this node their leader.
func (n *node) join() {
	n.sessions.Actions = &n.meta
	n.ex.Split(n.shards)
	var groups []journal.Group
	for _, s := range n.stores {
		groups = append(groups, s)
	}
	n.ex.Join(groups...)
	for at, s := range n.stores {
		must("a shard cannot be loaded", n.ex.Replica(at).Restore(func(into journal.State) error {
			s.load(into.Restore, into.Commit)
			return nil
		}))
	}
	n.publish()
	for at := range n.stores {
		n.ex.Replica(at).Lead(true)
	}
}

// publish tells the executor of its cluster. The other member has a program of the cluster's level.
func (n *node) publish() {
	t := session.Topology{Healthy: true, Epoch: 1, Level: n.level, Policies: n.meta.policies, Libraries: n.meta.libraries}
	for i, level := range []int{machine.NewestLevel, n.level} {
		name := itoa(int64(i))
		member := session.ClusterNode{ID: session.ClusterID(name), Name: name}
		member.Connected, member.Level = true, level
		t.Nodes = append(t.Nodes, member)
	}
	for at := range n.shards {
		t.Shards = append(t.Shards, session.ClusterShard{
			ID: session.ClusterID(itoa(int64(at))), Replicas: []session.Replica{{Node: 0}, {Node: 1}},
			Slots: []facts.SlotRange{{From: at * machine.Slots / n.shards, To: (at+1)*machine.Slots/n.shards - 1}},
		})
	}
	topology, err := session.NewTopology(t)
	must("the topology is refused", err)
	n.round(func() { n.ex.SetTopology(topology) })
}

// round runs work as a loop does, and replicates its changes.
func (n *node) round(work func()) {
	defer n.disk.settle()
	n.ex.Lock()
	defer n.ex.Unlock()
	n.readings = 0
	n.ex.BeginBatch()
	work()
	n.ex.EndRound(new(int))
	n.ex.EndBatch()
	for _, s := range n.stores {
		n.replicate(s)
	}
}

// readClock returns the time. A tick goes on with due work until its time is up, so endless work
// would never return while this clock stands still.
func (n *node) readClock() time.Time {
	n.readings++
	if n.readings > 20_000 {
		fail("the server never rests", "a round does not end")
	}
	return n.now()
}

// tick lets the server do all work that is due, and returns how long it wants to sleep then.
func (n *node) tick() (sleepMS int64) {
	for range 1000 {
		var sleep time.Duration
		reads := n.disk.reads()
		n.round(func() {
			n.ex.Tick()
			_, sleep = n.ex.NextTick()
		})
		if sleep > 0 && n.disk.reads() == reads {
			return max(sleep.Milliseconds(), 1)
		}
	}
	fail("the server never rests", "work is due after 1,000 ticks in one millisecond")
	return 0
}

// written counts the frames of all shards.
func (n *node) written() (frames uint64) {
	for _, s := range n.stores {
		frames += s.written
	}
	return frames
}

// metaGroup keeps the policies and libraries of a cluster with several shards.
type metaGroup struct {
	session.ClusterActions
	policies  policy.List
	libraries library.Set
}

func (g *metaGroup) ChangeLibraries(_ context.Context, c library.Change) (err error) {
	if g.libraries.Reflects(c) {
		return nil
	}
	if g.libraries, err = g.libraries.Apply(c); err == nil {
		g.libraries.Revision++
	}
	return err
}

func (g *metaGroup) SetPolicy(_ context.Context, p policy.Policy) error {
	g.revise(g.policies.With(p))
	return nil
}

func (g *metaGroup) DeletePolicy(_ context.Context, name string) (bool, error) {
	_, found := g.policies.Get(name)
	g.revise(g.policies.Without(name))
	return found, nil
}

func (g *metaGroup) Policies(context.Context) (policy.List, error) { return g.policies, nil }

func (g *metaGroup) revise(next policy.List) {
	next.Revision = g.policies.Revision + 1
	g.policies = next
}
