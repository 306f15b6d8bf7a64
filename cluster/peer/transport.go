package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Transport carries the messages of one Raft group to the other nodes, as raft.Transport. Where Raft has an address of a node, that address is the
// node's id: a vote is for a node, and a node may move.
//
// A request of another node goes through consume to Raft, and one goroutine sends the answers in the same order. The number of waiting requests is
// bounded: beyond it a request is refused at once, and the other groups go on.
type Transport struct {
	net       *Net
	group     uint16
	self      []byte
	barrier   readBarrier
	bound     atomic.Pointer[raft.Raft] // see Bind
	handovers atomic.Uint64             // see Handover
	lastSent  atomic.Uint64             // see sendsFirst
	copies    copies
	notices   commitNotices
	pauses    sparePauses
	resting   restingRequests
	log       Log                      // nil: see UseLog
	follower  atomic.Pointer[Follower] // nil: see UseFollower

	abstainUntil atomic.Pointer[time.Time] // see Resign

	consume chan raft.RPC
	order   chan *peerRequest // the same requests, for the goroutine that answers
	closed  chan struct{}

	mu      sync.Mutex // guards what follows
	ended   bool
	waiting int // requests taken and not answered
	bytes   int // their size
	busy    busyFollower
	syncing followerSync
}

var (
	_ raft.Transport   = (*Transport)(nil)
	_ raft.WithPreVote = (*Transport)(nil)
	_ raft.WithClose   = (*Transport)(nil)
)

// NewTransport makes the transport of a group. A group has one at a time: when that is closed, it may have another.
func (n *Net) NewTransport(id uint16) *Transport {
	t := &Transport{
		net: n, group: id, self: []byte(n.options.NodeID), closed: make(chan struct{}),
		consume: make(chan raft.RPC, n.limits.GroupRequests+1), // one more for answerBusy
		order:   make(chan *peerRequest, n.limits.GroupRequests),
	}
	t.barrier.transport = t
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		t.ended = true
		close(t.closed)
		return t
	}
	n.changeGroups(func(groups map[uint16]*Transport) {
		if groups[id] != nil {
			panic(fmt.Sprintf("cluster: group %d has a transport already", id))
		}
		groups[id] = t
	})
	n.running.Go(t.answer)
	return t
}

// changeGroups replaces the map of groups. The caller holds mu.
func (n *Net) changeGroups(with func(map[uint16]*Transport)) {
	groups := map[uint16]*Transport{}
	for id, t := range *n.groups.Load() {
		groups[id] = t
	}
	with(groups)
	n.groups.Store(&groups)
}

// Log is what a transport has to know of its group's log on this node, and to tell it. A store.GroupLog is one.
type Log interface {
	FirstIndex() (uint64, error)
	GetLog(index uint64, out *raft.Log) error
	// Sync returns once the entries up to an index are durable.
	Sync(index uint64) error
	// SyncLater lets the log store entries without waiting for their sync whenever allowed says so.
	// The log calls allowed after each write of entries.
	SyncLater(allowed func() bool)
	// SnapshotEnd returns index and term of the entry that the newest snapshot ends with, zeros if there is no snapshot.
	SnapshotEnd() (index, term uint64)
	// MaskSnapshotEnd lets Raft store that entry, until end is called: see afterSnapshot.
	MaskSnapshotEnd(index uint64) (end func())
}

// UseLog gives the transport the log of its group, on which some of its answers depend: see aftersnapshot.go and heldanswers.go. It is called before
// Raft starts.
func (t *Transport) UseLog(log Log) {
	t.log = log
	log.SyncLater(func() bool {
		t.resting.wake()
		return t.delaysAnswers()
	})
}

// Bind tells which Raft this is the transport of, as soon as there is one. Until then this node answers no other node that has to prove its
// leadership.
func (t *Transport) Bind(r *raft.Raft) { t.bound.Store(r) }

// Close fails all requests under way and takes no further ones. The connections stay, because other groups use them. Raft calls it when it has shut
// down. Whoever calls it before that lets Raft shut down without waiting for answers.
func (t *Transport) Close() error {
	t.mu.Lock()
	if t.ended {
		t.mu.Unlock()
		return nil
	}
	t.ended = true
	close(t.closed)
	t.mu.Unlock()
	n := t.net
	n.mu.Lock()
	defer n.mu.Unlock()
	n.changeGroups(func(groups map[uint16]*Transport) {
		if groups[t.group] == t {
			delete(groups, t.group)
		}
	})
	return nil
}

// take puts a request in the group's queues.
func (t *Transport) take(q *peerRequest, data io.Reader) error {
	// skipSnapshot may wait for the disk. Under mu it would hold up the connection of heartbeats.
	if m, ok := q.command.(*raft.AppendEntriesRequest); ok {
		boundCommit(m)
		t.skipSnapshot(m)
		if err := t.roomFor(m, q.size); err != nil {
			return err
		}
		if f := t.follower.Load(); f != nil && m.LeaderCommitIndex > 0 {
			m.LeaderCommitIndex = (*f).LimitCommit(m.LeaderCommitIndex)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.ended:
		return ErrNoGroup
	case t.waiting == cap(t.order):
		return fmt.Errorf("group %d: %d requests are waiting already", t.group, t.waiting)
	case t.waiting > 0 && t.bytes+q.size > t.net.limits.GroupBytes:
		return fmt.Errorf("group %d: requests of %d bytes are waiting already", t.group, t.bytes)
	}
	t.admitCandidate(q.command)
	t.syncing.admit(&q.append, t.waiting == 0)
	t.waiting++
	t.bytes += q.size
	if len(q.append.Entries) > 0 {
		t.busy.term = q.append.Term
	}
	// Invariant: each queue has room for all that are waiting, so neither send waits.
	t.order <- q
	t.consume <- raft.RPC{Command: q.command, Reader: data, RespChan: q.answer}
	return nil
}

// Idle tells whether Raft has answered all requests of other nodes. Then its log and its term are what those requests made of them.
func (t *Transport) Idle() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.waiting == 0
}

// StandForElection makes Raft stand for election now, without asking first who would vote for it. It does so only if no request of another node waits
// for Raft and still, which is asked then, agrees, and it reports whether it did.
//
// Raft can be told to do this by one message alone, with which a leader hands its leadership over, so this node sends that message to itself. The
// voters then vote although they believe to have a leader; whoever calls this knows that their leader is gone.
func (t *Transport) StandForElection(still func() bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended || t.waiting > 0 || !still() {
		return false
	}
	q := t.net.received.Get().(*peerRequest)
	q.head, q.size, q.command = wireHead{}, 0, &raft.TimeoutNowRequest{RPCHeader: t.header()}
	t.waiting++
	t.order <- q
	t.consume <- raft.RPC{Command: q.command, RespChan: q.answer}
	return true
}

// header begins a message that the transport makes in place of Raft.
func (t *Transport) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: t.self, Addr: t.self}
}

// answer sends what Raft answers. It runs on a goroutine of its own.
func (t *Transport) answer() {
	for {
		var q *peerRequest
		select {
		case q = <-t.order:
		case <-t.closed:
			t.refuseAll()
			return
		}
		select {
		case a := <-q.answer:
			t.afterSnapshot(q, a)
			t.answered(q, t.syncBefore(q, a))
		case <-t.closed:
			q.conclude(raft.RPCResponse{Error: ErrNoGroup})
			t.refuseAll()
			return
		}
	}
}

func (t *Transport) refuseAll() {
	for {
		select {
		case q := <-t.order: // Raft may still hold it, so it is not used again
			q.conclude(raft.RPCResponse{Error: ErrNoGroup})
		default:
			return
		}
	}
}

func (t *Transport) answered(q *peerRequest, a raft.RPCResponse) {
	t.mu.Lock()
	t.waiting--
	t.bytes -= q.size
	t.syncing.answered(&q.append)
	if len(q.append.Entries) > 0 {
		t.busy = busyFollower{}
	}
	t.mu.Unlock()
	if t.throttle(q, a) {
		return
	}
	q.conclude(a)
	q.release(t.net)
}

// conclude sends the answer to a request.
func (q *peerRequest) conclude(a raft.RPCResponse) {
	switch {
	case q.conn == nil: // see StandForElection
	case q.stream != nil:
		q.stream.answer <- a
	case a.Error != nil:
		q.conn.reply(q.head, a.Error)
	default:
		q.conn.reply(q.head, a.Response)
	}
}

// Consumer returns the requests of other nodes, heartbeats included.
func (t *Transport) Consumer() <-chan raft.RPC { return t.consume }

// LocalAddr returns the node's id.
func (t *Transport) LocalAddr() raft.ServerAddress { return raft.ServerAddress(t.self) }

// EncodePeer returns the node's id, whatever the address.
func (t *Transport) EncodePeer(id raft.ServerID, _ raft.ServerAddress) []byte {
	if string(id) == string(t.self) {
		return t.self
	}
	return []byte(id)
}

// DecodePeer is the inverse of EncodePeer.
func (t *Transport) DecodePeer(b []byte) raft.ServerAddress { return raft.ServerAddress(b) }

// SetHeartbeatHandler does nothing: heartbeats reach Raft as all other requests do. A handler would change its term and
// state from another goroutine while it appends a client's entry.
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {}

// AppendEntriesPipeline says that there is no pipeline: one answer that fails can stop it for ever.
func (t *Transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// AppendEntries implements raft.Transport. It may send fewer or more entries than asked, and says
// so in args, where Raft looks up how far it has come.
//
// Raft reads the log for it entry by entry, and may follow another leader meanwhile, which replaces entries. It takes on that leader's
// term first. So all that is in args is of one log, that of the term, if that is the term still.
func (t *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) error {
	class := classControl
	if len(args.Entries) > 0 {
		class = classBulk
		entries, err := t.batch(args.Entries)
		if err != nil {
			return fmt.Errorf("%s: %w", id, err)
		}
		args.Entries = entries
	}
	if !heartbeat(args) {
		if t.resting.hold(t, id, args) {
			*resp = raft.AppendEntriesResponse{Term: args.Term, LastLog: args.PrevLogEntry, Success: true}
			return nil
		}
		if err := t.waitForPeer(t.net.ctx, id, target, class, args.Term); err != nil {
			return fmt.Errorf("%s: %w", id, err)
		}
		if r := t.bound.Load(); r != nil && r.CurrentTerm() != args.Term {
			return fmt.Errorf("%s: %w", id, errTermPassed)
		}
	}
	sent := time.Now()
	err := t.ask(id, target, class, RPCAppendEntries, args, resp)
	if err != nil {
		return err
	}
	if resp.Success {
		if err := t.syncSent(args); err != nil {
			return err
		}
	}
	spare := len(args.Entries) > 0 && resp.Success && t.spare(id, args)
	now := time.Now()
	t.copies.answered(id, args, resp, now)
	if t.notices.answered(id, args, resp, now) && t.bound.Load() != nil {
		t.net.start(func() { t.tellCommitted(id) })
	}
	if spare {
		t.pauses.pause(id, sent)
	}
	return nil
}

// RequestVote implements raft.Transport.
func (t *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest,
	resp *raft.RequestVoteResponse) error {
	return t.ask(id, target, classControl, RPCRequestVote, args, resp)
}

// RequestPreVote implements raft.WithPreVote. Raft takes one error's text for consent; no error here has it.
func (t *Transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest,
	resp *raft.RequestPreVoteResponse) error {
	if t.abstains() {
		return errAbstains
	}
	err := t.ask(id, target, classControl, RPCRequestPreVote, args, resp)
	if err != nil && strings.Contains(err.Error(), "unexpected command") {
		return fmt.Errorf("%s: %w", id, ErrRefused)
	}
	return err
}

// TimeoutNow implements raft.Transport.
func (t *Transport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest,
	resp *raft.TimeoutNowResponse) error {
	return t.ask(id, target, classControl, RPCTimeoutNow, args, resp)
}

var (
	errGroupClosed = errors.New("the group's transport is closed")
	errTermPassed  = errors.New("the term has passed in which this was to be sent")
)

// ask sends one of Raft's requests and waits for the answer.
func (t *Transport) ask(id raft.ServerID, target raft.ServerAddress, class connClass, kind RPCKind, args, resp any) error {
	n := t.net
	l, err := n.link(linkKey{node: string(id), class: class})
	if err != nil {
		return err
	}
	c := l.current()
	if c == nil {
		if c, err = t.connect(l, target); err != nil {
			return err
		}
	}
	p := n.pending.Get().(*pendingCall)
	p.message, p.within = resp, n.limits.RequestTimeout
	if kind == RPCTimeoutNow {
		p.within = n.limits.HandoverTimeout
	}
	var request uint32
	a, appends := args.(*raft.AppendEntriesRequest)
	if appends && heartbeat(a) {
		request, err = n.heartbeats.start(t, c, a, p)
	} else {
		request, err = c.start(kind, t.group, args, p)
	}
	if err == nil {
		if appends && t.sendsFirst(a) {
			_ = t.syncSent(a) // while the follower syncs; AppendEntries gets the error again
		}
		select {
		case err = <-p.done:
		case <-t.closed:
			if c.take(request) != nil {
				err = errGroupClosed
			} else {
				err = <-p.done
			}
		}
	}
	p.message = nil
	n.pending.Put(p)
	if err != nil {
		return fmt.Errorf("%s: %w", id, err)
	}
	return nil
}

func (t *Transport) connect(l *link, target raft.ServerAddress) (*outConn, error) {
	ctx, cancel := context.WithTimeout(t.net.ctx, t.net.limits.RequestTimeout)
	defer cancel()
	return l.connect(ctx, string(target), t.closed)
}
