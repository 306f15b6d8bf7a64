// Package work is `streamd work`: a worker of package queue whose handler is a program.
package work

import (
	"context"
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

// Worker runs a program for each message of a group.
type Worker struct {
	Stream, Group          string
	Program                Program
	Concurrency            int
	TimeLimit, StopTimeout time.Duration
	Later                  time.Duration // the wait after exit code 75
	UntilEmpty             bool
	Log                    io.Writer
}

// Run works until ctx ends. It takes over client, whose context must end after Run has returned.
func (w *Worker) Run(ctx context.Context, client *connect.Client) error {
	log := slog.New(slog.NewTextHandler(w.Log, &slog.HandlerOptions{ReplaceAttr: withoutStderr}))
	options := []queue.WorkOption{queue.Concurrency(w.Concurrency), queue.Timeout(w.TimeLimit),
		queue.StopTimeout(w.StopTimeout), queue.Logger(log)}
	if w.UntilEmpty {
		options = append(options, queue.UntilEmpty())
	}
	rdb := newLeaderClient(client, w.Group)
	defer func() { _ = rdb.Close() }() // it has no connections: the worker opens its own

	working, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	err := queue.New(rdb, w.Stream).Work(working, w.Group, func(ctx context.Context, m *queue.Message) error {
		err := w.Program.run(ctx, input(m))
		exit, ran := errors.AsType[*exitError](err)
		switch {
		case err == nil:
			return nil
		case !ran:
			stop(startError{err})
			return queue.Later(0)
		case exit.code == exitNotExecutable || exit.code == exitNotFound:
			stop(startError{err})
			return queue.Later(5 * time.Second) // if only this message causes it, a restarted worker can do the others
		case exit.code < 0 && working.Err() != nil: // systemd signals the programs too
			return queue.Later(0)
		case exit.code == exitDataError:
			return queue.Permanent(err)
		case exit.code == exitTemporary:
			return queue.Later(w.Later)
		}
		return err
	}, options...)
	if cause, ok := errors.AsType[startError](context.Cause(working)); ok {
		return cause
	}
	return err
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

// input returns the line of `streamd tail` for a message, with its attempt.
func input(m *queue.Message) []byte {
	var e entryfile.Entry
	e.ID, _ = stream.ParseID([]byte(m.ID), 0) // the server made the id
	for _, name := range slices.Sorted(maps.Keys(m.Fields)) {
		for _, word := range []string{name, m.Fields[name]} {
			e.Data = append(e.Data, word...)
			e.EndWord()
		}
	}
	line := entryfile.AppendJSON(nil, &e)
	return append(line[:len(line)-len("}\n")], `,"attempt":`+strconv.Itoa(m.Attempt)+"}\n"...)
}
