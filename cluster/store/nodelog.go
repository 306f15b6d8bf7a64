package store

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/internal/aligned"
)

// markInterval is how often the log is asked to note what is synced.
const markInterval = time.Second

// errLogClosed is what the log stores return after Close.
var errLogClosed = errors.New("the log is closed")

// NodeLog keeps the logs of all groups of a node in one set of files. One sync serves all groups that wait for one.
type NodeLog struct {
	// BeforeLargeRead is told the memory that reading an entry is about to take. It may be nil, and is
	// set before the groups use the log.
	BeforeLargeRead func(bytes int64)

	log  *aof.Shared
	fail Failure

	mu     sync.Mutex // guards groups; taken before any GroupLog.mu
	groups map[uint16]*GroupLog

	stop      chan struct{}
	done      chan struct{}
	closeOnce sync.Once
	closeErr  error
}

// OpenNodeLog opens the log in a directory, or begins one. If a machine has crashed, what was not synced at the end is cut off; anything else that is
// not as it was written is refused. fatal is called at most once, when the log cannot be trusted any more.
func OpenNodeLog(o aof.Options, fatal func(error)) (*NodeLog, aof.Report, error) {
	s := &NodeLog{
		fail: NewFailure(fatal), groups: map[uint16]*GroupLog{},
		stop: make(chan struct{}), done: make(chan struct{}),
	}
	found := map[uint16]*replayed{}
	log, report, err := aof.OpenShared(o, func(h aof.Header, payload []byte, at aof.Place) error {
		r, err := decodeRecord(&h, payload)
		if err != nil {
			return err
		}
		if found[h.Group] == nil {
			found[h.Group] = &replayed{places: map[uint64]aof.Place{}}
		}
		found[h.Group].take(&r, at)
		return nil
	})
	if err != nil {
		return nil, report, err
	}
	for id, p := range found {
		if err := p.finish(s.Group(id)); err != nil {
			return nil, report, errors.Join(err, log.Close())
		}
	}
	s.log = log
	go s.run()
	return s, report, nil
}

// run notes what is synced. It first syncs the entries that a leader could not send to anybody.
func (s *NodeLog) run() {
	defer close(s.done)
	for {
		var err error
		select {
		case <-s.stop:
			return
		case <-time.After(aligned.Next(markInterval)):
			if err = s.log.Sync(s.log.Written()); err == nil {
				err = s.log.Mark()
			}
		}
		if err != nil {
			_ = s.fail.Set(fmt.Errorf("log: %w", err))
			<-s.stop
			return
		}
	}
}

// Group returns the log of a group, which is empty if there never was one.
func (s *NodeLog) Group(id uint16) *GroupLog {
	s.mu.Lock()
	defer s.mu.Unlock()
	g := s.groups[id]
	if g == nil {
		g = &GroupLog{logs: s, id: id}
		s.groups[id] = g
	}
	return g
}

// Size is how many bytes the log takes. That includes entries which no group needs any more, but which share a file with others that are needed.
func (s *NodeLog) Size() int64 { return s.log.Size() }

// Syncs tells how long the syncs of the files take.
func (s *NodeLog) Syncs() aof.TimingStats { return s.log.Syncs() }

// Progress returns how many records were written, and how many of them are synced.
func (s *NodeLog) Progress() (written, synced uint64) { return s.log.Written(), s.log.Synced() }

// Waiting returns for how long a write or sync under way has waited for the disk.
func (s *NodeLog) Waiting() time.Duration { return s.log.Waiting() }

// HasRoom reports whether the disk has room to append so many bytes.
func (s *NodeLog) HasRoom(bytes int64) bool { return s.log.HasRoom(bytes) }

// Ready says why this node should not lead any more before its disk is full, or nil.
func (s *NodeLog) Ready() error {
	if err := s.fail.Err(); err != nil {
		return err
	}
	return s.log.Ready()
}

const (
	// moveGain is how many bytes of the log must become free for each that is written again.
	moveGain = 8
	// maxMove is how many bytes are written again at a time, while the group whose they are waits.
	maxMove = 1 << 20
)

// drop drops the segments that no group needs, after one group has dropped entries. A group in which little happens would keep everything that the
// others have written since its oldest entry. So its entries are written again at the end of the log, once they are small beside what they keep. The
// log is never much longer than moveGain times what the groups need of it.
func (s *NodeLog) drop(dropped *GroupLog) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	// Taken first: what is appended after this is above it, whichever group it is of.
	written := s.log.Written() + 1
	need := min(written, dropped.needs())
	before := s.worthMoving(need)
	for _, g := range s.groups {
		if g == dropped {
			continue
		}
		if err := g.move(before); err != nil {
			return err
		}
		need = min(need, g.needs())
	}
	return s.log.Drop(need)
}

// worthMoving returns the segment, at most the one of goal, up to which it gains most to move all entries out of the way. Called with mu held.
func (s *NodeLog) worthMoving(goal uint64) (before uint64) {
	needed := map[uint64]int64{}
	for _, g := range s.groups {
		g.sizes(needed)
	}
	gain, most := int64(0), int64(0)
	for _, seg := range s.log.Droppable(goal) {
		if gain += seg.Size - moveGain*needed[seg.First]; gain > most {
			before, most = seg.First+1, gain
		}
	}
	return before
}

// sizes adds to each segment's bytes those of the group's entries in it.
func (g *GroupLog) sizes(segments map[uint64]int64) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	size := int64(0)
	for i, at := range g.places {
		size += at.Size
		if i+1 == len(g.places) || g.places[i+1].Segment != at.Segment {
			segments[at.Segment] += size
			size = 0
		}
	}
}

// needs returns the lowest segment that an entry is in; if there is none, the highest number. With some of what was cut off gone and some
// not, the log would have a hole after a restart.
func (g *GroupLog) needs() (segment uint64) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	segment = math.MaxUint64
	for _, places := range [][]aof.Place{g.places, g.cutOff} {
		for _, at := range places {
			segment = min(segment, at.Segment)
		}
	}
	return segment
}

// move writes the entries again that are in segments before one. It ends early when the group stores or drops entries. What others
// store meanwhile waits for the sync of one piece at most.
func (g *GroupLog) move(before uint64) error {
	for {
		position, err := g.movePiece(before)
		if err != nil || position == 0 {
			return err
		}
		if err := g.logs.log.Sync(position); err != nil {
			return err
		}
	}
}

// movePiece writes some of them again. It returns 0 if there were none.
func (g *GroupLog) movePiece(before uint64) (position uint64, err error) {
	if !g.storing.TryLock() {
		return 0, nil
	}
	defer g.storing.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.batch.Reset()
	var moved []int
	for i, size := 0, int64(0); i < len(g.places) && size < maxMove; i++ {
		if g.places[i].Segment >= before {
			continue
		}
		if err := g.addCopy(g.first+uint64(i), g.places[i]); err != nil {
			return 0, err
		}
		size += g.places[i].Size
		moved = append(moved, i)
	}
	if len(moved) == 0 {
		return 0, nil
	}
	if position, err = g.logs.log.Append(&g.batch); err != nil {
		return 0, err
	}
	g.batch.Places(func(at aof.Place) {
		g.places[moved[0]] = at
		moved = moved[1:]
	})
	return position, nil
}

// addCopy adds the entry at a place to batch.
func (g *GroupLog) addCopy(index uint64, at aof.Place) error {
	h, payload, err := g.logs.log.Read(at, nil)
	if err != nil {
		return err
	}
	if r, err := decodeRecord(&h, payload); err != nil || h.Group != g.id || r.log.Index != index {
		return fmt.Errorf("frame %d is not entry %d of group %d: %w", h.Index, index, g.id, err)
	}
	payload[0] = recordCopy
	return g.batch.Add(g.id, h.Term, payload)
}

// Close syncs and closes the log. It may be called twice.
func (s *NodeLog) Close() error {
	s.closeOnce.Do(func() {
		close(s.stop)
		<-s.done
		s.closeErr = s.log.Close()
	})
	return s.closeErr
}

// failed ends the log with an error of its files. After Close it does not: Raft may still ask then.
func (s *NodeLog) failed(err error) error {
	if errors.Is(err, aof.ErrClosed) {
		return errLogClosed
	}
	return s.fail.Set(err)
}
