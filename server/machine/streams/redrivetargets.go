package streams

import (
	"math"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// RedriveTargets returns the source streams of the dead letters that an XREDRIVE without TO looks
// at, without duplicates. The client must be allowed to write to each of these streams, even if a
// dead letter cannot go back. Otherwise the answer would tell whether such a stream or group
// exists.
func RedriveTargets(m *machine.Machine, op *machine.Op) (targets [][]byte) {
	o, err := lookupStream(m, op.DB, op.Key)
	if err != nil || o == nil || op.Flags&machine.RedriveTo != 0 {
		return nil
	}
	seen := map[string]bool{}
	add := func(c *stream.Cursor) {
		if key := readDeadLetter(c.Fields(nil)).stream; key != nil && !seen[string(key)] {
			seen[string(key)] = true
			targets = append(targets, []byte(string(key)))
		}
	}
	if len(op.IDs) > 0 {
		find := finder{s: o.Stream}
		for _, id := range redriveIDs(m, op, o) {
			if find.find(id) {
				add(&find.c)
			}
		}
		return targets
	}
	chosen, last := chooseLetters(m, op, o, stream.MinID, maxTaken(op), math.MaxInt64), stream.MaxID
	if !chosen.ended {
		last = chosen.ids[len(chosen.ids)-1]
	}
	for c := o.Stream.Scan(stream.MinID, last); c.Next(); {
		if isChosen(m, op, &c) {
			add(&c)
		}
	}
	nameLetters(op, chosen.ids) // the op takes only these ids, even if more become movable
	return targets
}

// SearchesInPieces reports whether an XREDRIVE searches so many entries that it runs in pieces
// wherever possible. RedriveTargets would then take too long for the whole command, so it is called
// for each piece.
func SearchesInPieces(m *machine.Machine, op *machine.Op) bool {
	return chooses(op) && manyDead(m, op, machine.MostAtOnce)
}
