package entryfile

import (
	"bytes"
	"iter"
)

// Many programs write tabs or bars without quoting. If a cell begins with a quote and a later one
// ends with a quote, as in 27", the rows between them look like one cell.

// joinedLines describes the lines of one row, as if each were a row of its own.
type joinedLines struct {
	count    int
	fitting  int  // lines that would be accepted as rows
	full     int  // lines with a cell for each column, apart from indented ones
	lastFull bool // the last line is one of them
	split    bool // a cell of several lines has a separator that is no indentation
	inches   bool // such a cell ends with a digit
	escaped  bool // such a cell has a doubled quote
}

func linesOf(text []byte) iter.Seq[[]byte] {
	return bytes.FieldsFuncSeq(text, func(c rune) bool { return c == '\r' || c == '\n' })
}

func (r *csvReader) describeJoined(cells *Entry) (j joinedLines) {
	var text []byte
	for i := range cells.Words() {
		cell := cells.Word(i)
		text = append(append(text, r.separator), cell...)
		if !bytes.ContainsAny(cell, "\r\n") {
			continue
		}
		for line := range linesOf(cell) {
			if bytes.IndexByte(line, r.separator) > 0 {
				j.split = true
				j.inches = j.inches || cell[len(cell)-1]-'0' <= 9
				j.escaped = j.escaped || bytes.IndexByte(cell, '"') >= 0
				break
			}
		}
	}
	for line := range linesOf(text[1:]) {
		n := 1 + bytes.Count(line, []byte{r.separator})
		short := n < len(r.columns)-r.spare
		fits := n > 1 && n <= len(r.columns) && (!short || r.shortRows)
		j.count++
		j.lastFull = fits && !short && line[0] != r.separator
		if fits {
			j.fitting++
		}
		if j.lastFull {
			j.full++
		}
	}
	return j
}

// checkQuotes looks at a row of several lines. It refuses the row if the quotes are probably text,
// and makes a remark if they may be. Commas and semicolons are common within cells, so they need
// the stronger signs for a remark.
func (r *csvReader) checkQuotes(cells *Entry) error {
	j := r.describeJoined(cells)
	possible := j.split && j.full > 0 && !j.escaped && !r.quotedHeader
	probable := j.fitting == j.count || possible && (j.inches || j.lastFull && j.full > 1)
	rareInCells := r.separator == '\t' || r.separator == '|'
	if j.count < 2 || !probable && (!possible || !rareInCells) {
		return nil
	}
	err := badLine(cells.Line, "quotes join %d lines into one row, but they look like rows of their own: "+
		"%s, --quoting on confirms the one row", j.count, quotingAdvice)
	if probable && rareInCells {
		return err
	}
	if !r.quotesRemarked {
		r.quotesRemarked = true
		r.remark("%v", err)
	}
	return nil
}
