package executor

import (
	"net/netip"
	"slices"
	"strconv"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// With cluster-forward the gate sends a command that would be answered MOVED to the node that MOVED would name. It only decides; the
// loop of the connection has the connections to other nodes, and brings what they answer into the order of the client's requests.

// errElsewhere is what the checks of the gate say of a command that is to be forwarded, errSettled of an EXEC that runs nothing,
// whoever has its keys. Neither is sent to anybody.
const (
	errElsewhere resp.Error = "forwarded"
	errSettled   resp.Error = "settled"
)

// ErrForwardDoubt is the answer to a write that another node was sent and did not answer.
const ErrForwardDoubt resp.Error = "INDOUBT the connection to the leader of the shard ended before this was answered: it may or may not have been done"

// Hop says where the request that Execute returned Forward for goes, and what matters about it there. It is valid until the next
// Execute.
type Hop struct {
	Node    string // ClusterNode.ID
	Addr    netip.AddrPort
	TLS     bool       // that port is for TLS
	Batch   [][][]byte // what to send; nil: the request as it came
	Writes  bool       // without its answer nobody knows what it changed
	Blocks  bool       // may wait for long
	Marks   bool       // waits for what comes after it came ('$'), so asking again would skip entries
	Silent  bool       // the client wants no reply
	Watches bool       // WATCH
	First   bool       // WATCH where nothing was watched: if it is refused, nothing is
	Script  bool       // its error may have errcode.ScriptMark
	Exec    bool       // a transaction: Batch is MULTI … EXEC
	Watched bool       // EXEC after WATCH there: it can be carried out on no other connection
	Names   bool       // CLIENT UNBLOCK: it names a client by its number there, which is another's elsewhere
	DB      int        // the session's database after EXEC, if it is carried out; -1: no SELECT is in it
	shard   int        // place in the Topology
}

// forwarding decides whether and where a command is forwarded.
type forwarding struct {
	node       *session.Node
	movedTo    int // place in the Topology of the node that the last MOVED named
	movedShard int // and of its shard
	hop        Hop // destination of the command under way, if it is forwarded
}

// Hop returns where the request under way goes.
func (ex *Executor) Hop() *Hop { return &ex.forward.hop }

// elsewhere tells what becomes of a command for which route said err, where commands are forwarded: errElsewhere, errSettled, or err.
func (f *forwarding) elsewhere(t *session.Topology, c *call, err error) error {
	s, spec := c.s, c.spec
	if s.Standalone && s.Track.On() && isMoved(err) {
		return errTrackedElsewhere
	}
	if seesNodes(s) && (err != nil || !flushesElsewhere(t, s, spec)) {
		return err
	}
	u := &s.Upstream
	node := -1
	switch {
	case spec.Step == command.StepExec:
		return f.execElsewhere(t, s, err)
	case s.Multi && spec.Step == command.StepWatch:
		return nil // which is not allowed, wherever the keys are
	case spec.Traits.Has(command.Pushes):
		return err // messages would come from there for ever
	case isMoved(err):
		node = f.movedTo
	case err != nil:
		return err
	case everywhere(t, s, spec) && !f.keptBySlotRules(t, spec):
		if node = t.Shards[0].Leader; node < 0 || !t.Healthy {
			return resp.ErrClusterDown
		}
	case spec.Traits.Has(command.NamesClient):
		return f.unblockElsewhere(t, s, c.args)
	}
	if node < 0 || node == t.Self {
		return err
	}
	if u.Watches && u.Node != t.Nodes[node].ID {
		if there := t.Find(u.Node); there >= 0 && t.Leads(there) {
			return resp.ErrCrossSlot // what is watched and what is done have to be in one place
		}
		s.WatchDirty, u.Watches = true, false // that node leads no more, and what it watches is of no use
	}
	return f.toward(t, s, node, err)
}

// seesNodes tells whether s hears of other nodes though this one forwards: invalidations come from here, not from where the keys would be
// read; and once is enough.
func seesNodes(s *session.Session) bool { return s.Track.On() || s.Forwarded() || s.InProcess }

// flushesElsewhere reports whether a command of a client with CLIENT TRACKING writes without a key, as FLUSHALL does. There is no
// slot to answer MOVED for, and this node hears of the change as of every other.
func flushesElsewhere(t *session.Topology, s *session.Session, spec *command.Spec) bool {
	return s.Track.On() && !s.Forwarded() && !s.InProcess && !s.Multi &&
		spec.Flags&command.Write != 0 && spec.Step != command.StepEval && everywhere(t, s, spec)
}

// everywhere tells whether a command that no slot is found for is about all keys, or about none that are there to see (a wrong number of
// arguments), and all are elsewhere. What READONLY connections only read is read here.
func everywhere(t *session.Topology, s *session.Session, spec *command.Spec) bool {
	if !t.Whole() || t.Shards[0].Leader == t.Self {
		return false
	}
	switch {
	case spec.Step == command.StepWait || spec.Step == command.StepWaitAOF:
		return true
	case s.ReadOnly:
		return spec.Flags&command.Write != 0
	}
	return spec.Flags&(command.Write|command.ReadOnly) != 0
}

// keptBySlotRules reports whether a command without a slot stays at this node. Several shards have
// no single leader to send it to, and clients must meet that refusal before the first split.
func (f *forwarding) keptBySlotRules(t *session.Topology, spec *command.Spec) bool {
	switch spec.Step {
	case command.StepEval, command.StepWait, command.StepWaitAOF:
		return f.node.SlotRules(t)
	}
	return f.node.SlotRules(t) && spec.Flags&command.Write != 0 && len(spec.Keys) == 0 && spec.Cluster == nil
}

// toward sets the hop to a node; err is the answer if it cannot be reached.
func (f *forwarding) toward(t *session.Topology, s *session.Session, node int, err error) error {
	if hint := t.Find(s.Upstream.Hint); hint >= 0 && hint != t.Self {
		node = hint
	}
	n := &t.Nodes[node]
	port, secure, refusal := f.node.ForwardPort(s, n)
	if refusal != nil {
		return refusal
	}
	ip, bad := netip.ParseAddr(n.IP)
	if bad != nil || port < 1 || port > 65535 {
		return err
	}
	f.hop = Hop{Node: n.ID, Addr: netip.AddrPortFrom(ip, uint16(port)), TLS: secure, DB: -1}
	if isMoved(err) {
		f.hop.shard = f.movedShard
	}
	return errElsewhere
}

func isMoved(err error) bool {
	e, ok := err.(resp.Error)
	return ok && e.Code() == "MOVED"
}

// execElsewhere is elsewhere for EXEC. A transaction whose watches are not where its keys are finds them changed: nobody could tell.
func (f *forwarding) execElsewhere(t *session.Topology, s *session.Session, err error) error {
	if !s.Multi {
		return err
	}
	u := &s.Upstream
	node, all := -1, false
	for i := range s.Queue {
		spec := s.Queue[i].Spec.(*command.Spec)
		all = all || everywhere(t, s, spec) && !f.keptBySlotRules(t, spec)
	}
	switch {
	case isMoved(err):
		node = f.movedTo
	case err != nil:
		return err
	case all:
		if node = t.Shards[0].Leader; node < 0 || !t.Healthy {
			return resp.ErrClusterDown
		}
	case u.Watches:
		if slot, _ := queueSlot(s.Queue); slot < 0 {
			node = t.Find(u.Node)
		}
	default:
		return nil
	}
	switch {
	case s.MultiDirty:
		return errSettled
	case node < 0, s.WatchDirty, len(s.Watching) > 0, u.Watches && t.Nodes[node].ID != u.Node:
		s.WatchDirty = true
		return errSettled
	case node == t.Self:
		return err
	}
	for i := range s.Queue {
		if spec := s.Queue[i].Spec.(*command.Spec); spec.Traits.Has(command.OwnConnection) {
			return resp.Error("ERR '" + spec.Name + "' is about the connection and cannot be in a transaction that is forwarded (cluster-forward)")
		}
	}
	return f.toward(t, s, node, err)
}

// unblockElsewhere has the node where the named client waits end the wait.
func (f *forwarding) unblockElsewhere(t *session.Topology, s *session.Session, args [][]byte) error {
	id, ok := resp.ParseInt(args[2])
	other := f.node.Clients.Get(id)
	if !ok || other == nil || !other.Upstream.Blocked || other.Upstream.ID == 0 {
		return nil
	}
	node := t.Find(other.Upstream.Node)
	if node < 0 || node == t.Self {
		return nil
	}
	unhinted := &session.Session{TLS: s.TLS, Standalone: s.Standalone}
	err := f.toward(t, unhinted, node, nil)
	f.hop.Names = true
	f.hop.Batch = [][][]byte{append([][]byte{args[0], args[1], strconv.AppendInt(nil, other.Upstream.ID, 10)}, args[3:]...)}
	return err
}

// mustWait tells whether a command of s has to wait for replies that are under way: what is carried out here, or at a third node, must
// not overtake what was sent before it. Only what touches nothing but its own reply may.
func (f *forwarding) mustWait(s *session.Session, spec *command.Spec, away bool) bool {
	switch u := &s.Upstream; {
	case u.Pending == 0:
		return false
	case u.Fence:
		return true
	case away:
		// If the node has handed one shard over, its commands are repeated, and must not be overtaken.
		return f.hop.Node != u.Node || f.hop.shard != u.Shard
	}
	return !spec.Traits.Has(command.Independent)
}

// errForwardFull is the answer while too much is under way to other nodes.
const errForwardFull resp.Error = "TRYAGAIN too many commands are under way to other nodes (cluster-forward-buffer)"

// roomToForward tells whether what is under way to other nodes leaves room for a command.
func (f *forwarding) roomToForward(c *call) error {
	size := shard.CostBytes(c.args)
	if c.spec.Step == command.StepExec {
		size += c.s.QueueBytes
	}
	if under := f.node.Forwarding.Bytes.Load(); under > 0 && under+int64(size) > f.node.Settings.ForwardBuffer() {
		return errForwardFull
	}
	return nil
}

// send completes the hop of a command that passed the gate.
func (ex *Executor) send(c *call) Outcome {
	s, spec, args := c.s, c.spec, c.args
	h, u := &ex.forward.hop, &s.Upstream
	h.Silent = s.Skipping || s.ReplyOff
	h.Writes = spec.Flags&command.Write != 0
	switch {
	case spec.Step == command.StepExec:
		h.Exec, h.Writes, h.Watched = true, command.Flags(s.QueueFlags)&command.Write != 0, u.Watches
		h.Batch = append(h.Batch, [][]byte{[]byte("MULTI")})
		for i := range s.Queue {
			q := s.Queue[i].Spec.(*command.Spec)
			h.Batch = append(h.Batch, ex.forward.withScript(q, s.Queue[i].Args))
			if q.Traits.Has(command.Selects) {
				h.DB = ex.forward.selected(s, h.DB, s.Queue[i].Args)
			}
		}
		h.Batch = append(h.Batch, [][]byte{[]byte("EXEC")})
		ex.discard(s)
		u.Fence = u.Fence || h.DB >= 0
	case spec.Step == command.StepEval:
		h.Script = true
		h.Batch = [][][]byte{ex.forward.withScript(spec, args)}
	case spec.Session != nil:
		prepare := command.PrepareAgain(s, args)
		if prepare == nil {
			s.W.Error(command.ErrNoFieldset) // whatever the key has: that only its leader knows
			return Done
		}
		h.Batch = [][][]byte{prepare, args}
	case spec.Step == command.StepWatch:
		h.Watches, h.First, u.Watches = true, !u.Watches, true
	case spec.Step == command.StepWait || spec.Step == command.StepWaitAOF:
		h.Blocks = true
	case spec.Flags&command.Blocking != 0 && spec.Parse != nil:
		op := &c.op
		op.Reset()
		blockMS, err := spec.Parse(args, op)
		h.Blocks = err == nil && blockMS >= 0
		h.Marks = HasMarks(args)
	}
	u.Pending++
	u.Node, u.Shard = h.Node, h.shard
	ex.node.Stats.Forwarded++
	return Forward
}

// HasMarks reports whether a blocking command may name the end of a stream; see Hop.Marks.
func HasMarks(args [][]byte) bool {
	return slices.ContainsFunc(args, func(arg []byte) bool { return len(arg) == 1 && (arg[0] == '$' || arg[0] == '+') })
}

// sendOn ends the wait of w without a reply, so that its connection forwards the command. It
// reports whether the connection can do that.
func (ex *Executor) sendOn(w *waiter) bool {
	s := w.s
	if s.Upstream.Parked == nil || ex.splits.keepsClients(w.shard.At) || ex.sentinel.seeksMaster(s) {
		return false
	}
	s.Upstream.Parked.Moved = true
	ex.parked.forget(w)
	s.Conn.Resume()
	return true
}

// withScript returns a command with the text of the script that it names: SCRIPT LOAD was carried out here, and the other node may not
// know it.
func (f *forwarding) withScript(spec *command.Spec, args [][]byte) [][]byte {
	if spec.WithText == "" {
		if spec.Step == command.StepEval && !spec.CallsFunction {
			// The client may name this script by its hash when another node leads. The leader
			// reports a script that does not compile.
			_, _ = f.node.Scripts.Load(args[1], false)
		}
		return args
	}
	sc := f.node.Scripts.Find(args[1])
	if sc == nil {
		return args
	}
	return append([][]byte{[]byte(spec.WithText), []byte(sc.Text)}, args[2:]...)
}

// selected returns the database after a SELECT within a transaction, before which it was db, or -1.
func (f *forwarding) selected(s *session.Session, db int, args [][]byte) int {
	if n, ok := resp.ParseInt(args[1]); ok && n >= 0 && n < int64(f.node.Machine.Databases()) && (n == 0 || !f.node.OneDatabase()) {
		return int(n)
	}
	if db < 0 {
		return s.DB
	}
	return db
}
