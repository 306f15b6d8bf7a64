package follow

import (
	"bytes"
	"log/slog"

	"github.com/streamd/streamd/server/command"
)

// mostLogged is the most lines that are logged about skipped keys and commands.
const mostLogged = 1000

// Left counts and logs the items that cannot be copied from the source, such as the values of
// modules.
type Left struct {
	Count  int64 // items left out since the last snapshot began
	Logger *slog.Logger
	// ForLog returns a name as the log may show it.
	ForLog func(string) string
}

func (l *Left) key(db int, key []byte, reason string) {
	l.note("a key of the source is left out", "db", db, "key", l.shown(key), "reason", reason)
}

func (l *Left) command(db int, args [][]byte, reason error) {
	key := ""
	if len(args) > 1 {
		key = l.shown(args[1])
	}
	l.note("a command of the source is left out", "db", db, "command", string(bytes.ToUpper(command.Shown(args[0]))), "key", key, "reason", reason)
}

// Library records that a library of functions was left out.
func (l *Left) Library(name string, reason error) {
	l.note("a library of the source is left out", "library", name, "reason", reason)
}

func (l *Left) note(what string, about ...any) {
	switch l.Count++; {
	case l.Count < mostLogged:
		l.Logger.Warn(what, about...)
	case l.Count == mostLogged:
		l.Logger.Warn("more is left out of what the source sends: INFO replication counts it")
	}
}

func (l *Left) shown(name []byte) string { return l.ForLog(string(command.Shown(name))) }
