package machine

import (
	"slices"

	"github.com/streamd/streamd/internal/policy"
)

// filter reads FILTER with an expression that has no blanks, if that is next.
func (l *line) filter() {
	if !l.accept("FILTER") {
		return
	}
	var err error
	if l.op.Filter, err = policy.ParseFilter(l.bytes()); err != nil {
		l.t.Fatal(err)
	}
}

func parseAckAdd(l *line, op *Op) {
	source := [][]byte{op.Key, l.bytes(), l.bytes()}
	l.id()
	id := op.IDs[0]
	op.Key = l.bytes()
	parseAdd(l, op)
	op.Kind, op.Args, op.IDs = XAckAdd, append(source, op.Args...), slices.Insert(op.IDs, 0, id)
}

// parseTotalSet reads XTOTAL SET, which needs WINDOW, EVERY and TO.
func parseTotalSet(l *line, op *Op) {
	for op.Kind, op.Name, op.Args = XTotalSet, l.bytes(), make([][]byte, 5); l.more(); {
		switch word := l.next(); word {
		case "WINDOW":
			op.N[0] = l.duration(word)
		case "EVERY":
			op.N[1] = l.duration(word)
		case "TO":
			op.Group = l.bytes()
		default:
			op.Args[slices.Index([]string{"BY", "SUM", "MIN", "MAX", "FILTER"}, word)] = l.bytes()
		}
	}
}
