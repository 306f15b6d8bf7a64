package entryfile

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strconv"
)

type column struct {
	name     []byte
	optional bool      // an empty cell makes no field
	notation *notation // nil: values stay as they are
	remarked bool      // a remark about a number with a comma was made
}

// csvReader reads the rows below the header.
type csvReader struct {
	*Reader
	dialect
	columns       []column
	spare         int  // columns without a name at the end of the header, which a row may lack
	exported      bool // a Table has written the file
	shortRows     bool // a row may lack its last cells
	trustQuotes   bool // checkQuotes is turned off
	header, cells Entry

	quotedHeader   bool // the header shows that the file uses quoting
	quotesRemarked bool // checkQuotes has made its remark
}

// beginCSV finds the separator and the header. declared is set if the user has called the file CSV.
func (r *Reader) beginCSV(declared bool) error {
	o := &r.options
	r.limit = min(r.limit, maxRowBytes)
	candidates := r.candidates()
	for r.line < o.HeaderLine {
		if !r.skipLine() || r.peek() == end {
			return fmt.Errorf("--header-line is %d, but the input ends before that line", o.HeaderLine)
		}
	}
	fixed := o.HeaderLine > 0 || o.Columns != nil || r.has(idColumn)
	l, err := r.findLayout(candidates, fixed)
	switch {
	case err != nil:
		return err
	case len(l.rows) == 0 && r.err == nil:
		return fmt.Errorf("the first %d bytes have no complete row: give --format json, or --header-line N", bufferBytes)
	case len(l.rows) == 0:
		r.next = func(*Entry) error { return io.EOF }
		return nil
	case !declared && !fixed && (!l.found && l.rows[0].filled < 2 || len(l.rows) == 1):
		return badLine(l.rows[0].line, "this is neither JSON nor a table of several columns and rows: "+
			"--field NAME stores each line whole, --format csv takes the first line as a header")
	case !fixed:
		if err := l.checkAmbiguous(); err != nil && !declared {
			return fmt.Errorf("%w; --field NAME stores each line whole", err)
		} else if err != nil {
			return err
		}
		if err := r.checkSingleColumn(&l); err != nil {
			return err
		}
	}
	c := &csvReader{Reader: r, dialect: dialectOf(l.separator, o), shortRows: l.shortRows, trustQuotes: o.Quoting != ""}
	if l.remark != "" {
		r.remark("%s", l.remark)
	}
	r.next = c.read
	if err := c.readHeader(&l); err != nil {
		return err
	}
	return c.setNotations()
}

func (r *csvReader) readHeader(l *layout) error {
	names, data := r.options.Columns, l.rows
	if names == nil || r.options.HeaderLine > 0 {
		line := l.rows[l.header].line
		for more := true; more && r.line < line; {
			more = r.skipLine()
		}
		if err := r.row(&r.header, &r.dialect); err != nil {
			return err
		}
		if bytes.IndexByte(r.header.Data, 0) >= 0 {
			return badLine(line, "this is not a text file")
		}
		if err := r.checkText(&r.header); err != nil {
			return err
		}
		r.quotedHeader = r.last.quoted
		row := describe(&r.header)
		data, r.padded = l.rows[l.header+1:], row.spaced || len(row.cells) > 1 && !r.last.tight
		if names == nil {
			if row.used > 1 { // a single name may be the title of an empty table
				r.spare = len(row.cells) - row.used
			}
			names = row.cells[:row.used+r.spare]
		}
		if l.rowNumbers {
			names = slices.Insert(names, 0, "")
		}
		if l.header > 0 {
			r.remark("the header is in line %d; the text above it is left out", line)
		}
	}
	r.exported = r.options.Columns == nil && len(names) > 1 && names[0] == idColumn && names[1] == timeColumn
	if r.exported {
		for i := range r.header.Words() {
			r.columns = append(r.columns, column{name: unguarded(r.header.Word(i)), optional: true})
		}
		return nil
	}
	r.padded = r.padded || padsNumbers(data)
	for i, name := range names {
		c := column{name: []byte(name), optional: name == ""}
		if name == "" {
			c.name = []byte("column" + strconv.Itoa(i+1))
		}
		r.columns = append(r.columns, c)
	}
	return nil
}

func (r *csvReader) read(e *Entry) error {
	cells := &r.cells
	for again := true; again; { // files that were concatenated repeat their header
		if err := r.row(cells, &r.dialect); err != nil {
			return err
		}
		again = len(r.columns)-r.spare > 1 && r.repeatsHeader(cells)
	}
	e.Line = cells.Line
	if r.last.multiline && !r.trustQuotes && !r.exported {
		if err := r.checkQuotes(cells); err != nil {
			return err
		}
	}
	has, want := cells.Words(), len(r.columns)
	if has != want {
		want -= r.spare
	}
	switch {
	case r.isOtherHeader(cells):
		return badLine(e.Line, "another header begins here, with other columns: put each table into a file of its own")
	case has < want && r.shortRows:
		want = has
	case has < want:
		return badLine(e.Line, "the row has only %d of %d cells; --short-rows allows that", has, want)
	case len(bytes.TrimSpace(cells.Data[cells.start(want):])) > 0:
		return badLine(e.Line, "the row has %d cells instead of %d: a cell with %q in it needs double quotes", has, want, r.separator)
	}
	first := 0
	if r.exported {
		if id, ok := exactID(cells.Word(0)); ok {
			e.ID = id
		}
		first = 2
	}
	for i := first; i < want; i++ {
		c, value := &r.columns[i], cells.Word(i)
		switch {
		case len(value) == 0 && c.optional:
			continue
		case len(value) > 0 && c.notation != nil:
			if !c.notation.Match(value) {
				return badLine(e.Line, "%s in the column %q is not a number like %s",
					excerpt(string(value)), c.name, c.notation.example)
			}
			value = c.notation.plain(value)
		case r.exported:
			value = unguarded(value)
		case !c.remarked && len(value) > 2 && value[0] <= '9' && bytes.IndexByte(value, ',') > 0:
			r.remarkOnNumber(c, value)
		}
		e.add(c.name)
		e.add(value)
	}
	return r.checkText(cells)
}

// isOtherHeader reports whether a row has the names of the header in another order, or begins
// another export.
func (r *csvReader) isOtherHeader(cells *Entry) bool {
	if r.exported {
		return string(cells.Word(0)) == idColumn
	}
	if len(r.columns)-r.spare < 2 || len(cells.Data) != len(r.header.Data) || !bytes.Contains(cells.Data, r.header.Word(0)) {
		return false
	}
	sorted := func(e *Entry) []string { return slices.Sorted(slices.Values(describe(e).cells)) }
	return slices.Equal(sorted(cells), sorted(&r.header))
}

// repeatsHeader reports whether a row is the header, apart from blanks around its cells.
func (r *csvReader) repeatsHeader(cells *Entry) bool {
	same := cells.Words() == r.header.Words()
	for i := 0; same && i < cells.Words(); i++ {
		same = bytes.Equal(cells.Word(i), r.header.Word(i)) || r.padded && bytes.Equal(cells.Word(i), bytes.Trim(r.header.Word(i), " "))
	}
	return same
}
