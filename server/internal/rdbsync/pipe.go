package rdbsync

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/coldread"
)

const (
	// piecesAhead is how many writes may wait for the client.
	piecesAhead = 8
	// stallLimit is the timeout after which the images of a client that has stopped reading are
	// freed, like Redis's repl-timeout.
	stallLimit = time.Minute
)

var errStalled = errors.New("the client has read nothing for a minute")

// pipe carries a reply from the goroutine that writes it to the connection, as a resp.Rest.
type pipe struct {
	pieces, spare chan []byte
	err           error // set before pieces is closed

	// These fields belong to the writer.
	ctx     context.Context
	written int64

	// These fields belong to the reader.
	piece []byte
	read  int // bytes of piece that were read
	open  bool
}

func newPipe(ctx context.Context) *pipe {
	return &pipe{pieces: make(chan []byte, piecesAhead), spare: make(chan []byte, piecesAhead), ctx: ctx, open: true}
}

func (p *pipe) Write(b []byte) (int, error) {
	var buf []byte
	select {
	case buf = <-p.spare:
	default:
	}
	select {
	case p.pieces <- append(buf[:0], b...):
		p.written += int64(len(b))
		return len(b), nil
	case <-p.ctx.Done():
		return 0, context.Cause(p.ctx)
	case <-time.After(stallLimit):
		return 0, errStalled
	}
}

func (p *pipe) close(err error) {
	p.err = err
	close(p.pieces)
}

// begin writes the first piece after Load, or else an error reply. It reports whether it wrote the
// piece.
func (p *pipe) begin(w *resp.Writer) bool {
	_, err := p.TryAppend(w, len(p.piece))
	if err == nil {
		w.PutOff(p)
		return true
	}
	refusal, _ := errors.AsType[resp.Error](err)
	w.Error(cmp.Or(refusal, resp.Error("ERR no RDB file can be made: "+err.Error()).Safe()))
	return false
}

// TryAppend never blocks. After coldread.ErrNotLoaded the caller calls Load.
func (p *pipe) TryAppend(w *resp.Writer, limit int) (more bool, _ error) {
	if p.piece == nil {
		select {
		case p.piece, p.open = <-p.pieces:
		default:
			return true, coldread.ErrNotLoaded
		}
	}
	if !p.open {
		return false, p.err
	}
	n := min(limit, len(p.piece)-p.read)
	w.Raw(p.piece[p.read:][:n])
	p.read += n
	if p.read == len(p.piece) {
		select {
		case p.spare <- p.piece:
		default:
		}
		p.piece, p.read = nil, 0
	}
	return true, nil
}

// Load waits for the next piece.
func (p *pipe) Load(ctx context.Context) {
	select {
	case p.piece, p.open = <-p.pieces:
	case <-ctx.Done():
	}
}

// Append implements resp.Rest for callers that may wait.
func (p *pipe) Append(w *resp.Writer, limit int) bool {
	more, err := p.TryAppend(w, limit)
	if err == coldread.ErrNotLoaded {
		p.Load(context.Background())
	}
	return more
}
