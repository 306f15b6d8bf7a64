package machine

import (
	"bytes"
	"math/bits"

	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
)

func (m *Machine) queryLibraries(op *Op, w *resp.Writer) Result {
	ShowLibraries(m.libraries, op, w)
	return 0
}

// ShowLibraries answers a FunctionList or a FunctionDump.
func ShowLibraries(all library.Set, op *Op, w *resp.Writer) {
	if op.Kind == FunctionDump {
		w.Bulk(dumpLibraries(all))
		return
	}
	pattern := bytes.ToLower(op.Args[0])
	mark, n := w.Begin(), 0
	for _, l := range all.All() {
		if resp.Match(pattern, bytes.ToLower([]byte(l.Name))) {
			showLibrary(w, l, op.N[FunctionWithCode] == 1)
			n++
		}
	}
	w.End(mark, n)
}

func dumpLibraries(all library.Set) []byte {
	var codes [][]byte
	for _, l := range all.All() {
		codes = append(codes, []byte(l.Code))
	}
	return rdb.AppendLibraries(nil, codes)
}

func showLibrary(w *resp.Writer, l *library.Library, withCode bool) {
	if withCode {
		w.Map(4)
	} else {
		w.Map(3)
	}
	for _, word := range []string{"library_name", l.Name, "engine", "LUA", "functions"} {
		w.BulkString(word)
	}
	w.Array(len(l.Functions))
	for i := range l.Functions {
		showFunction(w, &l.Functions[i])
	}
	if withCode {
		w.BulkString("library_code")
		w.BulkString(l.Code)
	}
}

func showFunction(w *resp.Writer, f *library.Function) {
	w.Map(3)
	w.BulkString("name")
	w.BulkString(f.Name)
	w.BulkString("description")
	if f.Described {
		w.BulkString(f.Description)
	} else {
		w.Null()
	}
	w.BulkString("flags")
	w.Set(bits.OnesCount8(uint8(f.Flags)))
	for bit, name := range library.FlagNames {
		if f.Flags&(1<<bit) != 0 {
			w.Simple(name)
		}
	}
}
