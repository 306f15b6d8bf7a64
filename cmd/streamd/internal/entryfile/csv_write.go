package entryfile

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"github.com/streamd/streamd/resp"
)

const (
	idColumn   = "stream-id"
	timeColumn = "stream-time"

	maxColumns = 16384 - 2 // the limit of spreadsheets
)

// Table writes entries as CSV. Its columns are known only after the last entry, so the rows wait in
// a temporary file, each after its length and its number of cells.
type Table struct {
	// Escaped counts the cells whose binary or control characters were written as escapes.
	Escaped int64

	separator byte
	header    []byte
	columns   map[string][]int // indexes in cells; a name that an entry repeats has several
	cells     [][]byte         // cells of the current row; nil: the entry lacks the field
	row       []byte
	unicode   bool // a cell is not ASCII
	file      *os.File
	spool     *bufio.Writer
}

// OpenTable returns an empty Table whose temporary file is in dir, or else in $TMPDIR.
func OpenTable(dir string, separator byte) (*Table, error) {
	f, err := os.CreateTemp(dir, "streamd-export-")
	if err != nil {
		return nil, spoolError(err)
	}
	if err := os.Remove(f.Name()); err != nil { // so that no signal leaves it behind
		return nil, errors.Join(err, f.Close())
	}
	return &Table{
		separator: separator,
		header:    fmt.Appendf(nil, "%s%c%s", idColumn, separator, timeColumn),
		columns:   map[string][]int{},
		file:      f,
		spool:     bufio.NewWriterSize(f, bufferBytes),
	}, nil
}

func spoolError(err error) error {
	if err != nil {
		err = fmt.Errorf("cannot buffer the rows in a temporary file, beside --output or in $TMPDIR: %w", err)
	}
	return err
}

// Close frees the temporary file.
func (t *Table) Close() { _ = t.file.Close() }

// Add adds a row.
func (t *Table) Add(e *Entry) error {
	clear(t.cells)
	for i := 0; i < e.Words(); i += 2 {
		at := t.freeColumn(e.Word(i))
		if at >= maxColumns || len(t.header) > maxRowBytes {
			return fmt.Errorf("with entry %v, the table has too many columns for a spreadsheet: "+
				"choose some with --fields, or take --format jsonl", e.ID)
		}
		t.cells[at] = e.Word(i + 1)
		if t.cells[at] == nil {
			t.cells[at] = []byte{}
		}
	}
	row := append(e.ID.Append(append(t.row[:0], make([]byte, 8)...)), t.separator)
	if at, ok := timeOf(e.ID); ok {
		row = at.UTC().AppendFormat(row, "2006-01-02T15:04:05.000Z")
	}
	for _, cell := range t.cells {
		row = t.appendCell(row, cell)
	}
	binary.BigEndian.PutUint64(row, uint64(len(row)-8)<<16|uint64(len(t.cells)))
	t.row = row
	_, err := t.spool.Write(row)
	return spoolError(err)
}

// Declare makes columns in this order, whether or not an entry has such a field.
func (t *Table) Declare(names []string) {
	for _, name := range names {
		t.freeColumn([]byte(name))
	}
}

// freeColumn returns a column with this name that the current row has not filled.
func (t *Table) freeColumn(name []byte) int {
	for _, at := range t.columns[string(name)] {
		if t.cells[at] == nil {
			return at
		}
	}
	t.columns[string(name)] = append(t.columns[string(name)], len(t.cells))
	t.header, t.cells = t.appendCell(t.header, name), append(t.cells, nil)
	return len(t.cells) - 1
}

// appendCell appends a separator and a cell.
func (t *Table) appendCell(b, cell []byte) []byte {
	b = append(b, t.separator)
	quoted, unusual := false, false
	for _, c := range cell {
		quoted = quoted || c == t.separator || c == ',' || c == ';' || c == '"' || c < ' '
		unusual = unusual || c < ' ' || c >= 0x7f
		t.unicode = t.unicode || c >= utf8.RuneSelf
	}
	if unusual {
		if text := resp.Printable(string(cell), "\t\r\n"); len(text) != len(cell) {
			cell = []byte(text)
			t.Escaped++
		}
	}
	if needsGuard(cell) {
		cell = append([]byte("'"), cell...)
	}
	if !quoted {
		return append(b, cell...)
	}
	return append(append(append(b, '"'), bytes.ReplaceAll(cell, []byte(`"`), []byte(`""`))...), '"')
}

// needsGuard reports whether a spreadsheet may take a cell for a formula. A cell that already looks
// guarded is guarded again, so that the function unguarded can reverse the guard.
func needsGuard(cell []byte) bool {
	text := bytes.TrimLeft(cell, "' \n")
	return len(text) > 0 && bytes.IndexByte([]byte("=+-@\t\r"), text[0]) >= 0 && !isNumber(cell)
}

func unguarded(cell []byte) []byte {
	if rest, ok := bytes.CutPrefix(cell, []byte("'")); ok && needsGuard(rest) {
		return rest
	}
	return cell
}

// Finish writes the header and all rows.
func (t *Table) Finish(ctx context.Context, w io.Writer) error {
	if err := t.spool.Flush(); err != nil {
		return spoolError(err)
	}
	in := bufio.NewReaderSize(io.NewSectionReader(t.file, 0, 1<<62), bufferBytes)
	padding := append(bytes.Repeat([]byte{t.separator}, len(t.cells)), '\n')
	var row []byte
	if t.unicode { // Excel reads UTF-8 only after a byte-order mark
		row = []byte(mark)
	}
	row = append(append(row, t.header...), '\n')
	for head := make([]byte, 8); ctx.Err() == nil; {
		if _, err := w.Write(row); err != nil {
			return err
		}
		if _, err := io.ReadFull(in, head); err == io.EOF {
			return nil
		} else if err != nil {
			return spoolError(err)
		}
		sizes := binary.BigEndian.Uint64(head)
		row = append(row[:0], make([]byte, sizes>>16)...)
		if _, err := io.ReadFull(in, row); err != nil {
			return spoolError(err)
		}
		row = append(row, padding[uint16(sizes):]...)
	}
	return context.Cause(ctx)
}
