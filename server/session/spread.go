package session

import (
	"encoding/binary"
	"slices"

	"github.com/streamd/streamd/server/machine"
)

// Messenger tells other nodes of what is published here. Its methods are safe without the node's lock and never wait.
type Messenger interface {
	// Tell gives b to all other nodes of the cluster, at most once and in the order of the calls. b is not to be changed any more.
	Tell(b []byte)
	// Notes returns how many times another node took what it was told, and how many times it did not.
	Notes() (told, dropped int64)
}

// maxOutbox bounds the messages of one round for other nodes.
const maxOutbox = 4<<20 - 1<<10

// Spread puts a message into what other nodes are told at the end of the round, once all that the round did is committed.
func (n *Node) Spread(channel, payload []byte) { n.spread(channel, payload, 0) }

// ShardMessagesLevel is the feature level from which the messages of shard channels reach other nodes.
const ShardMessagesLevel = 7

// shardMessage is set in the length of a shard channel's name.
const shardMessage = 1 << 31

// SpreadShard is Spread for a shard channel.
func (n *Node) SpreadShard(channel, payload []byte) {
	if t := n.Topology.Load(); t != nil && t.Level >= ShardMessagesLevel {
		n.spread(channel, payload, shardMessage)
	}
}

func (n *Node) spread(channel, payload []byte, flags uint32) {
	t := n.Topology.Load()
	if n.Messenger == nil || t == nil || len(t.Nodes) < 2 {
		return
	}
	if len(n.outbox)+len(channel)+len(payload)+8 > maxOutbox {
		n.Stats.MessagesDropped++
		return
	}
	n.outbox = append(binary.LittleEndian.AppendUint32(n.outbox, uint32(len(channel))|flags), channel...)
	n.outbox = append(binary.LittleEndian.AppendUint32(n.outbox, uint32(len(payload))), payload...)
}

// TakeOutbox returns what Spread gathered, nil for nothing.
func (n *Node) TakeOutbox() []byte {
	b := n.outbox
	n.outbox = nil
	return b
}

// Heard publishes the messages that another node's Spread gathered to the clients of this one. What cannot be understood ends it.
func (n *Node) Heard(b []byte) {
	for m := range spreadMessages(b).all {
		n.Stats.MessagesHeard++
		if m.sharded {
			n.PubSub.PublishShard(m.channel, m.payload)
		} else {
			n.PubSub.Publish(m.channel, m.payload)
		}
	}
	n.pushes.deliver()
}

// MessagesFor returns those of the messages in b for which a node may have subscribers. It needs no
// lock.
func (n *Node) MessagesFor(node string, b []byte) (kept []byte) {
	t := n.Topology.Load()
	at := t.Find(node)
	if t.Whole() || at == t.Master() && n.Settings.StandalonePort() != 0 {
		return b
	}
	holds := func(shard int) bool {
		return shard >= 0 && slices.ContainsFunc(t.Shards[shard].Replicas, func(r Replica) bool { return r.Node == at })
	}
	skipped := false
	for m := range spreadMessages(b).all {
		switch {
		case m.sharded && !holds(t.ShardOf(machine.Slot(m.channel))):
			skipped = true
		case skipped:
			kept = append(kept, m.encoded...)
		default: // all nodes share these bytes
			kept = slices.Clip(b[:len(kept)+len(m.encoded)])
		}
	}
	return kept
}

// spreadMessages are the bytes that Spread gathers.
type spreadMessages []byte

type spreadMessage struct {
	encoded, channel, payload []byte
	sharded                   bool
}

// all yields the messages up to the first that is cut short.
func (b spreadMessages) all(yield func(spreadMessage) bool) {
	for len(b) >= 8 {
		head := binary.LittleEndian.Uint32(b)
		middle := 4 + uint64(head&^shardMessage)
		if middle+4 > uint64(len(b)) {
			return
		}
		end := middle + 4 + uint64(binary.LittleEndian.Uint32(b[middle:]))
		if end > uint64(len(b)) || !yield(spreadMessage{b[:end], b[4:middle], b[middle+4 : end], head&shardMessage != 0}) {
			return
		}
		b = b[end:]
	}
}
