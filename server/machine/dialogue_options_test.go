package machine

import (
	"bytes"

	"github.com/streamd/streamd/internal/policy"
)

func parsePolicySet(l *line, op *Op) {
	op.Kind, op.Args = XPolicySet, [][]byte{nil, nil}
	for i, word := range []string{"MATCH", "GROUP"} {
		if l.accept(word) {
			op.Args[i] = l.bytes()
		}
	}
	if l.accept("WHOLE") {
		op.Flags = PolicyWhole
	}
	l.options()
}

func (l *line) options() {
	for l.more() {
		l.option()
	}
}

// option reads an option of a stream or group with its value.
func (l *line) option() {
	o, known := policy.Find(l.bytes())
	value := l.bytes()
	text := string(value)
	if text != policy.Default {
		var err error
		if text, err = o.Parse(value); err != nil || !known {
			l.t.Fatalf("option %s %q: %v", o, value, err)
		}
	}
	l.op.Args = append(l.op.Args, []byte(o.String()), []byte(text))
}

func parseGroupKeys(l *line, op *Op) {
	op.Kind, op.Group, op.N[0] = XGroupKeys, l.bytes(), 10
	if l.accept("KEY") {
		op.Args = [][]byte{l.bytes()}
	}
}

// addNumber reads a duration of XADD into Numbers[at].
func (l *line) addNumber(word string, flag Flags, at int) {
	for l.op.Flags |= flag; len(l.op.Numbers) <= at; {
		l.op.Numbers = append(l.op.Numbers, 0)
	}
	l.op.Numbers[at] = l.duration(word)
}

// parseScheduleSet reads XSCHEDULE SET. A rule of cron has `_` for its blanks.
func parseScheduleSet(l *line, op *Op) {
	for op.Kind, op.Name = XScheduleSet, l.bytes(); !l.accept("*"); {
		switch word := l.next(); word {
		case "CRON":
			op.Group = bytes.ReplaceAll(l.bytes(), []byte("_"), []byte(" "))
		case "TZ":
			op.Consumer = l.bytes()
		case "EVERY":
			op.N[0] = l.duration(word)
		case "UNTIL":
			op.N[1] = l.int()
		default:
			op.Flags |= map[string]Flags{"MISSED no": ScheduleNoMissed, "OVERLAP no": ScheduleNoOverlap}[word+" "+l.next()]
		}
	}
	for l.more() {
		op.Args = append(op.Args, l.bytes())
	}
}
