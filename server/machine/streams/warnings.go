package streams

import (
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// warning is the label of a policy.Warning in replies that show options.
const warning = "warning"

// warningsAt returns the warnings about the stream or group that op names, which need not exist.
// settings are its options in force.
func warningsAt(m *machine.Machine, op *machine.Op, settings []policy.Setting) []policy.Warning {
	return slices.Concat(letterWarnings(m, op), inputWarnings(m, op, settings), indexWarnings(m, op))
}

// indexWarnings returns a warning if the flow index of op's group has reached a limit.
func indexWarnings(m *machine.Machine, op *machine.Op) []policy.Warning {
	o := m.StreamAt(op.DB, op.Key)
	if o == nil || op.Group == nil || o.Groups.Get(op.Group) == nil {
		return nil
	}
	g := o.Groups.Get(op.Group)
	reached, full := g.AtBound(o.Stream)
	if !reached {
		return nil
	}
	f, about, effect := g.Flow(), policy.KeyField, "are examined when readers reach them"
	if full {
		effect = "wait until earlier ones are delivered (see XGROUP KEYS)"
	} else if f.Rules().Turns {
		effect = "get their turns when earlier keys are done"
	}
	if g.Filters() {
		about, effect = policy.Filter, effect+", and count in the lag even if they do not match"
	}
	text := fmt.Sprintf("the index has reached its bound for a stream on disk, with %d entries: later ones %s", f.NumListed(), effect)
	return []policy.Warning{{About: about.String(), Text: text}}
}

// infoWarnings adds a pair to a map if there are warnings.
func infoWarnings(w *resp.Writer, warnings []policy.Warning) {
	var lines []string
	for _, x := range warnings {
		lines = append(lines, x.Text)
	}
	if len(lines) > 0 {
		w.BulkString(warning)
		w.BulkString(strings.Join(lines, "; "))
	}
}

// infoWithout adds a pair to a map if some entries lacked a field that an option names.
func infoWithout(w *resp.Writer, entries int64) {
	if entries > 0 {
		infoInt(w, "without-field", entries)
	}
}
