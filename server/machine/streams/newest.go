package streams

import (
	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/server/machine"
)

// newestEntry caches the values that paths have found in the last appended entry. Filters, keys,
// totals and the census share them.
type newestEntry struct {
	of   *machine.Object
	memo field.Memo
}

// forgetNewest is called for each entry that is appended to o.
func forgetNewest(m *machine.Machine, o *machine.Object) {
	if !o.NamesNoField || o.Groups.Filters() || o.Stream.Totals() != nil {
		scratchOf(m).newest.of = nil
	}
}

// memoOf returns the memo for the entry that the op under way has appended to o.
func memoOf(m *machine.Machine, o *machine.Object) *field.Memo {
	n := &scratchOf(m).newest
	if n.of != o {
		n.of = o
		n.memo.Reset()
	}
	return &n.memo
}
