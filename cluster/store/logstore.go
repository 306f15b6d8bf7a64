package store

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof"
)

// GroupLog is the log of one group: a raft.LogStore without gaps. It keeps where each entry is, and the newest entries, which are
// what replication and the state machine ask for.
//
// What StoreLogs is given it keeps: Data and Extensions must not change afterwards.
type GroupLog struct {
	logs *NodeLog
	id   uint16

	snapshots *Snapshots    // set before Raft starts; nil: entries are dropped as asked
	trail     int           // how many entries are kept for nodes that are behind
	masked    atomic.Uint64 // see MaskSnapshotEnd; 0: nothing
	kept      atomic.Uint64 // see Keep; 0: nothing
	maxTrail  atomic.Int64  // see LimitTrail

	late    lateSyncs
	storing sync.Mutex // one StoreLogs or DeleteRange at a time; taken before mu
	batch   aof.Batch  // guarded by storing

	mu     sync.RWMutex // guards what follows
	first  uint64       // index of places[0]
	places []aof.Place
	tail   tail
	cutOff []aof.Place // of entries that were cut off at the end, and come back after a restart until another takes their place
}

// replayed is what opening the log has found of a group so far. It may have holes: an entry whose segment was dropped comes later, as a copy.
type replayed struct {
	places map[uint64]aof.Place
	last   uint64
}

func (p *replayed) take(r *record, at aof.Place) {
	index := r.log.Index
	switch r.kind {
	case recordTrim:
		for i := range p.places {
			if i < index {
				delete(p.places, i)
			}
		}
		if len(p.places) == 0 {
			p.last = 0
		}
		return
	case recordEntry:
		for ; p.last > index; p.last-- {
			delete(p.places, p.last)
		}
	}
	p.places[index], p.last = at, max(p.last, index)
}

// finish makes it the group's log.
func (p *replayed) finish(g *GroupLog) error {
	for index := p.last; len(p.places) > 0; index-- {
		at, ok := p.places[index]
		if !ok {
			return fmt.Errorf("group %d: entry %d is missing between others, the last of which is %d", g.id, index, p.last)
		}
		g.first, g.places = index, append(g.places, at)
		delete(p.places, index)
	}
	slices.Reverse(g.places)
	return nil
}

// last is the index of the last entry, one less than first if there is none. Called with mu held.
func (g *GroupLog) last() uint64 { return g.first + uint64(len(g.places)) - 1 }

// trimFront forgets the entries below an index. Called with mu held.
func (g *GroupLog) trimFront(below uint64) {
	if len(g.places) == 0 || below <= g.first {
		return
	}
	if below > g.last() {
		g.first, g.places, g.cutOff = 0, nil, nil
		g.tail = tail{}
		return
	}
	g.places = g.places[below-g.first:]
	g.first = below
	g.tail.trimFront(below)
}

// IsMonotonic implements raft.MonotonicLogStore.
func (g *GroupLog) IsMonotonic() bool { return true }

// FirstIndex implements raft.LogStore.
func (g *GroupLog) FirstIndex() (uint64, error) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if len(g.places) == 0 {
		return 0, g.logs.fail.Err()
	}
	return g.first, g.logs.fail.Err()
}

// LastIndex implements raft.LogStore.
func (g *GroupLog) LastIndex() (uint64, error) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if len(g.places) == 0 {
		return 0, g.logs.fail.Err()
	}
	return g.last(), g.logs.fail.Err()
}

// GetLog implements raft.LogStore. Data and Extensions are not the caller's to change.
func (g *GroupLog) GetLog(index uint64, out *raft.Log) error { return g.read(index, out, nil) }

// read is GetLog with a buffer. An entry from the disk refers to buf if it fits.
func (g *GroupLog) read(index uint64, out *raft.Log, buf []byte) error {
	if err := g.logs.fail.Err(); err != nil {
		return err
	}
	at, ok := g.find(index, out)
	if !ok && g.getPlaceholder(index, out) {
		return nil
	}
	if !ok || out.Index == index {
		return notFoundUnless(ok)
	}
	if at.Size > largeEntryBytes && g.logs.BeforeLargeRead != nil {
		g.logs.BeforeLargeRead(at.Size)
	}
	h, payload, err := g.logs.log.Read(at, buf)
	var r record
	if err == nil {
		if r, err = decodeRecord(&h, payload); err == nil && (h.Group != g.id || r.kind == recordTrim || r.log.Index != index) {
			err = fmt.Errorf("frame %d is not entry %d of group %d", h.Index, index, g.id)
		}
	}
	if err != nil {
		// Dropped while it was read, which Raft's goroutines may do to each other.
		if now, ok := g.find(index, out); ok && now != at {
			return g.read(index, out, buf) // it was written again elsewhere
		} else if !ok || errors.Is(err, aof.ErrDropped) {
			return raft.ErrLogNotFound
		}
		return g.logs.failed(fmt.Errorf("read entry %d of group %d: %w", index, g.id, err))
	}
	*out = r.log
	return nil
}

func notFoundUnless(ok bool) error {
	if !ok {
		return raft.ErrLogNotFound
	}
	return nil
}

// find returns where an entry is; if it is in memory, it sets out to it, else to an empty entry.
func (g *GroupLog) find(index uint64, out *raft.Log) (at aof.Place, ok bool) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	*out = raft.Log{}
	if len(g.places) == 0 || index < g.first || index > g.last() {
		return aof.Place{}, false
	}
	if l := g.tail.get(index); l != nil {
		*out = *l
	}
	return g.places[index-g.first], true
}

// Entries calls fn with the entries from one index to another, both included. It stops at the first error.
func (g *GroupLog) Entries(from, to uint64, fn func(*raft.Log) error) error {
	for index := from; index <= to; index++ {
		var l raft.Log
		if err := g.GetLog(index, &l); err != nil {
			return fmt.Errorf("entry %d: %w", index, err)
		}
		if err := fn(&l); err != nil {
			return err
		}
	}
	return nil
}

// StoreLog implements raft.LogStore.
func (g *GroupLog) StoreLog(l *raft.Log) error { return g.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore. It writes once and syncs once. It does not sync if another
// group's sync has covered the write, or if the transport will (latesync.go). The entries follow
// the last one. If there is a gap, a snapshot has taken the place of all entries so far, and they
// are dropped.
func (g *GroupLog) StoreLogs(logs []*raft.Log) error {
	if err := g.logs.fail.Err(); err != nil || len(logs) == 0 {
		return err
	}
	if at := g.masked.Load(); at > 0 && len(logs) == 1 && logs[0].Index == at {
		return nil // the snapshot has it
	}
	g.storing.Lock()
	defer g.storing.Unlock()
	if err := g.fill(logs); err != nil {
		return err
	}
	position, err := g.write(logs)
	g.batch.Reset() // it may refer to large entries
	if err == nil && !g.leavesSync(logs, position) {
		err = g.logs.log.Sync(position)
	}
	if err != nil {
		return g.logs.failed(fmt.Errorf("store entry %d of group %d: %w", logs[0].Index, g.id, err))
	}
	// Another group may have seen its sync fail at the same time.
	return g.logs.fail.Err()
}

// fill makes batch of the entries. Called with storing held.
func (g *GroupLog) fill(logs []*raft.Log) error {
	g.batch.Reset()
	g.mu.RLock()
	first, empty, last := logs[0].Index, len(g.places) == 0, g.last()
	g.mu.RUnlock()
	if !empty && first <= last {
		return fmt.Errorf("entry %d of group %d: there are entries up to %d", first, g.id, last)
	}
	if !empty && first > last+1 {
		if err := g.addTrim(trimAll); err != nil {
			return err
		}
	}
	var head [recordHeader]byte
	for i, l := range logs {
		switch {
		case l.Index != first+uint64(i) || l.Index == 0 || l.Index == trimAll:
			return fmt.Errorf("entry %d of group %d at place %d of a batch from %d on", l.Index, g.id, i, first)
		case l.Term == 0:
			return fmt.Errorf("entry %d of group %d has no term", l.Index, g.id)
		}
		putRecordHeader(head[:], l)
		if err := g.batch.Borrow(g.id, l.Term, head[:], l.Extensions, l.Data); err != nil {
			return fmt.Errorf("entry %d of group %d: %w", l.Index, g.id, err)
		}
	}
	return nil
}

func (g *GroupLog) addTrim(below uint64) error {
	var head [recordHeader]byte
	putTrim(head[:], below)
	return g.batch.Add(g.id, 0, head[:])
}

// write appends batch and notes where the entries are, in one step. Otherwise NodeLog.drop could run in between and drop the segment that they are
// in. Nobody asks for the entries before StoreLogs has returned.
func (g *GroupLog) write(logs []*raft.Log) (position uint64, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	position, err = g.logs.log.Append(&g.batch)
	if err != nil {
		return 0, err
	}
	skip := g.batch.Len() - len(logs) // the trim
	if skip > 0 {
		g.trimFront(trimAll)
	}
	if len(g.places) == 0 {
		g.first = logs[0].Index
	}
	g.cutOff = nil
	g.batch.Places(func(at aof.Place) {
		if skip > 0 {
			skip--
			return
		}
		g.places = append(g.places, at)
	})
	for _, l := range logs {
		g.tail.add(l)
	}
	return position, nil
}

// trailBytes is how many bytes of entries are kept behind a snapshot, or as many as the snapshot has if that is more. A node that lacks more than
// that is better sent the snapshot.
const trailBytes = 64 << 20

// Behind tells the log which snapshots it continues. DeleteRange then keeps some of the entries that a snapshot replaces, for nodes that are a little
// behind. And GetLog knows the term of the entry that the newest snapshot ends with, even if the entry is not in the log.
//
// Raft asks for that term when it checks whether a leader's entries follow its own. Without an answer, a follower with entries of a deposed leader
// right behind its snapshot would refuse everything that a leader sends, the snapshot included.
func (g *GroupLog) Behind(s *Snapshots, entries int) { g.snapshots, g.trail = s, entries }

// KeepsTrail tells that DeleteRange decides how many entries stay, so that Raft need not keep any.
func (g *GroupLog) KeepsTrail() bool { return g.snapshots != nil }

// SnapshotEnd returns index and term of the entry that the newest snapshot ends with, zeros if there is no snapshot. Behind was called before.
func (g *GroupLog) SnapshotEnd() (index, term uint64) {
	index, term, _ = g.snapshots.Newest()
	return index, term
}

// MaskSnapshotEnd lets Raft store the entry that an installed snapshot ends with, until end is called. GetLog says that another entry is in its
// place, so Raft replaces that one, and StoreLogs drops what Raft stores there, since the snapshot has it. Why Raft has to do this is told where
// the transport hands it the entry (afterSnapshot).
func (g *GroupLog) MaskSnapshotEnd(index uint64) (end func()) {
	g.masked.Store(index)
	return func() { g.masked.Store(0) }
}

// Bytes is the size of the node's log, with what it holds of other groups.
func (g *GroupLog) Bytes() int64 { return g.logs.Size() }

// SnapshotBytes is the size of the group's newest snapshot. Behind was called before.
func (g *GroupLog) SnapshotBytes() int64 { return g.snapshots.bytes.Load() }

// getPlaceholder answers for the entry that the newest snapshot ends with, when that is not in the log. It is never sent to another node: a node that
// lacks it lacks the one before too. Only the very first entry has none before it, so for that there is no placeholder.
func (g *GroupLog) getPlaceholder(index uint64, out *raft.Log) bool {
	if g.snapshots == nil || index <= 1 {
		return false
	}
	at, term, _ := g.snapshots.Newest()
	if at != index {
		return false
	}
	g.mu.RLock()
	empty := len(g.places) == 0
	g.mu.RUnlock()
	if *out = *placeholder(index, term); empty && g.masked.Load() == index {
		out.Term = 0 // what Raft has there for all it knows is to be replaced; with entries behind it Raft knows the last
	}
	return true
}

// placeholder stands for the entry that a snapshot ends with.
func placeholder(index, term uint64) *raft.Log {
	return &raft.Log{Index: index, Term: term, Type: raft.LogNoop}
}

// dropBelow returns what DeleteRange(low, high) drops when it is asked for the first entries. Called with storing held.
func (g *GroupLog) dropBelow(low, high uint64) (below uint64, err error) {
	below = high + 1
	if g.snapshots == nil {
		return below, nil
	}
	index, term, size := g.snapshots.Newest()
	g.mu.RLock()
	first, last, begin := g.first, g.last(), g.keptBegin(size)
	g.mu.RUnlock()
	if index < first || index > last || low > index {
		return below, nil // the snapshot is ahead of everything, or the end is being cut off
	}
	var l raft.Log
	if err := g.GetLog(index, &l); err != nil || l.Term != term {
		return below, err // it came from another node, and all this is of a history that never was, from somewhere before it on
	}
	// What is behind it stays, although Raft wants it gone when the snapshot is another node's: this node may have confirmed it.
	return min(below, index+1, begin), nil
}

// trailBegin returns the first of the entries that are kept for nodes that are behind. Called with mu held.
func (g *GroupLog) trailBegin(most int64) uint64 {
	begin := len(g.places)
	for bytes := int64(0); begin > 0 && len(g.places)-begin < g.trail; begin-- {
		if bytes += g.places[begin-1].Size; bytes > most {
			break
		}
	}
	return g.first + uint64(begin)
}

// DeleteRange implements raft.LogStore: it drops the first or the last entries.
func (g *GroupLog) DeleteRange(low, high uint64) error {
	if err := g.logs.fail.Err(); err != nil {
		return err
	}
	g.storing.Lock()
	defer g.storing.Unlock()
	below, err := g.dropBelow(low, high)
	if err != nil {
		return err
	}
	g.mu.Lock()
	first, last := g.first, g.last()
	switch {
	case len(g.places) == 0 || low > high || high < first || low > last:
		g.mu.Unlock()
		return nil
	case low > first && high < last:
		g.mu.Unlock()
		return fmt.Errorf("entries %d to %d of group %d are neither the first nor the last of %d to %d", low, high, g.id, first, last)
	case low > first:
		g.cutOff = append(g.cutOff, g.places[low-first:]...)
		g.places = g.places[:low-first] // see recordEntry
		g.tail.trimBack(low)
		g.mu.Unlock()
		return nil
	case below <= first:
		g.mu.Unlock()
		return nil
	}
	g.mu.Unlock()
	if below > last {
		below = trimAll
	}
	return g.trim(below)
}

// clear drops all entries.
func (g *GroupLog) clear() error {
	g.storing.Lock()
	defer g.storing.Unlock()
	return g.trim(trimAll)
}

// trim drops the entries below an index, durably, and gives up the segments that nothing needs now. Called with storing held.
func (g *GroupLog) trim(below uint64) error {
	position, err := g.writeTrim(below)
	if err == nil {
		err = g.logs.log.Sync(position)
	}
	if err == nil {
		err = g.logs.drop(g)
	}
	if err != nil {
		return g.logs.failed(fmt.Errorf("drop the entries of group %d below %d: %w", g.id, below, err))
	}
	return g.logs.fail.Err()
}

// writeTrim forgets entries here and in the files in one step, as write does. If NodeLog.drop ran in between, entries would be missing after a
// restart.
func (g *GroupLog) writeTrim(below uint64) (position uint64, err error) {
	g.batch.Reset()
	if err := g.addTrim(below); err != nil {
		return 0, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if position, err = g.logs.log.Append(&g.batch); err == nil {
		g.trimFront(below)
	}
	return position, err
}
