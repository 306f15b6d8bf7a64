package peer

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"
)

// traffic counts the frames between this node and others.
type traffic struct {
	health RPCKind // see Options.HealthCall
	counts [len(messageTypes)]struct{ sent, received atomic.Int64 }
}

// messageTypes are the types that frames are counted by. Where Redis's bus has something of the kind, it is called the same.
var messageTypes = [...]string{
	"ping", "pong", "auth-req", "auth-ack", "mfstart", "append-req", "append-ack", "term-req", "term-ack", "snapshot", "call-req", "call-ack",
}

// Places in messageTypes of what asks; what answers comes behind it.
const (
	pings     = 0
	votes     = 2
	handovers = 4 // with what answers
	appends   = 5
	terms     = 7
	snapshots = 9 // likewise
	others    = 10
)

// typeOf returns the place in messageTypes of a frame's type.
func (t *traffic) typeOf(h wireHead) int {
	at := others
	switch h.kind {
	case rpcPing, t.health:
		at = pings
	case RPCRequestVote, RPCRequestPreVote:
		at = votes
	case RPCTimeoutNow:
		return handovers
	case RPCAppendEntries:
		at = appends
	case rpcTerm:
		at = terms
	case RPCInstallSnapshot, rpcSnapshotChunk, rpcSnapshotWait, rpcFile:
		return snapshots
	}
	if h.answer {
		at++
	}
	return at
}

// send and receive count a frame, unless t is nil.
func (t *traffic) send(h wireHead) {
	if t != nil {
		t.counts[t.typeOf(h)].sent.Add(1)
	}
}

func (t *traffic) receive(h wireHead) {
	if t != nil {
		t.counts[t.typeOf(h)].received.Add(1)
	}
}

// MessageCount is how many frames of a type this node has sent and received.
type MessageCount struct {
	Type           string
	Sent, Received int64
}

// Messages returns how many frames of each type this node has sent and received, without the types that never occurred, and the sums.
func (n *Net) Messages() (list []MessageCount, sent, received int64) {
	t := &n.traffic
	for i := range t.counts {
		c := &t.counts[i]
		m := MessageCount{messageTypes[i], c.sent.Load(), c.received.Load()}
		if m.Sent+m.Received > 0 {
			list = append(list, m)
		}
		sent, received = sent+m.Sent, received+m.Received
	}
	return list, sent, received
}

// LinkView is a connection with another node.
type LinkView struct {
	To               bool // this node made it
	Class            string
	Since            time.Time
	Buffered, Queued int64 // bytes: room for output, output waiting
}

// Links returns the connections with each node, in an order that does not change, and how often this node had to connect to each again.
func (n *Net) Links() (links map[string][]LinkView, again map[string]int64) {
	links, again = map[string][]LinkView{}, map[string]int64{}
	n.mu.Lock()
	var out []*link
	for k, l := range n.links {
		if k.node != "" && !k.guest {
			out = append(out, l)
		}
	}
	var in []*inConn
	for c := range n.inbound {
		if !c.guest {
			in = append(in, c)
		}
	}
	n.mu.Unlock()
	for _, l := range out {
		again[l.key.node] += max(l.made.Load()-1, 0)
		if c := l.current(); c != nil {
			links[l.key.node] = append(links[l.key.node], c.look(true, l.key.class))
		}
	}
	for _, c := range in {
		node := string(c.peer)
		links[node] = append(links[node], c.look(false, c.class))
	}
	for _, list := range links {
		slices.SortFunc(list, func(a, b LinkView) int {
			if a.To != b.To {
				if a.To {
					return -1
				}
				return 1
			}
			return cmp.Or(cmp.Compare(a.Class, b.Class), a.Since.Compare(b.Since))
		})
	}
	return links, again
}

func (c *wireConn) look(to bool, class connClass) LinkView {
	c.mu.Lock()
	defer c.mu.Unlock()
	queued := len(c.out) + borrowedBytes(c.texts)
	return LinkView{To: to, Class: class.String(), Since: c.since, Buffered: int64(cap(c.out) + cap(c.spare)), Queued: int64(queued)}
}
