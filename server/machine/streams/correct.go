package streams

import (
	"fmt"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

func fitsXCorrect(op *machine.Op) bool {
	return len(op.IDs) == 1 && len(op.Args) >= 2 && len(op.Args)%2 == 0
}

func wordsXCorrect(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	w.IDs(op.IDs...)
	if op.Flags&machine.CorrectReplace != 0 {
		w.Add("REPLACE")
	} else {
		w.Add("SET")
	}
	w.Bytes(op.Args...)
}

// applyXCorrect sends one dead letter back to its group, as a new entry with other fields.
func applyXCorrect(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := lookupStream(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	var find finder
	if o != nil {
		find.s = o.Stream
	}
	if o == nil || !find.find(op.IDs[0]) {
		w.Null()
		return 0
	}
	letter, ok := letterAt(&find.c)
	if !ok {
		return machine.Refuse(w, resp.Error(fmt.Sprintf(
			"ERR %v of '%.128s' is no dead letter: XTRACE shows the key and the id of a message's letter", op.IDs[0], op.Key)).Safe())
	}
	if letter.fields, err = correctedFields(op, letter.fields); err != nil {
		return machine.Refuse(w, err)
	}
	if op.Known > 0 { // an op from the log has passed this check
		if why := whyStays(m, op, o, letter, true); why != "" {
			return machine.Refuse(w, letterStays(letter, why))
		}
	}
	id := redriveBack(m, op, o, letter, true)
	if id.IsZero() {
		return machine.Refuse(w, letterStays(letter, traceRefused))
	}
	removeLetter(m, o, op.IDs[0], letter)
	entriesDeleted(m, op)
	appendID(w, id)
	return machine.Changed
}

var letterFields = []string{deadStream, deadGroup, deadConsumer, deadID, deadDeliveries, deadReason, deadAt, deadError}

// correctedFields returns the fields of a message after the changes of an XCORRECT. If several
// fields have the same name, SET changes the last one.
func correctedFields(op *machine.Op, old [][]byte) ([][]byte, error) {
	fields, valueAt := slices.Clone(old), map[string]int{}
	for i := 0; i < len(old); i += 2 {
		valueAt[string(old[i])] = i + 1
	}
	for pair := range slices.Chunk(op.Args, 2) {
		switch name := string(pair[0]); {
		case valueAt[name] > 0:
			fields[valueAt[name]] = pair[1]
		case slices.Contains(letterFields, name):
			return nil, resp.Error("ERR " + name + " belongs to the dead letter, not to its message: leave it out")
		default:
			fields = append(fields, pair...)
			valueAt[name] = len(fields) - 1
		}
	}
	if op.Flags&machine.CorrectReplace != 0 {
		return op.Args, nil
	}
	return fields, nil
}

// letterStays returns the error for a result of whyStays.
func letterStays(letter deadLetter, why string) resp.Error {
	cause := "cannot take the message"
	switch why {
	case traceNoStream:
		cause = "is gone. Create it with its group first"
	case traceNoGroup:
		cause = fmt.Sprintf("has no group '%.128s' any more. Create the group first", letter.group)
	case traceNoRoom:
		cause = "is full. Wait for its groups, or raise its MAXLEN or MAXBYTES"
	}
	return resp.Error(fmt.Sprintf("ERR the dead letter stays: its stream '%.128s' %s", letter.stream, cause)).Safe()
}
