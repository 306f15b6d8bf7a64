package session

import "encoding/binary"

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
	for len(b) > 0 {
		var parts [2][]byte
		publish := n.PubSub.Publish
		for i := range parts {
			if len(b) < 4 {
				return
			}
			size := binary.LittleEndian.Uint32(b)
			if i == 0 && size&shardMessage != 0 {
				size &^= shardMessage
				publish = n.PubSub.PublishShard
			}
			if uint64(len(b)-4) < uint64(size) {
				return
			}
			parts[i], b = b[4:4+size], b[4+size:]
		}
		n.Stats.MessagesHeard++
		publish(parts[0], parts[1])
	}
	n.pushes.deliver()
}
