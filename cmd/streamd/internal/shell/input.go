package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/streamd/streamd/cmd/streamd/internal/entryfile"
	"github.com/streamd/streamd/stream"
)

// Input is a file or a pipe.
type Input struct {
	name string
	pipe io.Reader         // nil for a file
	file *io.SectionReader // ends where the file ended at the start, so that both passes agree
}

// NewInput returns the input that begins at the position of r.
func NewInput(name string, r io.Reader) Input {
	if f, ok := r.(*os.File); ok {
		info, err := f.Stat()
		if err == nil && info.Mode().IsRegular() && info.Size() > 0 { // files in /proc have no size
			if at, err := f.Seek(0, io.SeekCurrent); err == nil {
				return Input{name: name, file: io.NewSectionReader(f, at, info.Size()-at)}
			}
		}
	}
	return Input{name: name, pipe: r}
}

// pass is one reading of the inputs.
type pass struct {
	ctx     context.Context
	options *AddOptions
	note    func(text string)
	visit   func(e *entryfile.Entry) // nil: only check
	pause   func()                   // called before each read of the input

	in     io.Reader
	bytes  int64 // read so far
	count  int64 // entries so far, with the skipped ones
	lastID stream.ID
}

func (p *pass) Read(b []byte) (int, error) {
	p.pause()
	if p.ctx.Err() != nil {
		return 0, ErrInterrupted
	}
	n, err := p.in.Read(b)
	p.bytes += int64(n)
	return n, err
}

func (p *pass) read(in Input) error {
	p.in = in.pipe
	if in.file != nil {
		p.in = io.NewSectionReader(in.file, 0, in.file.Size())
	}
	r, err := entryfile.NewReader(p, in.name, p.options.File)
	for e := new(entryfile.Entry); err == nil; {
		if err = r.Read(e); err == nil {
			err = p.take(e)
		}
		for ; len(r.Remarks) > 0 && (p.visit == nil || in.file == nil); r.Remarks = r.Remarks[1:] {
			p.note(in.name + ": " + r.Remarks[0])
		}
	}
	switch {
	case err == io.EOF:
		return nil
	case errors.Is(err, ErrInterrupted), errors.As(err, new(*os.PathError)):
		return err
	}
	return fmt.Errorf("%s: %w", in.name, err)
}

func (p *pass) take(e *entryfile.Entry) error {
	p.count++
	switch {
	case !p.options.KeepIDs:
	case e.ID.IsZero():
		return &entryfile.LineError{Line: e.Line, Text: "--keep-ids needs an id, as `streamd export` writes it: " +
			`{"id":"1798400000000-0","fields":{…}}`}
	case !p.lastID.Less(e.ID):
		return &entryfile.LineError{Line: e.Line, Text: fmt.Sprintf("--keep-ids needs rising ids, but %v follows %v", e.ID, p.lastID)}
	}
	p.lastID = e.ID
	if p.visit != nil && p.count > p.options.Skip {
		p.visit(e)
	}
	return nil
}
