package shell

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// refreshEvery is how long a writer trusts what it knows about the options of its stream.
const refreshEvery = time.Second

// writer adds batches to a stream.
type writer struct {
	*Stream
	ctx     context.Context
	options *AddOptions

	batches chan *batch
	ahead   *batch // taken from batches, to be written next
	staged  bool   // the server has queued the next transaction, and waits for its EXEC

	facts, config state // replies of XINFO STREAM and XCFGGET; empty if the user may not ask
	refreshed     time.Time
	alone         bool // the user may not run transactions
	toldFull      bool

	producer string // beginning of the IDMP producers
	request  []byte
	refusals []error // the outcome of the last transaction: nil for an item that was added

	added     int64
	lastID    stream.ID // lower bound for the ids in flight, unless the stream delays or drops entries
	lastInput string
	lastLine  int64
	leftOut   []int64 // lines before lastLine that were refused
	doubted   []item  // items that were sent, with an unknown outcome
}

func newWriter(ctx context.Context, s *Stream, o *AddOptions) *writer {
	return &writer{Stream: s, ctx: ctx, options: o, batches: make(chan *batch), producer: newProducer()}
}

func newProducer() string { return rand.Text()[:13] }

// write adds all entries of b, or stops with the first transaction in which one is refused.
func (w *writer) write(b *batch) error {
	moved := time.Now()
	for items := b.items; len(items) > 0; {
		if w.ctx.Err() != nil {
			return ErrInterrupted
		}
		if err := w.Client.Retry(w.refresh); err != nil {
			return err
		}
		if first, last := items[0], w.facts.lastID(); w.options.KeepIDs && !last.Less(first.id) {
			return fmt.Errorf("%s: line %d: the id %v is not above %v, which %q has used already: "+
				"take a new stream, or leave out --keep-ids", b.input, first.line, first.id, last, w.Key)
		}
		sent := items[:w.portion(items)]
		if err := w.deliver(sent, len(sent) == len(items)); err != nil {
			return err
		}
		passed := w.record(b.input, sent)
		items = items[passed:]
		if passed > 0 {
			moved = time.Now()
		}
		at := slices.IndexFunc(w.refusals, func(err error) bool { return err != nil })
		if at >= 0 && (at < passed || !w.awaitRoom(w.refusals[at], moved)) {
			return fmt.Errorf("%s: line %d: the server refuses it: %w", b.input, sent[at].line, w.refusals[at])
		}
	}
	return nil
}

// record counts the outcome of a transaction, and returns the number of items up to the last one
// that was added.
func (w *writer) record(input string, items []item) (passed int) {
	for i, refusal := range w.refusals {
		if refusal != nil {
			continue
		}
		for _, refused := range items[passed:i] {
			w.leftOut = append(w.leftOut, refused.line)
		}
		w.added, w.lastInput, w.lastLine, passed = w.added+1, input, items[i].line, i+1
	}
	return passed
}

// awaitRoom pauses, and reports true, if the stream is full and has consumers that may make room.
func (w *writer) awaitRoom(refusal error, since time.Time) bool {
	if !connect.StreamFull.In(refusal) || w.facts["groups"] == "0" ||
		w.options.FullTimeout > 0 && time.Since(since) > w.options.FullTimeout {
		return false
	}
	if !w.toldFull {
		w.Note(strings.TrimPrefix(oom.Unquoted(refusal.Error()), "OOM ") + "; waiting for its consumers")
		w.toldFull = true
	}
	time.Sleep(min(time.Since(since)+5*time.Millisecond, 200*time.Millisecond))
	return true
}

func (w *writer) needsRefresh() bool {
	return w.facts == nil || w.config["OVERFLOW"] == "REJECT" || time.Since(w.refreshed) > refreshEvery
}

// refresh renews what the writer knows about the stream.
func (w *writer) refresh() (err error) {
	if w.staged || !w.needsRefresh() {
		return nil
	}
	if w.refreshed.IsZero() {
		if err := w.tryTransaction(); err != nil {
			return err
		}
	}
	facts, err := optional(w.info())
	if err != nil {
		return err
	}
	config, err := optional(w.ask("XCFGGET"))
	if err == nil {
		w.facts, w.config, w.refreshed, w.lastID = facts, config, time.Now(), facts.lastID()
	}
	return err
}

// optional returns an empty reply for a command that the user may not run, or that the server
// cannot answer.
func optional(s state, err error) (state, error) {
	if code := connect.Code(err); code == "NOPERM" || code == "DAMAGED" || code == "ERR" && !connect.Retryable(err) {
		return state{}, nil
	}
	return s, err
}

// tryTransaction finds out whether the user may run transactions.
func (w *writer) tryTransaction() error {
	_, err := w.Client.Once("MULTI")
	if err == nil {
		_, err = w.Client.Once("EXEC")
	}
	if code := connect.Code(err); code != "NOPERM" && code != "EXECABORT" {
		return err
	}
	w.Note("adding one entry at a time, which is slow: this user may not run MULTI and EXEC")
	w.alone = true
	return nil
}

// portion returns how many items the next transaction gets. A stream shows its options only after
// its first entry. A stream that refuses entries when it is full gets only those that fit, because
// a small entry could overtake a large one.
func (w *writer) portion(items []item) int {
	if w.alone || w.facts == nil {
		return 1
	}
	n := int64(len(items))
	if w.config["OVERFLOW"] != "REJECT" {
		return int(n)
	}
	if limit := w.config.number("MAXLEN"); limit > 0 {
		n = max(1, min(n, limit-w.facts.number("length")))
	}
	if limit, ok := policy.ParseSize(w.config["MAXBYTES"]); ok && limit > 0 {
		const idBytes = 32
		room := limit - w.config.number("bytes-memory") - w.config.number("bytes-disk")
		for i, it := range items[:n] {
			room -= int64(len(it.fields)) + idBytes
			if room < 0 {
				return i + 1
			}
		}
	}
	return int(n)
}
