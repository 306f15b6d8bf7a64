package strings

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Errors of LCS.
const (
	errNoTexts resp.Error = "ERR The specified keys must contain string values"
	errLCSSize resp.Error = "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len"
)

// longPairs is the product of the two lengths at which LCS starts to compare without holding the
// lock.
const longPairs = 1 << 19

// queryLCS answers LCS. Like Redis, it checks the keys before it validates the options.
func queryLCS(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	texts, err := lcsTexts(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	answerLCS(w, op, texts[0], commonTexts(op, texts))
	return 0
}

// lcsTexts returns the two texts. A missing one is empty.
func lcsTexts(m *machine.Machine, op *machine.Op) (texts [2][]byte, err error) {
	for i, key := range op.Args {
		if texts[i], err = readText(m, op.DB, key); err != nil {
			return texts, errNoTexts
		}
	}
	if op.Err != nil {
		return texts, op.Err
	}
	// Redis uses a table with 4 bytes for each pair of bytes. The table must not exceed the maximum
	// size of a string.
	if (len(texts[0])+1)*(len(texts[1])+1) > machine.MaxStringBytes/4 {
		return texts, errLCSSize
	}
	return texts, nil
}

// longLCS answers LCS for long strings without the lock.
func longLCS(m *machine.Machine, op *machine.Op) func() (answer func(*resp.Writer)) {
	var both [2]*machine.Object
	for i, key := range op.Args {
		both[i] = m.Lookup(op.DB, key)
		if both[i] == nil || both[i].Type() != machine.TypeString {
			return nil
		}
	}
	texts, err := lcsTexts(m, op)
	if err != nil || len(texts[0])*len(texts[1]) < longPairs {
		return nil
	}
	both[0].KeepText()
	both[1].KeepText()
	asked := machine.Op{Logged: machine.Logged{Flags: op.Flags, N: op.N}}
	return func() func(*resp.Writer) {
		found := commonTexts(&asked, texts)
		return func(w *resp.Writer) { answerLCS(w, &asked, texts[0], found) }
	}
}
