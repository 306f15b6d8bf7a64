package server

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/aligned"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/http"
	"github.com/streamd/streamd/server/loop"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// member is what a server has besides in a cluster: its node, and the goroutine that tells the executor what that knows.
type member struct {
	server   *Server
	node     *cluster.Node
	session  *session.Node
	listener net.Listener
	names    *nodeNames
	tls      *peer.TLS     // nil without certificates; guarded by the executor's lock
	changed  chan struct{} // kicked when there is a new view
	synced   func()        // see Options.NodeSynced

	adopt func(context.Context) error // nil unless the directory is still a single server's

	publishing sync.Mutex // guards what follows, and keeps views in their order; taken before the executor's lock
	elections  elections
	level      firstLevel
	leaders    lastLeaders
	current    bool      // the node has learned what was decided while it did not run
	lacking    time.Time // since when a shard has had no leader, zero: all have one

	stop    chan struct{}
	stopped chan struct{}
}

// openMember is OpenWith for a node of a cluster. The node itself is opened by Serve: joining a cluster can take as long as there is
// none.
func openMember(s *Server, o Options) error {
	st := s.settings
	adopts, err := mustAdopt(aof.OS(), st)
	if err != nil {
		return err
	}
	m := machine.NewSeeded(st.Databases(), seed())
	m.IndexSlots()
	node := session.NewNode(m, st)
	node.StartMS = o.Clock().UnixMilli()
	table := admin.NewTable()
	if err := loadUsers(node, table); err != nil {
		return err
	}
	holds, err := s.openHolds(aof.OS())
	if err != nil {
		return err
	}
	parts := executor.Options{
		Node: node, Table: table, Replicated: true, Logger: s.logger, Clock: o.Clock, ClusterClock: s.clock,
		Exit: s.Stop, Sooner: s.sooner, Changed: s.settingChanged, MemoryLimit: o.MemoryLimit,
		Holds: holds, Abort: s.abort, BeforeDrop: s.continuous.spool,
	}
	s.makeBundles(nil, &parts)
	parts.Guard(0, m)
	s.executor = executor.New(parts)
	s.member = &member{server: s, session: node, changed: make(chan struct{}, 1), stop: make(chan struct{}), stopped: make(chan struct{})}
	s.member.synced = o.NodeSynced
	if adopts {
		s.member.adopt = func(ctx context.Context) error { return s.adopt(ctx, aof.OS(), parts) }
	}
	node.UsersUnread = true
	s.member.waits(node.RunID, cluster.WaitsForData)
	if err := s.listen(node, o.Loops); err != nil {
		return err
	}
	warnOfExposure(s.settings, node.NeedsPassword(), s.logger)
	return s.member.listen()
}

// listen opens the port for the other nodes, on the address that clients are served on.
func (m *member) listen() error {
	st := m.server.settings
	port := st.ClusterPort()
	if port > 65535 {
		return fmt.Errorf("cluster-port %d, which follows from port, is not possible: set cluster-port", port)
	}
	config := net.ListenConfig{Control: impatient} // what it accepts inherits it
	l, err := config.Listen(context.Background(), peerNetwork(st), net.JoinHostPort(bindHost(st.ClusterBind()), strconv.Itoa(port)))
	if err != nil {
		return fmt.Errorf("listen for other nodes (cluster-bind, cluster-port): %w", err)
	}
	m.listener = l
	return nil
}

// peerPatience is how long another node's machine may acknowledge nothing of what is on its way to it before the connection is given
// up. On a slow line something is acknowledged all the time, so this tells it from a dead one, which a leader has to replace to write on.
const peerPatience = 3 * time.Second

// impatient prepares a socket of a connection between nodes.
func impatient(_, _ string, c syscall.RawConn) (err error) {
	if outside := c.Control(func(fd uintptr) {
		err = loop.GiveUpAfter(int(fd), peerPatience)
	}); outside != nil {
		return outside
	}
	return err
}

// open makes this server a node of its cluster. It returns when it is one.
func (m *member) open(ctx context.Context) error {
	s := m.server
	m.names = newNodeNames(s.logger.Handler())
	o, err := nodeOptions(s.settings, slog.New(m.names))
	if err == nil && m.adopt != nil {
		err = m.adopt(ctx)
	}
	if err != nil {
		return err
	}
	s.executor.Look(func(*session.Node) { m.tls = o.TLS })
	o.Listener, m.listener = m.listener, nil // the node closes it
	o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		d := net.Dialer{Control: impatient}
		return d.DialContext(ctx, "tcp", address)
	}
	o.Waiting, o.Users, o.Configured = m.waits, m.loadKnownUsers, m.session
	o.Shards = s.settings.ClusterShards()
	o.Hosts = func(shards int) (hosts []journal.Host) {
		if err := s.bundles.Load(); err != nil { // the node has locked its directory
			o.Fatal(err)
		}
		if wanted := s.settings.ClusterShards(); wanted != shards && s.settings.ClusterShardsGiven() {
			s.logger.Warn("cluster-shards is ignored, because the cluster has its shards already: `streamd cluster split` "+
				"or `streamd restore --cluster --shards N` changes their number", "cluster-shards", wanted, "shards", shards)
		}
		s.executor.Split(shards)
		for at := range shards {
			hosts = append(hosts, s.executor.Replica(at))
		}
		return hosts
	}
	o.Bundles = &cluster.BundleOptions{
		Store: s.bundles, Named: machine.SnapshotBundles, Full: s.executor.DiskFull, Scarce: s.executor.DiskScarce,
		Tight: s.diskTight.Load, Crowded: s.executor.DiskCrowded,
	}
	o.MemoryExhausted = s.executor.Memory().Exhausted
	o.Purge = &s.directory
	o.Splits = &cluster.SplitOptions{
		Host: func(at int) journal.Host {
			s.executor.Split(at + 1)
			return s.executor.Replica(at)
		},
		Opened: s.executor.JoinShard, Definitions: s.executor.Definitions,
	}
	o.Settled = func() { s.onDurable(0) }
	o.Changed, o.Synced = m.kick, m.synced
	o.Clock = s.clock
	o.Told = m.told
	o.Fresh = func(shard int, at time.Time) { m.session.SetFresh(shard, at.UnixMilli()) }
	o.Policies, o.Libraries = s.executor.Policies, s.executor.Libraries
	o.FreshEvery = func() time.Duration {
		if s.settings.MaxStaleness() > 0 {
			return 0 // as often as it can be had
		}
		return time.Second
	}
	o.Fatal = func(err error) {
		s.fail(&NodeError{err})
		select {} // who called could only go on with what cannot be trusted; the process ends
	}
	node, err := cluster.OpenNode(ctx, o)
	if err != nil {
		return &NodeError{fmt.Errorf("start as a node of a cluster: %w", err)}
	}
	if err := store.FinishAdoption(aof.OS(), o.Dir); err != nil {
		s.logger.Warn("the log of the adopted server cannot be removed; the next start tries again", "err", err)
	}
	m.node = node
	s.executor.Join(node.Groups()...)
	s.executor.Lock()
	m.session.Actions, m.session.Figures, m.session.Messenger = actions{node, m.publish}, figures{node}, messenger{node, m.session}
	m.session.Logs = node
	m.session.CatchUp = node.CatchUp
	m.session.Sentinel.Confirm = node.ConfirmFirstShard
	s.executor.Unlock()
	s.replace(func() http.Source { return http.Source{Executor: s.executor, Syncs: node.Syncs} })
	s.continuous.start(node)
	m.report()
	node.Start()
	m.kick()
	go m.watch()
	return nil
}

// NodeError is the end of a node of a cluster. What to do about it is not what is to be done about a single server: others have the data.
type NodeError struct{ cause error }

func (e *NodeError) Error() string { return e.cause.Error() }
func (e *NodeError) Unwrap() error { return e.cause }

func (m *member) kick() {
	select {
	case m.changed <- struct{}{}:
	default: // watch will look anyway
	}
}

// watch is the goroutine that publishes views: at once when who serves what has changed, and how far everybody is once a second.
func (m *member) watch() {
	defer close(m.stopped)
	again := time.NewTimer(aligned.Next(time.Second))
	defer again.Stop()
	for {
		select {
		case <-m.changed:
			m.publish()
		case <-again.C:
			again.Reset(aligned.Next(time.Second))
			m.publish()
			m.report()
		case <-m.stop:
			return
		}
	}
}

// waits publishes what this node waits for before it is in a cluster: it has no slots, and knows of nobody else. id is its own, as other
// nodes know it.
func (m *member) waits(id, what string) {
	st := m.server.settings
	self := session.ClusterNode{
		ID: session.ClusterID(id), IP: st.AnnounceIP(), Hostname: st.AnnounceHostname(), Port: st.AnnouncePort(), TLSPort: st.AnnounceTLSPort(),
		BusPort: st.AnnounceBusPort(), Name: st.ClusterName(), Contact: facts.Contact{Connected: true},
	}
	what = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, what)
	loading := what == cluster.WaitsForData
	t, err := session.NewTopology(session.Topology{Nodes: []session.ClusterNode{self}, Waiting: what, Loading: loading, Starting: loading})
	if err != nil {
		panic(err) // it is consistent whatever the node is
	}
	m.session.Topology.Store(t)
	if !t.Loading {
		m.loadKnownUsers(facts.Users{}) // it has no cluster that could have users
	}
}

// lackingFor is how long one of several shards may be without a leader before the cluster is taken to be down: longer than any election.
const lackingFor = 5 * time.Second

// publish tells the executor of the newest view.
func (m *member) publish() {
	m.publishing.Lock()
	defer m.publishing.Unlock()
	view := m.node.View()
	m.names.learn(view.Nodes)
	m.elections.warn(m.server.logger, view.Shards, time.Now())
	seen := topology(view)
	m.level.await(&seen, time.Now())
	seen.Secret = m.node.Secret()
	returned := view.Current && !m.current
	m.current = view.Current
	if i := slices.IndexFunc(seen.Shards, func(sh session.ClusterShard) bool { return sh.Leader < 0 }); i < 0 {
		m.lacking = time.Time{}
	} else if m.lacking.IsZero() {
		m.lacking = time.Now()
	}
	seen.Brief = len(seen.Shards) > 1 && !m.lacking.IsZero() && time.Since(m.lacking) < lackingFor
	m.leaders.complete(&seen)
	t, err := session.NewTopology(seen)
	if err != nil {
		m.server.logger.Error("what is known of the cluster contradicts itself", "err", err)
		return
	}
	ex := m.server.executor
	ex.Lock()
	ex.BeginBatch()
	if returned {
		m.session.Returned(func() { ex.SetTopology(t) })
	} else {
		ex.SetTopology(t)
	}
	ex.EndBatch()
	m.exchangeCapacities(t)
	ex.Unlock()
	m.node.SetTLSPort(m.server.settings.AnnounceTLSPort())
}

// told hands on what clients of another node published.
func (m *member) told(b []byte) {
	ex := m.server.executor
	ex.Lock()
	ex.Heard(b)
	ex.Unlock()
}

// farewell is how long clients are told who leads now before their connections end: a command that is on its way then would be lost.
const farewell = 300 * time.Millisecond

// retire hands over what this node leads, and sends the clients away, while the loops run.
func (m *member) retire() {
	if m.node == nil || m.node.Err() != nil {
		return
	}
	m.server.continuous.flush()
	m.node.Retire()
	<-time.After(farewell)
}

// close ends the node. The loops have stopped.
func (m *member) close() error {
	if m.node == nil {
		if m.listener != nil {
			return m.listener.Close()
		}
		return nil
	}
	close(m.stop)
	<-m.stopped
	return m.node.Close()
}
