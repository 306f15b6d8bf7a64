package command

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// Errors of HIMPORT.
const (
	ErrNoFieldset    resp.Error = "ERR no such fieldset"
	errFieldTwice    resp.Error = "ERR duplicate field name in fieldset"
	errFieldValues   resp.Error = "ERR value count does not match fieldset field count"
	errFieldsetsFull resp.Error = "ERR the fieldsets of this connection would take more than client-query-buffer-limit"
)

// importRows are HIMPORT and its subcommands. PREPARE names fields once, and SET makes a hash from
// them and a list of values.
func importRows() []Spec {
	const since, perFieldset = "8.10.0", "O(N) for N lists of fields"
	everywhere := []string{"request_policy:all_shards"}
	return []Spec{
		ContainerRow("himport", since, "Writes many hashes that have the same fields."),
		{
			Name:       "himport|prepare",
			Arity:      -4,
			Flags:      DenyOOM,
			Since:      since,
			Tips:       everywhere,
			Args:       "fieldset-name field [field ...]",
			Summary:    "Names a list of fields, which this connection can use in HIMPORT SET.",
			Complexity: "O(N*log(N)) for N fields",
			Traits:     OwnConnection,
			Local:      prepareFieldset,
		},
		{
			Name:       "himport|set",
			Arity:      -5,
			Flags:      Write | DenyOOM,
			Since:      since,
			Keys:       keyAt(2, KeyOW|KeyUpdate),
			Args:       "key fieldset-name value [value ...]",
			Summary:    "Makes a hash of a prepared list of fields and their values.",
			Complexity: "O(N) for N fields",
			Traits:     OwnConnection,
			Parse:      parseImport,
			Session:    importFields,
		},
		{
			Name:       "himport|discard",
			Arity:      3,
			Since:      since,
			Tips:       everywhere,
			Args:       "fieldset-name",
			Summary:    "Forgets one list of fields that HIMPORT PREPARE has named.",
			Complexity: perFieldset,
			Traits:     OwnConnection,
			Local:      discardFieldset,
		},
		{
			Name:       "himport|discardall",
			Arity:      2,
			Since:      since,
			Tips:       everywhere,
			Summary:    "Forgets all lists of fields that HIMPORT PREPARE has named.",
			Complexity: perFieldset,
			Traits:     OwnConnection,
			Local:      func(c *Ctx) { c.W.Int(int64(c.S.Fieldsets.DiscardAll())) },
		},
	}
}

func prepareFieldset(c *Ctx) {
	f := &session.Fieldset{}
	for i, field := range c.Args[3:] {
		f.Fields, f.Order = append(f.Fields, bytes.Clone(field)), append(f.Order, i)
	}
	// Redis stores the fields in this order, so HGETALL shows them in it.
	slices.SortFunc(f.Order, func(i, j int) int {
		a, b := f.Fields[i], f.Fields[j]
		return cmp.Or(len(a)-len(b), bytes.Compare(a, b))
	})
	for i := range f.Order[1:] {
		if bytes.Equal(f.Fields[f.Order[i]], f.Fields[f.Order[i+1]]) {
			c.W.Error(errFieldTwice)
			return
		}
	}
	if c.S.Forwarded() {
		c.S.Fieldsets.DiscardAll() // the forwarding node prepares fieldsets again before each use
	}
	if !c.S.Fieldsets.Prepare(string(c.Args[2]), f, c.Node.Settings.QueryBufferLimit()) {
		c.W.Error(errFieldsetsFull)
		return
	}
	c.W.OK()
}

func discardFieldset(c *Ctx) {
	if c.S.Fieldsets.Discard(string(c.Args[2])) {
		c.W.Int(1)
	} else {
		c.W.Int(0)
	}
}

// parseImport reads the key of HIMPORT SET. importFields adds the fields and values later.
func parseImport(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Err = machine.HashImport, args[2], ErrNoFieldset
	return notBlocking, nil
}

// importFields pairs the fields that the client has prepared with the values of HIMPORT SET.
func importFields(s *session.Session, args [][]byte, op *machine.Op) {
	f, values := s.Fieldsets.Find(args[3]), args[4:]
	switch {
	case f == nil:
		return
	case len(f.Fields) != len(values):
		op.Err = errFieldValues
		return
	}
	op.Err = nil
	for _, i := range f.Order {
		op.Args = append(op.Args, f.Fields[i], values[i])
	}
}

// PrepareAgain returns the HIMPORT PREPARE that another connection needs before it can run this
// HIMPORT SET, nil if there is no such fieldset.
func PrepareAgain(s *session.Session, args [][]byte) [][]byte {
	f := s.Fieldsets.Find(args[3])
	if f == nil {
		return nil
	}
	return append([][]byte{args[0], []byte("PREPARE"), args[3]}, f.Fields...)
}
