package store

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/slots"
)

// SplitOps returns Entry.Ops for an EntrySplit. After the room for the header comes a text: the
// child's group, the parent's slots and the child's slots, with spaces between them.
func SplitOps(s journal.Split) []byte {
	return fmt.Appendf(make([]byte, EntryHeader), "%d %s %s", s.Child+FirstShard, s.Keep, s.Give)
}

// Split decodes an EntrySplit that DecodeEntry has returned.
func (e *Entry) Split() (journal.Split, error) {
	if words := strings.SplitN(string(e.Ops), " ", 3); len(words) == 3 {
		group, groupErr := strconv.Atoi(words[0])
		keep, keepErr := slots.Parse(words[1])
		give, giveErr := slots.Parse(words[2])
		shared := slices.ContainsFunc(give, func(r slots.Range) bool { return keep.Without(r).Len() < keep.Len() })
		if errors.Join(groupErr, keepErr, giveErr) == nil && group > FirstShard && group <= MaxShards &&
			keep != nil && give != nil && !shared {
			return journal.Split{Child: group - FirstShard, Keep: keep, Give: give}, nil
		}
	}
	return journal.Split{}, fmt.Errorf("log entry with the impossible split %.100q", e.Ops)
}

var (
	// ErrNoSplits is the error for a split entry in a group whose state cannot be split.
	ErrNoSplits = errors.New("the log has a split, but the state cannot be split")
	// ErrChildBuilt ends a Replay that has reached the split of its Child.
	ErrChildBuilt = errors.New("the state is that of the child now")
)

// Replay applies a group's log entries to a state that is being built.
type Replay struct {
	Into  journal.State
	Chain Chain
	// Child is the index of a child shard whose initial state is built instead of the group's own,
	// or 0.
	Child int
	// Passed is called for each split after which the replay continues. It may be nil.
	Passed func(child int, index uint64)
}

// Entry applies the next entry.
func (r *Replay) Entry(log *raft.Log) error {
	if log.Type != raft.LogCommand {
		return nil
	}
	e, err := DecodeEntry(log.Data)
	switch {
	case err != nil:
		return fmt.Errorf("entry %d: %w", log.Index, err)
	case !r.Chain.Counts(&e), e.Kind == EntryStart:
		return nil
	case e.Kind == EntryFrames:
		return r.Into.Commit(e.Ops)
	}
	s, err := e.Split()
	if err != nil {
		return err
	}
	into, ok := r.Into.(journal.Divisible)
	if !ok {
		return ErrNoSplits
	}
	if err := into.Split(s, s.Child == r.Child); err != nil {
		return err
	}
	if s.Child == r.Child {
		return ErrChildBuilt
	}
	if r.Passed != nil {
		r.Passed(s.Child, log.Index)
	}
	return nil
}
