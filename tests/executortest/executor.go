package executortest

import (
	"io"
	"log/slog"
	"os"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

// Settings returns the default settings with some changed. pairs has names and values in turn.
func Settings(t testing.TB, pairs ...string) *settings.Settings {
	t.Helper()
	var list []settings.Pair
	for i := 0; i < len(pairs); i += 2 {
		list = append(list, settings.Pair{Name: pairs[i], Value: pairs[i+1]})
	}
	env := []string{settings.PollerVariable + "=" + os.Getenv(settings.PollerVariable)}
	st, _, err := settings.Load("", env, list)
	if err != nil {
		t.Fatal(err)
	}
	return st
}

// Node returns a node with an empty keyspace.
func Node(st *settings.Settings) *session.Node {
	return session.NewNode(machine.New(st.Databases()), st)
}

// OpenLog opens an empty log on o.FS. o.Dir is /data by default.
func OpenLog(t testing.TB, o aof.Options) *aof.Log {
	t.Helper()
	if o.Dir == "" {
		o.Dir = "/data"
	}
	log, _, err := aof.Open(o, func(io.Reader, uint64) error { return nil }, func([]byte, uint64) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return log
}

// New is executor.New, but only o.Node is required. By default the executor has all commands, logs
// nothing, and ignores changed settings and its own shutdown.
func New(o executor.Options) *executor.Executor {
	if o.Table == nil {
		o.Table = admin.NewTable()
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Changed == nil {
		o.Changed = func(string) error { return nil }
	}
	if o.Exit == nil {
		o.Exit = func() {}
	}
	return executor.New(o)
}
