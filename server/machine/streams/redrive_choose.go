package streams

import (
	"fmt"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// The leader decides which dead letters an XREDRIVE moves, and the log entry names them.

// nameLetters limits an XREDRIVE to the dead letters with these ids. With an empty list it takes
// none.
func nameLetters(op *machine.Op, ids []stream.ID) {
	op.Args, op.Filter = nil, nil
	op.N[machine.RedriveCount], op.IDs = 0, append(op.IDs[:0], ids...)
	if len(ids) == 0 {
		op.IDs = append(op.IDs, stream.MinID) // no entry has this id
	}
}

// chosenLetters has dead letters that an XREDRIVE can take.
type chosenLetters struct {
	ids   []stream.ID
	any   bool      // at least one dead letter was found
	stays bool      // a dead letter cannot be moved; the server's log reports it
	next  stream.ID // id at which the search continues
	ended bool      // all entries were looked at
	err   error     // all entries were looked at, and none is a dead letter
}

// chooseLetters finds entries of o that an XREDRIVE can take, at most limit of them. It begins at
// the id `from` and looks at no more than `look` entries. The state does not change.
func chooseLetters(m *machine.Machine, op *machine.Op, o *machine.Object, from stream.ID, limit, look int64) (chosen chosenLetters) {
	c := o.Stream.Scan(from, stream.MaxID)
	for chosen.next = from; ; look-- {
		if int64(len(chosen.ids)) >= limit || look <= 0 {
			return chosen
		}
		if !c.Next() {
			break
		}
		letter := readDeadLetter(c.Fields(nil))
		chosen.any = chosen.any || letter.stream != nil
		if op.Filter != nil {
			look -= int64(op.Filter.Steps(c.PackedBytes()) / stepsPerItem)
		}
		look -= foldSteps(op, &c) / stepsPerItem
		switch {
		case !isChosen(m, op, &c):
		case canGo(m, op, o, letter, &c):
			chosen.ids = append(chosen.ids, c.ID())
		case letter.stream != nil && op.Flags&machine.RedriveTo == 0 && !chosen.stays:
			chosen.stays = true
			trouble(m, op.Key, fmt.Sprintf("some dead letters were not redriven, starting with %v: "+
				"'%s' is not a stream with a group '%s' that can take it", c.ID(), letter.stream, letter.group))
		}
		look -= arithmeticSteps(m, op) / stepsPerItem
		chosen.next, _ = c.ID().Next()
	}
	chosen.ended = true
	if from == stream.MinID {
		chosen.err = lacksLetters(o, op, chosen.any)
	}
	return chosen
}

// lacksLetters returns the error for an XREDRIVE of a stream that has entries, but no dead letters.
func lacksLetters(o *machine.Object, op *machine.Op, any bool) error {
	if any || o.Stream.Len() == 0 || op.Flags&machine.RedriveTo != 0 {
		return nil
	}
	return noLetters([]byte(o.Key()))
}

func noLetters(key []byte) resp.Error {
	return resp.Error(
		fmt.Sprintf("ERR '%.128s' has entries, but no dead letters: name the DLQ of a group, as XGROUP CFGGET shows it",
			key)).Safe()
}

// canGo reports whether XREDRIVE can move the dead letter under c out of the stream `from`. A
// letter that has to wait also blocks the later letters of its letterLine.
func canGo(m *machine.Machine, op *machine.Op, from *machine.Object, letter deadLetter, c *stream.Cursor) bool {
	var why string
	line := lineOf(m, op, letter, c)
	switch {
	case op.Flags&machine.RedriveTo != 0:
		why = whyNotTaken(op, m.UnexpiredAt(op.DB, op.Destination(), m.AtMS()), letter.fields)
	case letter.stream == nil:
		return false
	default:
		why = whyStays(m, op, from, letter, line.renewed)
	}
	place := letterRankOf(letter, c.ID())
	if line.holdsBack(place) {
		return false
	}
	if why == traceNoRoom || why == traceUpgrade {
		line.stopped, line.stoppedAt = true, place
	}
	return why == ""
}

// whyStays returns why a dead letter in the stream `from` cannot go back, in the words of XTRACE.
// It returns "" if it can. With anew, the letter needs a new entry even if its original is there.
func whyStays(m *machine.Machine, op *machine.Op, from *machine.Object, letter deadLetter, anew bool) string {
	switch o := m.UnexpiredAt(op.DB, letter.stream, max(m.AtMS(), m.AsOfMS())); {
	case o == nil || o.Type() != machine.TypeStream:
		return traceNoStream
	case o == from:
		return traceRefused
	case o.Groups.Get(letter.group) == nil:
		return traceNoGroup
	case !anew && hasOriginal(o, letter):
		return ""
	case besideOlder(op) && lasts(o, letter.id): // an older node would take that entry for the original
		return traceUpgrade
	default:
		return whyNotTaken(op, o, letter.fields)
	}
}

// besideOlder reports whether a member of the cluster lacks the corrections of feature level 4.
func besideOlder(op *machine.Op) bool { return op.Known > 0 && op.Known < 4 }

// whyNotTaken returns why XREDRIVE cannot add an entry to o, which is nil if the key does not
// exist. It returns "" if it can.
func whyNotTaken(op *machine.Op, o *machine.Object, fields [][]byte) string {
	switch {
	case len(fields) == 0 || !storable(fields):
		return traceRefused
	case o == nil:
	case o.Type() != machine.TypeStream || o.Stream.LastID() == stream.MaxID:
		return traceRefused
	case lacksRoom(o, fields) != "" || pushesOut(o, fields):
		return traceNoRoom
	case besideOlder(op) && autoIDWouldExpire(o):
		return traceUpgrade
	}
	return ""
}

// pushesOut reports whether MAXLEN or MAXBYTES would make room for a new entry of o by removing one
// that the groups have not finished.
func pushesOut(o *machine.Object, fields [][]byte) bool {
	r, s := o.Rules, o.Stream
	if r == nil || r.TrimMode == policy.Acked && o.Groups.Len() > 0 && !disregards(o) {
		return false
	}
	length, size := s.Len()+1, s.DataBytes()+stream.MostDataBytes(fields)
	for c := s.Scan(stream.MinID, stream.MaxID); exceeds(r, length, size) && c.Next(); length-- {
		if o.Groups.Needs(c.ID(), false) || !received(o, c.ID()) {
			return true
		}
		size -= int64(c.PackedBytes())
	}
	return false
}
