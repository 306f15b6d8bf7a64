package session

import (
	"context"

	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// ErrRulesStay answers CLUSTER SLOTRULES OFF when it is too late.
const ErrRulesStay resp.Error = "ERR slot rules cannot be turned off with several shards"

// SplitActions are ClusterActions that can split a shard.
type SplitActions interface {
	// Split gives the slots from first to last a shard of their own, and returns its number.
	Split(ctx context.Context, first, last int, force bool) (group int, err error)
}

// Surveyor prepares the shards that this node leads for a split. Its methods are called without the
// lock, and take it for a millisecond at a time.
type Surveyor interface {
	// Survey scans a shard for obstacles, and measures the keys in a range of its slots.
	Survey(ctx context.Context, shard int, r slots.Range) (Survey, error)
	// SetSlotRules turns the slot rules of the only shard on or off.
	SetSlotRules(ctx context.Context, on bool) error
}

// Survey is the result of Surveyor.Survey.
type Survey struct {
	Size         machine.SlotSize
	ShardKeys    int64
	Obstacles    []Obstacle // the first ones
	NumObstacles int64
}

// Obstacle says what is in the way of a split, and how to remove it.
type Obstacle struct {
	Reason string `json:"reason"`
	Remedy string `json:"remedy"`
}

// SlotRules reports whether the keys of a command must share a slot in the cluster t.
func (n *Node) SlotRules(t *Topology) bool { return !t.whole || n.Machine.SlotRules() }

// Splitting reports whether a split is under way.
func (t *Topology) Splitting() bool { return t.Split.To != 0 }

// SlotSet returns the slots of the shard.
func (s *ClusterShard) SlotSet() (set slots.Set) {
	for _, r := range s.Slots {
		set = append(set, slots.Range{First: r.From, Last: r.To})
	}
	return set
}

// Moved ends the watches of the keys that a split has moved to another shard, and makes the
// transactions of their sessions fail.
func (x *Watches) Moved(given slots.Set) {
	for k, sessions := range x.keys {
		if !given.Has(machine.Slot([]byte(k.Key))) {
			continue
		}
		for s := range sessions {
			x.spoil(s)
			delete(s.Watching, k)
		}
		delete(x.keys, k)
	}
}

// NoteRest records a ReplySpan for the output that was written while there was only one shard.
func (s *Session) NoteRest(shards uint64) {
	answers := s.Answers
	for i := range s.ReplySpans {
		answers -= s.ReplySpans[i].Answers
	}
	if s.W.Len() > 0 {
		s.Note(shards, answers, false)
	}
}
