package streams

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Each XSEARCH examines a bounded number of entries. The client continues from the id in the reply.

// ChooserWords are the options of XSEARCH and XREDRIVE that choose entries, besides FILTER. Their
// values are the Args of the op, in this order; a value that is not given is nil.
var ChooserWords = [...]string{"STREAM", "GROUP", "REASON", "ERROR", "TEXT"}

// Indexes of ERROR and TEXT in ChooserWords.
const (
	ChooseError = 3
	ChooseText  = 4
)

// origin has the stream, the group, the reason and the ErrorLine of a dead letter. All are nil for
// other entries.
type origin [4][]byte

// chooses reports whether op has a FILTER or one of the ChooserWords.
func chooses(op *machine.Op) bool { return op.Filter != nil || len(op.Args) > 0 }

// redriveNeeds is the OpSpec.Needs of XREDRIVE. The log contains only the chosen ids, but a leader
// of release 0.2.0 could not choose them, and a leader of 0.3.0 lacks some options.
func redriveNeeds(op *machine.Op) int {
	if op.ByCause {
		return 5
	}
	if op.NoCase || op.WithErrors || len(op.Args) > 0 && op.Args[ChooseError] != nil {
		return 4
	}
	if chooses(op) {
		return 3
	}
	return 2
}

// isChosen reports whether the entry at c meets the FILTER and the ChooserWords of op.
func isChosen(m *machine.Machine, op *machine.Op, c *stream.Cursor) bool {
	x := scratchOf(m)
	if op.Filter != nil && !meets(m, op.Filter, c) {
		return false
	}
	if len(op.Args) == 0 {
		return true
	}
	x.views = c.Fields(x.views[:0])
	defer clear(x.views) // the views would keep the stream's memory alive
	from, letter := originOf(x.views)
	if op.ByCause && op.Args[ChooseError] != nil {
		from[ChooseError] = ErrorCause(letter.failure)
	}
	for i, want := range op.Args[:len(from)] {
		if want != nil && (from[0] == nil || !bytes.Equal(want, from[i])) {
			return false
		}
	}
	text := op.Args[ChooseText]
	if text == nil {
		return true
	}
	for i := 1; i < len(letter.fields); i += 2 {
		if hasText(op, letter.fields[i], text) {
			return true
		}
	}
	return op.WithErrors && hasText(op, letter.failure, text)
}

func hasText(op *machine.Op, value, text []byte) bool {
	return bytes.Contains(value, text) || op.NoCase && containsFolded(value, text)
}

// originOf returns the origin of an entry, and the result of readDeadLetter.
func originOf(fields [][]byte) (from origin, letter deadLetter) {
	letter = readDeadLetter(fields)
	if letter.stream != nil {
		reason, _ := field.Get(fields[len(letter.fields):], deadReason)
		from = origin{letter.stream, letter.group, reason, ErrorLine(letter.failure)}
	}
	return from, letter
}

// foldSteps returns the steps that NOCASE and BYCAUSE add for the entry at c.
func foldSteps(op *machine.Op, c *stream.Cursor) (steps int64) {
	if op.ByCause {
		steps = causeSteps
	}
	if op.NoCase {
		steps += 1 + int64(c.PackedBytes()/foldedPerStep)
	}
	return steps
}

// examineSteps returns the cost of examining the entry at c, in the steps of a filter.
func examineSteps(f *filter.Filter, c *stream.Cursor) int64 {
	steps := 1 + c.NumFields()/16 + c.PackedBytes()/1024
	if f != nil {
		steps += f.Steps(c.PackedBytes())
	}
	return int64(steps)
}

// arithmeticSteps returns the steps that isChosen has just spent on numbers with many digits.
func arithmeticSteps(m *machine.Machine, op *machine.Op) int64 {
	if op.Filter == nil {
		return 0
	}
	return int64(scratchOf(m).matcher.Arithmetic())
}

// searchSteps is the work of one XSEARCH: a millisecond or two.
const searchSteps = 10_000

// tally counts entries by their origin.
type tally map[tallyKey]*int64

type tallyKey struct {
	stream, group, reason, line string
	letter                      bool
}

func queryXSearch(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := readStream(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	s := stream.New()
	if o != nil {
		s = o.Stream
	}
	counts, tallies := tally{}, op.Flags&machine.SearchTally != 0
	w.Map(3)
	w.BulkString("matches")
	mark, found, examined := w.Begin(), 0, int64(0)
	c := s.ScanReverse(stream.MinID, op.IDs[0])
	more, fields := c.Next(), [][]byte(nil)
	for steps := int64(searchSteps); more && steps > 0 && (tallies || int64(found) < op.N[machine.ShowCount]); more = c.Next() {
		examined++
		chosen := isChosen(m, op, &c)
		steps -= examineSteps(op.Filter, &c) + arithmeticSteps(m, op) + foldSteps(op, &c)
		m.Spend(1)
		switch {
		case !chosen:
		case tallies:
			fields = c.Fields(fields[:0])
			counts.add(fields, op)
		default:
			fields = c.Fields(fields[:0])
			if last := len(fields) - 1; op.ByCause && op.N[machine.ShowCutBytes] > 0 && string(fields[last-1]) == deadError {
				fields[last] = headline(CutError(fields[last]))
			}
			appendCut(w, c.ID(), fields, op.N[machine.ShowCutBytes], 0)
			found++
		}
	}
	w.End(mark, found+counts.write(w, op.WithErrors))
	infoInt(w, "examined", examined)
	w.BulkString("next")
	if more {
		appendID(w, c.ID())
	} else {
		w.Null()
	}
	return 0
}

func (t tally) add(fields [][]byte, op *machine.Op) {
	from, letter := originOf(fields)
	if !op.WithErrors {
		from[ChooseError] = nil
	} else if op.ByCause {
		from[ChooseError] = ErrorCause(letter.failure)
	}
	if n := t[tallyKey{string(from[0]), string(from[1]), string(from[2]), string(from[3]), from[0] != nil}]; n != nil {
		*n++ // a lookup does not copy the names
		return
	}
	t[tallyKey{string(from[0]), string(from[1]), string(from[2]), string(from[3]), from[0] != nil}] = new(int64(1))
}

// write writes a row for each origin, and returns the number of rows.
func (t tally) write(w *resp.Writer, withErrors bool) int {
	byName := func(a, b tallyKey) int {
		return cmp.Or(cmp.Compare(a.stream, b.stream), cmp.Compare(a.group, b.group),
			cmp.Compare(a.reason, b.reason), cmp.Compare(a.line, b.line))
	}
	for _, from := range slices.SortedFunc(maps.Keys(t), byName) {
		w.Array(rowLength(4, withErrors))
		for _, name := range []string{from.stream, from.group, from.reason} {
			if from.letter {
				w.BulkString(name)
			} else {
				w.Null()
			}
		}
		w.Int(*t[from])
		if withErrors {
			w.BulkString(from.line)
		}
	}
	return len(t)
}

// maxCutTexts is how many names and values of an entry remain with CUT.
const maxCutTexts = 100

// appendCut writes an entry. If cutBytes is above 0, each name and value is cut to that length,
// fields in the middle of a long entry are left out, and the size of all fields follows. The
// caller then writes `further` more elements.
func appendCut(w *resp.Writer, id stream.ID, fields [][]byte, cutBytes int64, further int) {
	if cutBytes == 0 {
		w.Array(2)
		appendID(w, id)
		w.Array(len(fields))
		for _, f := range fields {
			w.Bulk(f)
		}
		return
	}
	w.Array(3 + further)
	appendID(w, id)
	w.Array(min(len(fields), maxCutTexts))
	size := 0
	for i, f := range fields {
		size += len(f)
		if i < maxCutTexts/2 || len(fields)-i <= maxCutTexts/2 {
			w.Bulk(f[:min(int64(len(f)), cutBytes)])
		}
	}
	w.Int(int64(size))
}
