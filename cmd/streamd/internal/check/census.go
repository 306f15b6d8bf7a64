package check

import (
	"fmt"
	"io"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
)

// stateCounts has the number of entries and keys in a state.
type stateCounts struct{ entries, keys int64 }

func (h stateCounts) String() string {
	return cli.Count(h.entries, "entry", "entries") + " in " + cli.Count(h.keys, "key", "keys")
}

// census counts the data in a damaged log twice: first up to the damage, then including the intact
// frames after it. Those frames are applied to a state that lacks the damaged frames, so the second
// count can be too low, but never too high.
type census struct {
	state  *machine.Machine // nil if nothing was damaged
	kept   stateCounts
	frames int64 // intact frames after the damage
	failed error // error from building the state

	files  *bundles.Store         // nil in a directory without bundles
	atKept func(*machine.Machine) // if not nil, is called with the state that a repair keeps
	named  []bundles.Name         // bundles that the snapshot needs
}

func (c *census) visitor() *aof.Visitor {
	return &aof.Visitor{
		Begin: func() {
			*c = (census{state: machine.New(1), files: c.files, atKept: c.atKept})
			if c.files != nil {
				c.state.UseBundles(c.files.Source())
			}
		},
		Restore: func(r io.Reader, _ uint64) error {
			err := c.state.Restore(r)
			c.named = c.state.BundleNames()
			return err
		},
		Apply: func(payload []byte, _ uint64) error {
			if c.failed == nil {
				c.failed = c.replay(payload)
			}
			return nil
		},
		Kept: func() {
			if c.failed != nil {
				return // an op may be half done
			}
			c.kept = measure(c.state)
			if c.atKept != nil {
				c.atKept(c.state)
			}
		},
		Lost: func(payload []byte, _ uint64) { c.lost(payload) },
	}
}

func (c *census) replay(ops []byte) error {
	return bundles.Catch(func() error { return c.state.Replay(ops) })
}

// lost applies the ops of a frame that follows the damage. It stops at the first op that needs
// missing data.
func (c *census) lost(payload []byte) {
	defer func() { _ = recover() }() // an op may panic because data is missing
	c.frames++
	if c.files == nil || c.failed != nil {
		_ = c.state.Replay(payload)
		return
	}
	c.state.Savepoint()
	if c.replay(payload) != nil {
		c.state.Rollback()
	} else {
		c.state.Release()
	}
}

// text describes what a repair keeps and loses, "" if nothing was damaged.
func (c *census) text(keeps, loses string) string {
	switch {
	case c.state == nil:
		return ""
	case c.failed != nil:
		return "not counted: " + c.failed.Error()
	case c.frames == 0:
		return fmt.Sprintf("%s %v: all that can be read", keeps, c.kept)
	}
	all := measure(c.state)
	lost := stateCounts{max(0, all.entries-c.kept.entries), max(0, all.keys-c.kept.keys)}
	return fmt.Sprintf("%s %v, and %s %s and %s after the damage, in %s", keeps, c.kept, loses,
		cli.Count(lost.entries, "entry", "entries"), cli.Count(lost.keys, "key", "keys"), cli.Count(c.frames, "frame", "frames"))
}

func measure(m *machine.Machine) (h stateCounts) {
	var all streams.Overview
	for db := range m.Databases() {
		h.keys += m.Len(db)
		for from, more := uint64(0), true; more; more = from != 0 {
			from = all.Step(m, db, from, 1<<16, 0)
		}
	}
	h.entries = all.Totals().Entries
	return h
}
