package entryfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strings"
)

// Formats are the values of Options.Format. "objects" is JSON without regard to the form of
// exports.
var Formats = []string{"jsonl", "json", "csv", "objects"}

// Options say how to read a file. A Reader finds out what they leave open.
type Options struct {
	Format       string
	Field        string // store each line whole, in a field of this name
	Encoding     string
	Separator    byte
	HeaderLine   int64
	Columns      []string // column names; without HeaderLine the file has no header
	DecimalComma []string // columns in which 1.234,50 becomes 1234.50
	DecimalPoint []string // columns in which 1,234.50 becomes 1234.50
	Quoting      string   // "on", "off", or "": on, unless quotes seem to swallow rows
	ShortRows    bool     // a row may lack its last cells
	MaxBytes     int      // maximum size of an entry
	MemoryBytes  int64    // memory that the process may use; 0: any
}

// entryCopies is how many times its size an entry may take: it lies in three buffers on its way to
// the server, which are copied when they grow.
const entryCopies = 5

// fitting returns a limit for the size of an entry, or less if the memory demands it.
func (o *Options) fitting(limit int64) int {
	if o.MemoryBytes > 0 {
		limit = min(limit, o.MemoryBytes/entryCopies)
	}
	return int(min(limit, math.MaxInt32))
}

func (o *Options) saysCSV() bool {
	return o.Format == "csv" || o.Separator != 0 || o.HeaderLine != 0 || o.Columns != nil ||
		o.DecimalComma != nil || o.DecimalPoint != nil || o.Quoting != "" || o.ShortRows
}

// Check refuses options that contradict each other.
func (o *Options) Check() (err error) {
	switch {
	case o.Format != "" && !slices.Contains(Formats, o.Format):
		return fmt.Errorf("--format cannot be %q: it takes %s", o.Format, strings.Join(Formats, ", "))
	case o.Quoting != "" && o.Quoting != "on" && o.Quoting != "off":
		return fmt.Errorf("--quoting cannot be %q: it takes on or off", o.Quoting)
	case slices.ContainsFunc(o.DecimalComma, func(name string) bool { return slices.Contains(o.DecimalPoint, name) }):
		return errors.New("--decimal-comma and --decimal-point name the same column")
	case o.HeaderLine < 0:
		return errors.New("--header-line counts from 1")
	case o.saysCSV() && o.Field != "":
		return errors.New("--field stores whole lines, so it cannot be used with the CSV flags")
	case o.saysCSV() && o.Format != "" && o.Format != "csv":
		return fmt.Errorf("the CSV flags cannot be used with --format %s", o.Format)
	case o.Encoding != "":
		_, err = namedEncoding(o.Encoding)
	}
	return err
}

// Reader reads the entries of a file.
type Reader struct {
	// Remarks tell the user how the file was understood, where that is not obvious. Read may add
	// some.
	Remarks []string

	source
	options Options
	guessed bool // the input is decoded from an encoding that the user has not named
	legacy  bool // the input is decoded from a named encoding in which U+FFFD can only mean damage
	next    func(*Entry) error
}

// NewReader reads the beginning of a file to find out its form. The name may be empty.
func NewReader(in io.Reader, name string, o Options) (*Reader, error) {
	r := &Reader{source: newSource(in, o.fitting(int64(o.MaxBytes))), options: o}
	err := r.decode()
	if err == nil {
		err = r.choose(strings.ToLower(filepath.Ext(name)))
	}
	if r.err != nil && r.err != io.EOF {
		err = r.err
	}
	return r, err
}

func (r *Reader) remark(format string, args ...any) {
	r.Remarks = append(r.Remarks, fmt.Sprintf(format, args...))
}

// choose decides on the format: by the options, else by the first characters, else by the name.
func (r *Reader) choose(extension string) error {
	o := &r.options
	at := r.pastBlanks(0, " \t\r\n")
	first := r.peekAt(at)
	opens := first == '{' || first == '['
	switch {
	case o.saysCSV():
		return r.beginCSV(true)
	case o.Field != "":
		if opens && o.Format != "objects" {
			r.limit = min(r.limit, maxDocumentBytes)
		}
		// Lines of JSON with indentation mean nothing by themselves.
		alone := opens && slices.Contains([]int{'\r', '\n'}, r.peekAt(r.pastBlanks(at+1, " \t")))
		if o.Format == "" && !alone && (first != '[' || extension != ".json") {
			r.beginLines()
			return nil
		}
	case o.Format != "":
	case opens && slices.Contains([]int{'"', '{', '[', ']', '}'}, r.peekAt(r.pastBlanks(at+1, " \t\r\n"))):
	case extension == ".csv" || extension == ".tsv":
		return r.beginCSV(true)
	case !opens && !strings.Contains(extension, "json"):
		return r.beginCSV(false)
	}
	r.next = (&jsonReader{Reader: r}).read
	return nil
}

// pastBlanks returns the offset of the first byte from at on that is not one of blanks.
func (r *Reader) pastBlanks(at int, blanks string) int {
	for c := r.peekAt(at); c != end && strings.IndexByte(blanks, byte(c)) >= 0; c = r.peekAt(at) {
		at++
	}
	return at
}

// Read fills e with the next entry. It returns io.EOF after the last one.
func (r *Reader) Read(e *Entry) error {
	e.Reset()
	err := r.next(e)
	switch {
	case r.err != nil && r.err != io.EOF: // the entry may be cut off
		return r.err
	case e.size() > r.options.fitting(math.MaxInt32) && r.limit < r.options.MaxBytes:
		return badLine(e.Line, "the entry has over %d bytes, too many for the %d MiB of memory that this process "+
			"may use: divide the entry, or give the process more", r.limit, r.options.MemoryBytes>>20)
	case e.size() > r.limit && r.limit < r.options.MaxBytes && r.options.Field != "":
		return hugeDocument(e.Line, someList)
	case e.size() > r.limit:
		return badLine(e.Line, "the entry is larger than the server's limit of %d bytes", r.limit)
	case err == nil && e.Words() == 0:
		return badLine(e.Line, "there is no value, and an entry needs at least one field")
	}
	return err
}

// beginLines prepares to read each line as one value, which may be any bytes.
func (r *Reader) beginLines() {
	stops, name := setOf("\n"), []byte(r.options.Field)
	if head := r.rest(); !bytes.Contains(head, []byte("\n")) && bytes.Count(head, []byte("\r")) > 1 {
		stops['\r'] = true
	}
	r.next = func(e *Entry) error {
		for r.take(mark) || r.peek() != end {
			e.Line = r.line
			e.add(name)
			if r.copyUntil(e, stops) != end {
				r.endLine()
			}
			if line := e.Data[len(name):]; len(bytes.TrimLeft(line, " \t\r")) > 0 || e.size() > r.limit {
				e.Data = bytes.TrimSuffix(e.Data, []byte("\r"))
				e.EndWord()
				return nil
			}
			e.Reset()
		}
		return io.EOF
	}
}
