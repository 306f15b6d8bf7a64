package machine

import (
	"strconv"
	"strings"

	"github.com/streamd/streamd/stream"
)

// Command returns op as a command that does the same, word by word. If clients cannot send such a
// command, its name is in lower case. The words alias op. An XADD keeps its `*` or `ms-*`, because
// Apply computes the id.
func (op *Op) Command() [][]byte {
	var w Words
	row := &opKinds[op.Kind]
	for name := range strings.FieldsSeq(row.Name) {
		w.Add(name)
	}
	if row.Words != nil {
		row.Words(op, &w)
	} else {
		w.plain(op, row)
	}
	return w
}

// Words is a command, word by word.
type Words [][]byte

// Add adds words.
func (w *Words) Add(texts ...string) {
	for _, text := range texts {
		*w = append(*w, []byte(text))
	}
}

// Bytes adds arguments.
func (w *Words) Bytes(b ...[]byte) { *w = append(*w, b...) }

// Int adds a number.
func (w *Words) Int(n int64) { w.Add(strconv.FormatInt(n, 10)) }

// Counted adds a keyword, the number of elements, and args. Every element consists of `each`
// arguments.
func (w *Words) Counted(keyword string, args [][]byte, each int) {
	w.Add(keyword)
	w.Int(int64(len(args) / each))
	w.Bytes(args...)
}

// Option adds a name and its number n. It adds nothing if n equals `none`.
func (w *Words) Option(name string, n, none int64) {
	if n != none {
		w.Add(name)
		w.Int(n)
	}
}

// IDs adds ids of entries.
func (w *Words) IDs(ids ...stream.ID) {
	for _, id := range ids {
		w.Add(id.String())
	}
}

// Flag adds name if op has the flag.
func (w *Words) Flag(op *Op, bit Flags, name string) {
	if op.Flags&bit != 0 {
		w.Add(name)
	}
}

// Flags adds the names of the flags that op has.
func (w *Words) Flags(op *Op, all []OpFlag) {
	for _, f := range all {
		w.Flag(op, f.Bit, f.Name)
	}
}

// plain adds the fields of op in the order in which most commands have them.
func (w *Words) plain(op *Op, row *OpSpec) {
	has := opRules[op.Kind].fields
	if has&hasKey != 0 {
		w.Bytes(op.Key)
	}
	if has&hasGroup != 0 {
		w.Bytes(op.Group)
	}
	if has&hasConsumer != 0 {
		w.Bytes(op.Consumer)
	}
	for i, n := range op.N {
		later := row.Fields4.numbers()[i] + row.Fields5.numbers()[i] + row.Fields6.numbers()[i] + row.Fields7.numbers()[i]
		if has&(hasN0<<i) != 0 && (n != 0 || later == "") {
			w.Int(n)
		}
	}
	w.IDs(op.IDs...)
	w.Bytes(op.Args...)
	w.Flags(op, row.Flags)
	w.Flags(op, row.Flags2)
	w.Flags(op, row.Flags3)
	w.Flags(op, row.Flags4)
	w.Flags(op, row.Flags5)
	w.Flags(op, row.Flags6)
	w.Flags(op, row.Flags7)
	w.Flags(op, row.Flags8)
}

func wordsRename(op *Op, w *Words) {
	if op.Flags&RenameNX != 0 {
		*w = Words{[]byte("RENAMENX")}
	}
	w.Bytes(op.Key, op.Destination())
}

func wordsCopy(op *Op, w *Words) {
	w.Bytes(op.Key, op.Destination())
	w.Option("DB", op.N[TargetDB], -1)
	w.Flag(op, CopyReplace, "REPLACE")
}

func wordsRestore(op *Op, w *Words) {
	w.Bytes(op.Key)
	w.Int(op.N[DeadlineMS])
	w.Bytes(op.Args[0])
	w.Add("ABSTTL")
	w.Flag(op, RestoreReplace, "REPLACE")
	w.Flag(op, RestoreJoin, "JOIN")
	w.Option("IDLETIME", op.N[RestoreIdleS], 0)
}

func wordsSetParams(op *Op, w *Words) {
	for i, name := range paramFields.numbers() {
		w.Add(name)
		w.Int(op.N[i])
	}
	w.Bytes(op.Args...)
}

func wordsCheck(op *Op, w *Words) {
	if op.Flags&CheckTraced != 0 {
		w.Int(op.N[CheckDigest])
	}
}
