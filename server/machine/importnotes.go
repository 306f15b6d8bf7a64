package machine

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/streamd/streamd/resp"
)

// importNote is a text that `streamd import` keeps on its target, so that a later run knows which
// keys are copies. Notes are logged and replicated, but they are no keys, and no part of the
// digest.
type importNote struct{ name, text string }

// importNotes are sorted by name. Images and savepoints share the slice, so its elements are never
// overwritten.
type importNotes []importNote

func (all importNotes) find(name string) (at int, found bool) {
	return slices.BinarySearchFunc(all, name, func(n importNote, name string) int { return strings.Compare(n.name, name) })
}

func (m *Machine) applyImportNote(op *Op, w *resp.Writer) Result {
	all, name := m.imports.notes, string(op.Key)
	from, found := all.find(name)
	to := from
	if len(op.Args) == 0 {
		for to < len(all) && strings.HasPrefix(all[to].name, name) {
			to++
		}
		w.Int(int64(to - from))
		if to == from {
			return 0
		}
		m.imports.notes = slices.Concat(all[:from], all[to:])
		return Changed
	}
	if found {
		to++
	}
	note := (importNote{name, string(op.Args[0])})
	if from == len(all) {
		m.imports.notes = append(m.imports.notes, note)
	} else {
		m.imports.notes = slices.Concat(all[:from], importNotes{note}, all[to:])
	}
	w.OK()
	return Changed
}

func (m *Machine) queryImportNext(op *Op, w *resp.Writer) Result {
	all := m.imports.notes
	at, found := all.find(string(op.Key))
	if found {
		at++
	}
	if at == len(all) {
		w.Array(0)
		return 0
	}
	w.Array(2)
	w.BulkString(all[at].name)
	w.BulkString(all[at].text)
	return 0
}

func wordsImportNote(op *Op, w *Words) {
	if len(op.Args) == 0 {
		(*w)[1] = []byte("FORGET")
	}
	w.Bytes(op.Key)
	w.Bytes(op.Args...)
}

func (all importNotes) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, n := range all {
		b = appendBytes(appendBytes(b, []byte(n.name)), []byte(n.text))
	}
	return b
}

func (in *snapshotReader) importNotes() (all importNotes) {
	for n := in.uvarint(); n > 0 && in.err == nil; n-- {
		name := string(in.bytes())
		all = append(all, importNote{name, string(in.bytes())})
	}
	return all
}
