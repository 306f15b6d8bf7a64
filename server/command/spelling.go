package command

import (
	"bytes"
	"slices"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
)

// parseDuration parses the duration that follows word in the command of op.
func parseDuration(op *machine.Op, word string, given []byte) (ms int64, err error) {
	if ms, err = policy.ParseDuration(word, given); err == nil {
		noteMinutes(op, word, given)
	}
	return ms, err
}

// noteMinutes adds a valid duration to op.Minutes if it looks like months.
func noteMinutes(op *machine.Op, word string, given []byte) {
	if bytes.IndexByte(given, 'M') >= 0 && policy.LooksLikeMonths(string(given)) {
		op.Minutes = append(op.Minutes, policy.Minutes{Option: word, Given: string(given)})
	}
}

// noteGrammar gives op feature level 4 if older releases would misread a path or filter that it
// stores. A cluster then refuses op until all nodes are upgraded.
func noteGrammar(op *machine.Op, d field.Difference) {
	if d == field.Other {
		op.Flags |= machine.Corrected
	}
}

// restOfList returns a list of durations with the arguments that continue it. A shell makes two
// arguments of 1s, 10s.
func (c *ArgReader) restOfList(list []byte) []byte {
	list = slices.Clip(list)
	for c.More() && bytes.HasSuffix(list, []byte(",")) && bytes.IndexAny(c.args[c.at], "0123456789") == 0 {
		list = append(list, c.Next()...)
	}
	return list
}
