package shell

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/entryfile"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/stream"
)

// ErrInterrupted says that the user has ended the work.
var ErrInterrupted = errors.New("interrupted")

// AddOptions say what Add adds.
type AddOptions struct {
	Inputs      []Input
	File        entryfile.Options // Add sets MaxBytes
	KeepIDs     bool
	Delay       string        // the value of XADD DELAY; "": none
	Skip        int64         // entries to leave out at the beginning
	FullTimeout time.Duration // how long to wait while the stream is full; 0: no limit
	Progress    *progress.Line
}

// Add checks all files, and then adds the entries of all inputs in order. When ctx is cancelled,
// Add finishes the current transaction, so the client's context should last a little longer. An
// error says what was added, and how to resume.
func (s *Stream) Add(ctx context.Context, o AddOptions) (added int64, err error) {
	w := newWriter(ctx, s, &o)
	o.File.MaxBytes = s.largestEntry()
	total, err := o.check(ctx, s.Note)
	if err != nil {
		return 0, w.withProgress(err)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	step := o.Progress.Start("added", "entries", total)
	defer step.Stop()
	ended := make(chan error, 1)
	go func() { ended <- o.produce(ctx, s.Note, w.batches) }() // may stay blocked in a read of a pipe
	for err == nil {
		select {
		case b := <-w.batches:
			for ; b != nil && err == nil; b, w.ahead = w.ahead, nil {
				err = w.write(b)
				step.Done.Store(w.added)
				if err == nil && b.written != nil {
					w.request = nil
					close(b.written)
				}
			}
		case <-ctx.Done():
			err = ErrInterrupted
		case err = <-ended:
			if err == nil && total > 0 && w.added != total {
				err = fmt.Errorf("a file has changed since the check, which found %s", Entries(total))
			} else if err == nil {
				return w.added, nil
			}
		}
	}
	return w.added, w.withProgress(err)
}

// Limits of a server whose settings the user may not read, and of a cluster's log.
const (
	usualEntryBytes   = 512 << 20
	clusterEntryBytes = 32<<20 - 4096
)

func (s *Stream) largestEntry() int {
	limit := int64(usualEntryBytes)
	if v, err := s.Client.Once("CONFIG", "GET", "proto-max-bulk-len", "client-query-buffer-limit"); err == nil {
		for _, word := range v.Elems {
			if n, ok := word.Int(); ok {
				limit = min(limit, n)
			}
		}
	}
	if s.Client.InCluster() || s.Standalone {
		limit = min(limit, clusterEntryBytes)
	}
	return int(limit)
}

// check reads the files. It returns the number of entries to add, or 0 if an input is a pipe.
func (o *AddOptions) check(ctx context.Context, note func(string)) (total int64, err error) {
	var files []Input
	var size int64
	for _, in := range o.Inputs {
		if in.file != nil {
			files, size = append(files, in), size+in.file.Size()
		}
	}
	p := &pass{ctx: ctx, options: o, note: note}
	step := o.Progress.Start("checked", progress.Bytes, size)
	defer step.Stop()
	p.pause = func() { step.Done.Store(p.bytes) }
	for _, in := range files {
		if err := p.read(in); err != nil {
			return 0, err
		}
	}
	if len(files) < len(o.Inputs) {
		return 0, nil
	}
	return p.count - o.Skip, nil
}

// produce reads the inputs into batches. It hands a batch over when that is full, and before it
// waits for a pipe. It fills three batches in turn, because the receiver uses at most two.
func (o *AddOptions) produce(ctx context.Context, note func(string), to chan<- *batch) error {
	b, older, newer := new(batch), new(batch), new(batch)
	var in Input
	flush := func() {
		if len(b.items) == 0 {
			return
		}
		b.input = in.name
		select {
		case to <- b:
			b, older, newer = older, newer, b
		case <-ctx.Done():
		}
		b.items, b.wire = b.items[:0], b.wire[:0]
	}
	p := &pass{ctx: ctx, options: o, note: note}
	p.pause = func() {
		if in.file == nil {
			flush()
		}
	}
	p.visit = func(e *entryfile.Entry) {
		if o.isHuge(e) {
			flush()
			sendHuge(ctx, in.name, e, to)
			return
		}
		if !b.hasRoom(e) {
			flush()
		}
		b.add(e)
	}
	for _, in = range o.Inputs {
		err := p.read(in)
		flush()
		if ctx.Err() != nil {
			return ErrInterrupted
		} else if err != nil {
			return err
		}
	}
	if p.count < o.Skip {
		return fmt.Errorf("--skip is %d, but the input has only %s", o.Skip, Entries(p.count))
	}
	return nil
}

// Preview reads the inputs as Add does, and writes the entries as JSON Lines instead of adding
// them.
func Preview(o AddOptions, note func(string), to io.Writer) error {
	o.File.MaxBytes = usualEntryBytes
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	if _, err := o.check(ctx, note); err != nil {
		return err
	}
	w, p := bufio.NewWriter(to), &pass{ctx: ctx, options: &o, note: note}
	p.visit = func(e *entryfile.Entry) {
		if !o.KeepIDs {
			e.ID = stream.ID{}
		}
		_, _ = w.Write(entryfile.AppendJSON(w.AvailableBuffer(), e)) // Flush returns the error
	}
	p.pause = func() {
		if w.Flush() != nil {
			stop()
		}
	}
	for _, in := range o.Inputs {
		if err := p.read(in); err != nil {
			return cmp.Or(w.Flush(), err)
		}
	}
	return w.Flush()
}

// withProgress adds to an error how many entries have reached the stream.
func (w *writer) withProgress(err error) error {
	done := w.options.Skip + w.added + int64(len(w.leftOut))
	text := fmt.Sprintf("Added %s, up to line %d of %s.", Entries(w.added), w.lastLine, w.lastInput)
	if len(w.leftOut) > 0 {
		text += " These lines were refused: " + strings.Trim(fmt.Sprint(w.leftOut), "[]") + "."
	}
	switch n := len(w.doubted); {
	case n > 0:
		if w.added == 0 {
			text = "The server has confirmed nothing."
		}
		look := "`streamd tail`"
		if w.options.Delay != "" {
			look += " and XDELAYED"
		}
		text += fmt.Sprintf(" Lines %d to %d may have been added: check with %s.\nTo resume, "+
			"give the same input and --skip %d if they were, or --skip %d if not.",
			w.doubted[0].line, w.doubted[n-1].line, look, done+int64(n), done)
	case w.added == 0:
		text = "Nothing was added."
	default:
		text += fmt.Sprintf(" To resume, give the same input and --skip %d.", done)
	}
	return fmt.Errorf("%w\n%s", err, text)
}
