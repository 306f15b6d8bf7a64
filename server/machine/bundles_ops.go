package machine

import (
	"encoding/binary"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// These ops change only where entries are stored. So observers are not notified, and the ops do not
// count as an access to their key.

// BundleLevel is the feature level that bundles need.
const BundleLevel = 4

// PurgeLevel is the feature level that RewriteBlock needs.
const PurgeLevel = 5

// DelayedBundleLevel is the feature level that bundles of delayed entries need.
const DelayedBundleLevel = 7

var delayedFlag = []OpFlag{{BundleDelayed, "DELAYED"}}

var bundleRow = OpSpec{
	Name: "bundle", Apply: (*Machine).applyStreamBundle, Since: BundleLevel,
	What: "The oldest blocks that a stream has in memory, at least one, become a bundle. TAIL allows the open block too. " +
		"DELAYED takes the delayed entries in memory from an id on instead, without the runs of schedules.",
	Fits: func(op *Op) bool {
		if op.Flags&BundleDelayed != 0 {
			return op.N[BundleMostBytes] >= 1 && len(op.IDs) == 1
		}
		return op.N[BundleMostBytes] >= 1 && len(op.IDs) == 0
	},
	Fields7: OpFields{IDs: "with DELAYED, the lowest id"},
	Flags7:  delayedFlag,
	Fields:  OpFields{Key: "key", N0: "how many bytes at most"},
	Flags:   []OpFlag{{BundleTail, "TAIL"}},
}

var rewriteRow = OpSpec{
	Name:  "rewrite",
	Apply: (*Machine).applyStreamRewrite,
	Since: BundleLevel,
	What: "The bundles of a stream that overlap a range become one, without the deleted entries. " +
		"BLOCK rewrites the block in memory at the first id instead. " +
		"With DELAYED, each id names the bundle of a delayed entry, and the lowest entries of these bundles become a new one.",
	Fits: func(op *Op) bool {
		if op.Flags&BundleDelayed != 0 {
			return op.N[BundleMostBytes] >= 1 && len(op.IDs) > 0
		}
		return len(op.IDs) == 2 && !op.IDs[1].Less(op.IDs[0])
	},
	Fields7: OpFields{N0: "with DELAYED, how many bytes at most"},
	Flags7:  delayedFlag,
	Fields:  OpFields{Key: "key", IDs: "first and last id of the range"},
	Flags5:  []OpFlag{{RewriteBlock, "BLOCK"}},
}

func (m *Machine) applyStreamBundle(op *Op, _ *resp.Writer) Result {
	if op.Flags&BundleDelayed != 0 {
		return bundleDelayed(m, op)
	}
	o, maxBytes, tail := m.StreamAt(op.DB, op.Key), op.N[BundleMostBytes], op.Flags&BundleTail != 0
	if o == nil || o.Stream.NextBundleBytes(maxBytes, tail) == 0 {
		return 0
	}
	m.willMoveEntries(o)
	first := !o.Stream.Bundled()
	o.Stream.MakeBundle(m.BundleSource(), maxBytes, tail)
	if first {
		o.Groups.Bound(o.Stream, op)
	}
	m.traceBundle(o, o.Stream.LastBundledID())
	return Changed | Quiet
}

func (m *Machine) applyStreamRewrite(op *Op, _ *resp.Writer) Result {
	if op.Flags&BundleDelayed != 0 {
		return bundleDelayed(m, op)
	}
	o := m.StreamAt(op.DB, op.Key)
	if o != nil && op.Flags&RewriteBlock != 0 {
		m.willMoveEntries(o)
		if !o.Stream.RewriteBlock(op.IDs[0]) {
			return 0
		}
		return Changed | Quiet
	}
	if o == nil || !o.Stream.Bundled() {
		return 0
	}
	m.willMoveEntries(o)
	if !o.Stream.RewriteBundles(op.IDs[0], op.IDs[1]) {
		return 0
	}
	m.traceBundle(o, op.IDs[0])
	return Changed | Quiet
}

// bundleDelayed applies a StreamBundle or a StreamRewrite with BundleDelayed.
func bundleDelayed(m *Machine, op *Op) Result {
	o := m.StreamAt(op.DB, op.Key)
	if o == nil || o.Stream.NumDelayed() == 0 {
		return 0
	}
	m.willMoveEntries(o)
	var made stream.BundleInfo
	var ok bool
	if op.Kind == StreamRewrite {
		made, ok = o.Stream.MergeDelayed(op.IDs, op.N[BundleMostBytes])
	} else {
		made, ok = o.Stream.BundleDelayed(m.BundleSource(), op.IDs[0], op.N[BundleMostBytes])
	}
	if !ok {
		return 0
	}
	if l := o.Large(); l != nil && op.Kind == StreamBundle {
		l.DelayedUpTo = made.Last
	}
	if m.trace.on {
		m.trace.note(binary.LittleEndian.Uint64(made.Name[:]))
	}
	return Changed | Quiet
}

// willMoveEntries is WillChange, except that a MIGRATE under way still finds the key unchanged.
func (m *Machine) willMoveEntries(o *Object) {
	still := o.still
	m.WillChange(o)
	o.still = still
}

// traceBundle makes the next Check compare the name of the bundle at an id.
func (m *Machine) traceBundle(o *Object, at stream.ID) {
	if !m.trace.on {
		return
	}
	for b := range o.Stream.Bundles(at) {
		m.trace.note(binary.LittleEndian.Uint64(b.Name[:]))
		break
	}
}
