// Package totals counts and sums up the entries of a stream in windows of time.
//
// Time is cut into panes of EVERY. A Total has a row for each value of BY, and a row has a cell for
// each pane in which that value occurred. Add changes one cell. When a window ends, Close merges
// the cells of each row into a result, and drops the cells that no later window needs.
//
// All results depend only on the calls made. Copies of a Total share their rows, and a writer
// copies a row whose epoch is not its own.
package totals

import (
	"math"
	"slices"
	"unsafe"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/internal/decimal"
	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/filter"
)

// Limits of a total.
const (
	MinEveryMS = 10
	MaxPanes   = 100    // maximum number of panes in one window
	MaxValues  = 10_000 // maximum number of values of BY; further ones count under Other
	// MaxValueBytes bounds a value of BY. Longer ones count under Other.
	MaxValueBytes = 1024
	// MaxMS bounds durations and times, so that their sums fit into an int64.
	MaxMS = 1 << 50
)

// Other is the value of BY for the entries that get no row of their own.
const Other = "other"

// Never is the time of something that does not happen.
const Never = math.MaxInt64

// Spec says what a total counts, and where its results go. An empty text is an option that was not
// given.
type Spec struct {
	WindowMS, EveryMS int64
	By                string
	Sum, Min, Max     string // names of fields
	Filter            string
	To                string        // key of the stream for the results
	Grammar           field.Grammar // grammar of the field names and of the filter
}

// Fields returns the values of BY, SUM, MIN and MAX.
func (s *Spec) Fields() [4]string { return [...]string{s.By, s.Sum, s.Min, s.Max} }

// SameTexts reports whether s and other differ in nothing but their grammar.
func (s *Spec) SameTexts(other Spec) bool {
	other.Grammar = s.Grammar
	return *s == other
}

// Differs returns how far the grammars disagree about s.
func (s *Spec) Differs() field.Difference {
	d := filter.Differs(s.Filter)
	for _, text := range s.Fields() {
		d = max(d, field.Differs(text))
	}
	return d
}

// Valid reports whether the durations of s fit together.
func (s *Spec) Valid() bool {
	return s.EveryMS >= MinEveryMS && s.WindowMS >= s.EveryMS && s.WindowMS <= MaxMS &&
		s.WindowMS%s.EveryMS == 0 && s.WindowMS/s.EveryMS <= MaxPanes
}

// Total has the open windows of one Spec.
type Total struct {
	Name string
	Spec
	by, sum, min, max field.Path
	filter            *filter.Filter

	beganMS  int64  // when the total was set
	closedMS int64  // end of the last window that Close has begun with; a multiple of EveryMS
	closing  bool   // the window that ends at closedMS has more results
	nextRow  string // if closing, the rows from this value on are left
	firstMS  int64  // end of the earliest cell, leaving out the rows that are left; Never: none

	rows   btrees.Map[string, *row]
	cells  int64
	memory int64 // bytes of the rows
	epoch  uint64
}

// row has the cells of one value of BY, in the order of their times. It has at least one.
type row struct {
	cells []cell
	epoch uint64
}

// cell has the figures of the entries in one pane, or in one window.
type cell struct {
	endMS         int64
	count         int64
	skipped       int64 // entries in which a field of SUM, MIN or MAX is no number
	sum, min, max figure
}

// figure is the sum, the least or the greatest of n numbers.
type figure struct {
	value decimal.Number
	n     int64
}

// rowBytes estimates the memory of a row without cells and value, with its item in the tree.
const rowBytes = 80

func (c *cell) sizeBytes() int64 {
	return int64(unsafe.Sizeof(*c)) + c.sum.value.SizeBytes() + c.min.value.SizeBytes() + c.max.value.SizeBytes()
}

// New returns a total whose first window begins at nowMS. The error is that of SetGrammar.
func New(name string, spec Spec, nowMS int64) (t *Total, err error) {
	t = &Total{Name: name, Spec: spec, beganMS: nowMS, firstMS: Never}
	t.closedMS = t.paneEnd(nowMS) - spec.EveryMS
	return t, t.SetGrammar(spec.Grammar)
}

// SetGrammar parses the paths and the filter of t in a grammar. The open windows stay. After an
// error, t must not be used.
func (t *Total) SetGrammar(g field.Grammar) (err error) {
	t.Grammar = g
	for i, to := range [...]*field.Path{&t.by, &t.sum, &t.min, &t.max} {
		if *to, err = field.ParseAs(t.Fields()[i], g); err != nil {
			return err
		}
	}
	if t.Filter != "" {
		t.filter, err = filter.ParseAs(t.Filter, g)
	}
	return err
}

// Paths returns the fields that t reads. Those of options that were not given are empty.
func (t *Total) Paths() []field.Path {
	return append([]field.Path{t.by, t.sum, t.min, t.max}, t.filter.Paths()...)
}

// Copy returns a total with the same content, in constant time.
func (t *Total) Copy() *Total {
	t.epoch++
	c := *t
	c.rows = *btrees.CopyMap(&t.rows)
	return &c
}

// SizeBytes estimates the memory of t.
func (t *Total) SizeBytes() int64 {
	texts := len(t.Name) + len(t.By) + len(t.Sum) + len(t.Min) + len(t.Max) + len(t.To)
	return int64(unsafe.Sizeof(*t)) + int64(texts) + t.filter.SizeBytes() + t.memory
}

// NumCells counts the cells of all rows. EachOpen takes a time in proportion.
func (t *Total) NumCells() int64 { return t.cells }

// paneEnd returns the end of the pane that a time falls into.
func (t *Total) paneEnd(ms int64) int64 { return ms - ms%t.EveryMS + t.EveryMS }

// OpenEnd returns the end of the first window that an entry of a time still counts in.
func (t *Total) OpenEnd(ms int64) int64 { return t.paneEnd(max(ms, t.closedMS)) }

// Reader has the room that Add needs. The zero value is ready.
type Reader struct {
	matcher *filter.Matcher // nil until it is needed
	room    field.Room
}

func (r *Reader) matching() *filter.Matcher {
	if r.matcher == nil {
		r.matcher = new(filter.Matcher)
	}
	return r.matcher
}

// Share makes r use the memo of the entry that is added next.
func (r *Reader) Share(memo *field.Memo) { r.matching().Memo = memo }

// TakeSteps returns the work of filters and paths since the last call.
func (r *Reader) TakeSteps() int { return r.matching().TakeSteps() }

// Add counts an entry at a time, unless the filter leaves it out.
func (t *Total) Add(r *Reader, e field.Entry, ms int64) {
	if t.filter != nil && !r.matching().Match(t.filter, e) {
		return
	}
	var by []byte
	if t.By != "" {
		by, _ = r.matching().Memo.Of(t.by, e, &r.room)
	}
	c, one := t.cellAt(t.rowFor(by), t.OpenEnd(ms)), cell{count: 1}
	read := func(p field.Path) figure {
		if p.Text == "" {
			return figure{}
		}
		text, _ := r.matching().Memo.Of(p, e, &r.room)
		if value, ok := decimal.Parse(text); ok {
			return figure{value, 1}
		}
		one.skipped = 1
		return figure{}
	}
	one.sum, one.min, one.max = read(t.sum), read(t.min), read(t.max)
	t.memory -= c.sizeBytes()
	c.merge(&one)
	t.memory += c.sizeBytes()
}

// merge adds the counts and figures of other to c.
func (c *cell) merge(other *cell) {
	c.count, c.skipped = c.count+other.count, c.skipped+other.skipped
	if other.sum.n > 0 {
		c.sum = figure{c.sum.value.Add(other.sum.value), c.sum.n + other.sum.n}
	}
	c.min.keep(&other.min, -1)
	c.max.keep(&other.max, +1)
}

// keep merges other into f, for MIN or MAX. It takes the value of other if that lies further in the
// given direction.
func (f *figure) keep(other *figure, direction int) {
	if other.n > 0 && (f.n == 0 || other.value.Compare(f.value) == direction) {
		f.value = other.value
	}
	f.n += other.n
}

// rowFor returns the row in which a value of BY counts, for writing.
func (t *Total) rowFor(by []byte) *row {
	rows := btrees.MapOf(&t.rows)
	r, found := rows.Get(unsafe.String(unsafe.SliceData(by), len(by)))
	switch {
	case found && r.epoch == t.epoch:
		return r
	case found:
		return t.own(string(by), r)
	case string(by) != Other && (len(by) > MaxValueBytes || rows.Len() >= MaxValues):
		return t.rowFor([]byte(Other))
	}
	return t.newRow(string(by))
}

func (t *Total) newRow(by string) *row {
	r := &row{epoch: t.epoch}
	btrees.MapOf(&t.rows).Set(by, r)
	t.memory += rowBytes + int64(len(by))
	return r
}

// own returns the row of a value for writing.
func (t *Total) own(by string, r *row) *row {
	if r.epoch != t.epoch {
		r = &row{slices.Clone(r.cells), t.epoch}
		btrees.MapOf(&t.rows).Set(by, r)
	}
	return r
}

// cellAt returns the cell of an owned row for a pane. It makes one if there is none.
func (t *Total) cellAt(r *row, endMS int64) *cell {
	i := len(r.cells)
	for i > 0 && r.cells[i-1].endMS > endMS {
		i--
	}
	if i > 0 && r.cells[i-1].endMS == endMS {
		return &r.cells[i-1]
	}
	r.cells = slices.Insert(r.cells, i, cell{endMS: endMS})
	t.cells, t.memory, t.firstMS = t.cells+1, t.memory+r.cells[i].sizeBytes(), min(t.firstMS, endMS)
	return &r.cells[i]
}
