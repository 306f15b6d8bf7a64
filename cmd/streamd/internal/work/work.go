// Package work is `streamd work`: a worker of package queue whose handler is a program.
package work

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/entryfile"
	"github.com/streamd/streamd/queue"
	"github.com/streamd/streamd/stream"
)

// Exit codes with a meaning. The first two are those of sysexits.h, the others those of shells.
const (
	exitDataError     = 65
	exitTemporary     = 75
	exitNotExecutable = 126
	exitNotFound      = 127
)

// suspectDelay is the wait of a message after the exit code 126 or 127. Other messages run
// meanwhile, also in a restarted worker.
const suspectDelay = 5 * time.Second

// Worker runs a program for each message of a group.
type Worker struct {
	Stream, Group string
	LowerPriority []string // further streams
	Program       Program
	Later         time.Duration // the wait after exit code 75
	UntilEmpty    bool
	Options       []queue.WorkOption
	Log           io.Writer
}

// Run works until ctx ends. It takes over client, whose context must end after Run has returned.
func (w *Worker) Run(ctx context.Context, client *connect.Client) error {
	log := slog.New(slog.NewTextHandler(w.Log, &slog.HandlerOptions{ReplaceAttr: withoutStderr}))
	options := append([]queue.WorkOption{queue.LowerPriority(w.LowerPriority...), queue.Logger(log)}, w.Options...)
	if w.UntilEmpty {
		options = append(options, queue.UntilEmpty())
	}
	rdb := newLeaderClient(client, w.Group)
	defer func() { _ = rdb.Close() }() // it has no connections: the worker opens its own

	working, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	w.Program.stopping = ctx.Done()
	h := &handler{Worker: w, log: log, working: working, stop: stop}
	err := queue.New(rdb, w.Stream).Work(working, w.Group, h.handle, options...)
	if cause, ok := errors.AsType[startError](context.Cause(working)); ok {
		return cause
	}
	return err
}

// handler turns the runs of the program into outcomes.
type handler struct {
	*Worker
	log      *slog.Logger
	working  context.Context
	stop     context.CancelCauseFunc
	suspects suspects
}

func (h *handler) handle(ctx context.Context, m *queue.Message) error {
	name := m.ID + " " + m.Stream
	h.suspects.begin()
	err := h.Program.run(ctx, input(m, len(h.LowerPriority) > 0))
	exit, started := errors.AsType[*exitError](err)
	switch {
	case err != nil && !started:
		h.suspects.couldNotRun(name)
		h.stop(startError{err})
		return queue.Later(0)
	case err != nil && (exit.code == exitNotExecutable || exit.code == exitNotFound):
		return h.couldNotRun(m, h.suspects.couldNotRun(name), err)
	}
	h.suspects.ran(name)
	switch {
	case err == nil:
		return nil
	case exit.code < 0 && h.working.Err() != nil: // systemd signals the programs too
		return queue.Later(0)
	case exit.code == exitDataError:
		return queue.Permanent(err)
	case exit.code == exitTemporary:
		return queue.Later(h.Later)
	}
	return err
}

// couldNotRun spends an attempt only if the message is to blame.
func (h *handler) couldNotRun(m *queue.Message, v verdict, err error) error {
	switch {
	case v == blameProgram, v == stillUndecided && h.UntilEmpty, h.Program.lacksInterpreter():
		h.stop(startError{err})
	case v == blameMessage:
		return err
	default:
		h.log.Warn("a command in the program failed to start, so the message waits",
			"stream", m.Stream, "id", m.ID, "error", err)
	}
	return queue.Later(suspectDelay)
}

// startError stops the worker, which would otherwise turn every message into a dead letter.
type startError struct{ cause error }

func (e startError) Error() string {
	return "the program cannot run, so its messages stay in the queue: " + e.cause.Error()
}

// withoutStderr keeps the log from repeating the standard error of a program.
func withoutStderr(_ []string, a slog.Attr) slog.Attr {
	err, _ := a.Value.Any().(error)
	if exit, ok := errors.AsType[*exitError](err); ok {
		return slog.String(a.Key, exit.status)
	}
	return a
}

// input returns the line of `streamd tail` for a message, with its attempt and perhaps its stream.
func input(m *queue.Message, withStream bool) []byte {
	var e entryfile.Entry
	e.ID, _ = stream.ParseID([]byte(m.ID), 0) // the server made the id
	for _, name := range slices.Sorted(maps.Keys(m.Fields)) {
		for _, word := range []string{name, m.Fields[name]} {
			e.Data = append(e.Data, word...)
			e.EndWord()
		}
	}
	line := entryfile.AppendJSON(nil, &e)
	line = append(line[:len(line)-len("}\n")], `,"attempt":`+strconv.Itoa(m.Attempt)...)
	if withStream {
		name, _ := json.Marshal(m.Stream) // cannot fail for a string
		line = append(line, `,"stream":`+string(name)...)
	}
	return append(line, "}\n"...)
}
