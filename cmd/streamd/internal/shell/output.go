package shell

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/streamd/streamd/cmd/streamd/internal/entryfile"
)

// OutputOptions say where and how an Output writes.
type OutputOptions struct {
	Format    string   // jsonl, csv or text
	Separator byte     // between the cells of csv
	Fields    []string // only these fields; nil: all
	Path      string   // a file to write instead of standard output
}

// Output is a Sink that writes entries. A file gets its name only when it is complete.
type Output struct {
	Count  int64 // entries so far
	Fields *entryfile.Selection

	options OutputOptions
	w       *bufio.Writer
	file    *os.File // nil: standard output
	partial string   // name of file until it is complete; "" for a device or pipe
	table   *entryfile.Table
}

// OpenOutput returns an Output. The caller must call Close.
func OpenOutput(stdout io.Writer, options OutputOptions) (o *Output, err error) {
	o = &Output{options: options, Fields: entryfile.Select(options.Fields)}
	if options.Path != "" {
		if err := o.create(); err != nil {
			return nil, err
		}
		stdout = o.file
	}
	o.w = bufio.NewWriterSize(stdout, 64<<10)
	if options.Format != "csv" {
		return o, nil
	}
	dir := ""
	if o.partial != "" {
		dir = filepath.Dir(o.partial)
	}
	if o.table, err = entryfile.OpenTable(dir, options.Separator); err != nil {
		o.Close()
		return nil, err
	}
	o.table.Declare(options.Fields)
	return o, nil
}

func (o *Output) create() (err error) {
	mode := os.FileMode(0o666)
	if info, missing := os.Stat(o.options.Path); missing == nil {
		if mode = info.Mode(); !mode.IsRegular() {
			o.file, err = os.OpenFile(o.options.Path, os.O_WRONLY, 0)
			return err
		}
		if o.options.Path, err = filepath.EvalSymlinks(o.options.Path); err != nil {
			return err
		}
	}
	o.partial = o.options.Path + ".partial-" + rand.Text()[:6]
	o.file, err = os.OpenFile(o.partial, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode.Perm())
	if failed := new(os.PathError); errors.As(err, &failed) {
		failed.Path = o.options.Path
	}
	return err
}

// Add implements Sink.
func (o *Output) Add(e *entryfile.Entry) (err error) {
	o.Count++
	if o.options.Fields != nil {
		e = o.Fields.Of(e)
	}
	switch o.options.Format {
	case "csv":
		err = o.table.Add(e)
	case "text":
		_, err = o.w.Write(entryfile.AppendText(o.w.AvailableBuffer(), e))
	default:
		_, err = o.w.Write(entryfile.AppendJSON(o.w.AvailableBuffer(), e))
	}
	return err
}

// Flush implements Sink.
func (o *Output) Flush() error { return o.w.Flush() }

// Escaped returns the number of cells in CSV whose binary or control characters were escaped.
func (o *Output) Escaped() int64 {
	if o.table == nil {
		return 0
	}
	return o.table.Escaped
}

// Finish completes the output.
func (o *Output) Finish(ctx context.Context) error {
	if o.table != nil {
		if err := o.table.Finish(ctx, o.w); err != nil {
			return err
		}
	}
	if err := o.Flush(); err != nil || o.partial == "" {
		return err
	}
	if err := errors.Join(o.file.Sync(), o.file.Close()); err != nil {
		return err
	}
	return os.Rename(o.partial, o.options.Path)
}

// Close removes a file that is not complete. On standard output it completes the last line.
func (o *Output) Close() {
	_ = o.Flush() // Finish has reported the errors that matter
	if o.table != nil {
		o.table.Close()
	}
	if o.file != nil {
		_ = o.file.Close()
	}
	if o.partial != "" {
		_ = os.Remove(o.partial)
	}
}
