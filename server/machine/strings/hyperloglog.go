package strings

import (
	"errors"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/hyperloglog"
)

// Errors for strings that are not valid HyperLogLogs.
const (
	errNoHyperLogLog  resp.Error = "WRONGTYPE Key is not a valid HyperLogLog string value."
	errBadHyperLogLog resp.Error = "INVALIDOBJ Corrupted HLL object detected"
)

// checked returns the text of o, and an error if the text is not a valid HyperLogLog. It returns
// nil if o is nil.
func checked(o *machine.Object, err error) ([]byte, error) {
	if o == nil || err != nil {
		return nil, err
	}
	return o.Text(), answerTo(hyperloglog.Check(o.Text()))
}

// answerTo converts an error of package hyperloglog to the error reply for the client.
func answerTo(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, hyperloglog.ErrCorrupt):
		return errBadHyperLogLog
	}
	return errNoHyperLogLog
}

// applyCountAdd carries out PFADD.
func applyCountAdd(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := find(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	text := hyperloglog.New()
	own := func() []byte { return text }
	if o != nil {
		text, own = o.Text(), func() []byte { return m.EditText(o, formEdited) }
	}
	text, changed, err := hyperloglog.Add(text, op.Args, own)
	if err != nil {
		return machine.Refuse(w, answerTo(err))
	}
	if !changed && o != nil {
		w.Int(0)
		return 0
	}
	w.Int(1)
	m.PutText(op, o, text, formEdited)
	m.Changed(op.DB, op.Key, machine.Dirty)
	m.Event(op.DB, '$', "pfadd", op.Key)
	return machine.Changed
}

// applyCountMerge carries out PFMERGE.
func applyCountMerge(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := read(m, op.DB, op.Key)
	text, err := checked(o, err)
	if err != nil {
		return machine.Refuse(w, err)
	}
	var all hyperloglog.Registers
	if err := mergeCounts(m, op, &all); err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		text = hyperloglog.New()
	} else {
		all.Merge(text)
		text = m.EditText(o, formEdited)
	}
	m.PutText(op, o, all.AddTo(text), formEdited)
	w.OK()
	m.Changed(op.DB, op.Key, machine.Dirty)
	m.Event(op.DB, '$', "pfadd", op.Key)
	return machine.Changed
}

// mergeCounts merges the HyperLogLogs at the keys in Args into `all`.
func mergeCounts(m *machine.Machine, op *machine.Op, all *hyperloglog.Registers) error {
	for _, key := range op.Args {
		text, err := checked(read(m, op.DB, key))
		if err != nil {
			return err
		}
		if text != nil {
			all.Merge(text)
		}
	}
	return nil
}

// queryCount answers PFCOUNT. Redis also stores the answer in the string; here a command that reads
// changes nothing, so that replicas can answer it.
func queryCount(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	if len(op.Args) == 1 {
		text, err := checked(read(m, op.DB, op.Args[0]))
		switch {
		case err != nil:
			return machine.Refuse(w, err)
		case text == nil:
			w.Int(0)
		default:
			w.Int(hyperloglog.Count(text))
		}
		return 0
	}
	var all hyperloglog.Registers
	if err := mergeCounts(m, op, &all); err != nil {
		return machine.Refuse(w, err)
	}
	w.Int(all.Count())
	return 0
}
