package strings

import (
	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// conditions has the flags of the conditions on the old value. An op has at most one.
const conditions = machine.IfEq | machine.IfNe | machine.IfDeq | machine.IfDne

var conditionFlags = []machine.OpFlag{{machine.IfEq, "IFEQ"}, {machine.IfNe, "IFNE"}, {machine.IfDeq, "IFDEQ"}, {machine.IfDne, "IFDNE"}}

// errDigest is the reply to a digest that is not 16 characters long. A 16-character digest that is
// not hexadecimal causes no error; it just never matches.
const errDigest resp.Error = "ERR must be exactly 16 hexadecimal characters"

// conditionHolds reports whether IFEQ, IFNE, IFDEQ or IFDNE holds. A missing key is unequal to
// every value and digest.
func conditionHolds(condition machine.Flags, old *machine.Object, want []byte) (bool, error) {
	equal := false
	switch {
	case old == nil:
	case condition&(machine.IfEq|machine.IfNe) != 0:
		equal = string(old.Text()) == string(want)
	case len(want) != 16:
		return false, errDigest
	default:
		sum, ok := parseDigest(want)
		equal = ok && sum == xxh3.Hash(old.Text())
	}
	return equal == (condition&(machine.IfEq|machine.IfDeq) != 0), nil
}

// parseDigest reads the hexadecimal digits of DIGEST.
func parseDigest(text []byte) (uint64, bool) {
	n := uint64(0)
	for _, c := range text {
		switch {
		case c >= '0' && c <= '9':
			c -= '0'
		case c|0x20 >= 'a' && c|0x20 <= 'f':
			c = c | 0x20 - 'a' + 10
		default:
			return 0, false
		}
		n = n<<4 | uint64(c)
	}
	return n, true
}

// queryDigest answers DIGEST with the XXH3-64 of the text, in hexadecimal.
func queryDigest(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := read(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Null()
		return 0
	}
	const hex = "0123456789abcdef"
	var text [16]byte
	sum := xxh3.Hash(o.Text())
	for i := range text {
		text[i] = hex[sum>>(60-4*i)&15]
	}
	w.Bulk(text[:])
	return 0
}

// addCondition adds the condition on the old value to a command, if op has one. The value to
// compare with is Args[at].
func addCondition(w *machine.Words, op *machine.Op, at int) {
	if op.Flags&conditions != 0 {
		w.Flags(op, conditionFlags)
		w.Bytes(op.Args[at])
	}
}
