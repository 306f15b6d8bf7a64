package machine

import "github.com/streamd/streamd/policy"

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
