package machine

import (
	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/resp"
)

// The libraries of functions belong to no database, so FLUSHALL keeps them. Scripts cannot change
// them, so a savepoint ignores them.

var functionRow = OpSpec{
	Name: "FUNCTION", Apply: (*Machine).applyFunction, Words: wordsFunction, Since: library.Level,
	What: "LOAD, RESTORE, DELETE or FLUSH. Libraries with a revision are those of a cluster with several shards.",
	Fits: func(op *Op) bool {
		_, err := LibraryChange(op)
		return err == nil
	},
	Fields: OpFields{
		Name: "library of LOAD or DELETE", Args: "the libraries to add, encoded as in a snapshot",
		N0: "0 APPEND, 1 REPLACE, 2 FLUSH, 3 DELETE, 4 REPLACE that also deletes libraries with the same functions",
	},
}

// Libraries returns the libraries of functions.
func (m *Machine) Libraries() library.Set { return m.libraries }

// encodeLibraries returns the libraries in the form of snapshots, "" if there are none.
func (m *Machine) encodeLibraries() string {
	if m.libraries.IsZero() {
		return ""
	}
	return string(m.libraries.Append(nil))
}

// LibraryOp fills an empty op so that it carries out a change of the libraries.
func LibraryOp(op *Op, c library.Change) {
	op.Kind, op.N[FunctionMode] = Function, int64(c.Mode)
	if c.Name != "" {
		op.Name = []byte(c.Name)
	}
	if !c.Add.IsZero() {
		op.Args = append(op.Args, c.Add.Append(nil))
	}
}

// LibraryChange is the reverse of LibraryOp.
func LibraryChange(op *Op) (c library.Change, err error) {
	if op.N[FunctionMode] < 0 || op.N[FunctionMode] > int64(library.LastMode) || len(op.Args) > 1 {
		return c, library.ErrDamaged
	}
	c.Mode = library.Mode(op.N[FunctionMode])
	c.Name = string(op.Name)
	if len(op.Args) == 1 {
		c.Add, err = library.Read(op.Args[0])
	}
	return c, err
}

// AddsNoLibrary reports whether op is a FUNCTION that can only delete. Such an op is safe at every
// feature level: below library.Level it finds nothing to change, and is not logged.
func (op *Op) AddsNoLibrary() bool { return op.Kind == Function && len(op.Args) == 0 }

const errLibraryLevel resp.Error = "ERR Libraries need feature level 4 on all nodes: upgrade them first"

func (m *Machine) applyFunction(op *Op, w *resp.Writer) Result {
	c, _ := LibraryChange(op) // Fits has checked it
	if op.Err != nil {
		if c.Mode == library.Append && m.libraries.Get(c.Name) != nil {
			return Refuse(w, library.Exists(c.Name))
		}
		return Refuse(w, op.Err)
	}
	next, err := m.libraries.Apply(c)
	if err == nil && op.Known > 0 && !op.AddsNoLibrary() && c.Add.Revision == 0 {
		err = library.CheckSize(next.SizeBytes(), library.MaxBytes)
		if op.Known < library.Level {
			err = errLibraryLevel
		}
	}
	if err != nil {
		return Refuse(w, err)
	}
	AnswerLibraryChange(w, c)
	if op.AddsNoLibrary() && m.libraries.Reflects(c) {
		return 0
	}
	m.libraries = next
	m.libraries.Revision = c.Add.Revision
	return Changed
}

// AnswerLibraryChange writes the reply to a change that was made.
func AnswerLibraryChange(w *resp.Writer, c library.Change) {
	if c.Name != "" && c.Mode != library.Delete {
		w.BulkString(c.Name)
	} else {
		w.OK()
	}
}

func wordsFunction(op *Op, w *Words) {
	c, _ := LibraryChange(op) // Fits has checked it
	switch {
	case c.Mode == library.Delete:
		w.Add("DELETE", c.Name)
	case c.Mode == library.Flush && len(c.Add.All()) == 0:
		w.Add("FLUSH")
	case c.Name != "" && len(c.Add.All()) == 1:
		w.Add("LOAD")
		if c.Mode != library.Append {
			w.Add("REPLACE")
		}
		w.Add(c.Add.All()[0].Code)
	default:
		modes := [...]string{library.Append: "APPEND", library.Replace: "REPLACE", library.Flush: "FLUSH", library.Displace: "REPLACE"}
		w.Add("RESTORE", string(dumpLibraries(c.Add)), modes[c.Mode])
	}
}
