package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// noteBytes bounds what waits to be told to one node; what comes beyond is dropped.
	noteBytes = 8 << 20
	// noteBatch is how much is told at once. One note may be larger, up to what a call carries.
	noteBatch = 1 << 20
	// noteWithin bounds the telling of one batch.
	noteWithin = 2 * time.Second
	noteHead   = 16
)

// broadcasts are messages that this node sends to all other members, at most once and in the order in which they were given. It does not know what
// they mean, and keeps them nowhere: a node that is away, or does not take a message in time, never gets it.
//
// There is one batch at a time on its way to each node, and what is given meanwhile is the next batch. So there are as many calls as the way and the node
// allow, and nobody waits for them.
type broadcasts struct {
	life uint64 // of this process, random: numbers of batches are its own

	mu    sync.Mutex // guards what follows
	peers map[string]*outbox
	heard map[string]*inbox

	told, dropped atomic.Int64 // notes for one node each
}

// outbox is what waits to be sent to one node.
type outbox struct {
	waiting [][]byte
	bytes   int
	running bool // its goroutine
	number  uint64
}

// inbox remembers what came last from one node. A batch that comes after a later one is dropped, so that the messages keep their order.
type inbox struct {
	mu     sync.Mutex // held while a batch is handed over
	life   uint64
	number uint64
}

func (s *broadcasts) init() {
	s.life = rand.Uint64()
	s.peers, s.heard = map[string]*outbox{}, map[string]*inbox{}
}

// close returns when Tell starts no goroutine any more. The node's context has ended.
func (s *broadcasts) close() {
	s.mu.Lock() // who is in Tell has looked at the context already, perhaps
	defer s.mu.Unlock()
	clear(s.peers)
}

// Tell gives b to all other members (NodeOptions.Told), if they take it. It never waits; b is not to be changed any more.
func (n *Node) Tell(b []byte) { n.TellEach(func(string) []byte { return b }) }

// TellEach is Tell with a note for each member's id. An empty note is not sent.
func (n *Node) TellEach(note func(id string) []byte) {
	others := n.others(n.host.committed.Load())
	s := &n.broadcasts
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.peers) > len(others) {
		s.forget(others)
	}
	for _, id := range others {
		b := note(id)
		if len(b) == 0 {
			continue
		}
		p := s.peers[id]
		if p == nil {
			p = &outbox{}
			s.peers[id] = p
		}
		if p.bytes+len(b) > noteBytes || len(b) > n.net.CallBytes()-noteHead || n.ctx.Err() != nil {
			s.dropped.Add(1)
			continue
		}
		p.waiting, p.bytes = append(p.waiting, b), p.bytes+len(b)
		if !p.running {
			p.running = true
			n.running.Go(func() { n.tellNode(id, p) })
		}
	}
}

// forget drops what waits for nodes that are no members any more.
func (s *broadcasts) forget(members []string) {
	for id, p := range s.peers {
		gone := true
		for _, member := range members {
			gone = gone && member != id
		}
		if gone && !p.running {
			delete(s.peers, id)
		}
	}
}

// Notes returns how many notes other nodes took and how many they never will, counted for each of them.
func (n *Node) Notes() (told, dropped int64) {
	return n.broadcasts.told.Load(), n.broadcasts.dropped.Load()
}

// tellNode tells one node what waits for it, until nothing does.
func (n *Node) tellNode(id string, p *outbox) {
	for {
		batch, count := n.broadcasts.next(p)
		if count == 0 {
			return
		}
		ctx, cancel := context.WithTimeout(n.ctx, noteWithin)
		_, err := n.net.Call(ctx, id, callNotes, batch)
		cancel()
		if err != nil {
			n.broadcasts.dropped.Add(count) // perhaps it was heard; telling it again would not be at most once
			continue
		}
		n.broadcasts.told.Add(count)
	}
}

// next takes the next batch, or ends the goroutine that asks.
func (s *broadcasts) next(p *outbox) (batch []byte, count int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(p.waiting) == 0 {
		p.running, p.waiting = false, nil
		return nil, 0
	}
	p.number++
	batch = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, s.life), p.number)
	for len(p.waiting) > 0 && (count == 0 || len(batch)+len(p.waiting[0]) <= noteBatch) {
		b := p.waiting[0]
		batch = append(batch, b...)
		p.waiting[0] = nil
		p.waiting, p.bytes = p.waiting[1:], p.bytes-len(b)
		count++
	}
	return batch, count
}

// takeBroadcast answers callNotes.
func (n *Node) takeBroadcast(_ context.Context, from string, payload []byte) ([]byte, error) {
	if len(payload) < noteHead {
		return nil, errors.New("notes without a head")
	}
	life, number := binary.LittleEndian.Uint64(payload), binary.LittleEndian.Uint64(payload[8:])
	s := &n.broadcasts
	s.mu.Lock()
	h := s.heard[from]
	if h == nil {
		h = &inbox{}
		s.heard[from] = h
	}
	s.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	if life != h.life {
		h.life, h.number = life, 0
	}
	if number <= h.number {
		return nil, errors.New("notes that come after later ones")
	}
	h.number = number
	if n.options.Told != nil {
		n.options.Told(payload[noteHead:])
	}
	return nil, nil
}
