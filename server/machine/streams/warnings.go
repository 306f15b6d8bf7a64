package streams

import (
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
	return append(letterWarnings(m, op), inputWarnings(m, op, settings)...)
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
