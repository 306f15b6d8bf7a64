package follow

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
)

// maxLogged is the most lines that are logged about skipped keys and commands.
const maxLogged = 1000

// Left counts and logs the items that cannot be copied from the source, such as the values of
// modules.
type Left struct {
	Count int64 // items left out since the last snapshot began
	// Unusable is how many of Count are damaged keys, or values and commands of modules.
	Unusable int64
	// Names has the first items since this link began, and Cause is the first item that is not
	// unusable, with its reason.
	Names  []string
	Cause  string
	Logger *slog.Logger
	// ForLog returns a name as the log may show it.
	ForLog func(string) string
}

func (l *Left) key(db int, key []byte, reason string, unusable bool) {
	l.name(fmt.Sprintf("%q in database %d", l.shown(key), db), reason, unusable)
	l.note("a key of the source is left out", "db", db, "key", l.shown(key), "reason", reason)
}

func (l *Left) command(db int, args [][]byte, reason error) {
	key := ""
	if len(args) > 1 {
		key = l.shown(args[1])
	}
	name := string(bytes.ToUpper(command.Shown(args[0])))
	l.name(fmt.Sprintf("the command %.80q in database %d", name+" "+key, db),
		reason.Error(), ofModule(name) || machine.Unusable(reason.Error()))
	l.note("a command of the source is left out", "db", db, "command", name, "key", key, "reason", reason)
}

// Library records that a library of functions was left out.
func (l *Left) Library(name string, reason error) {
	l.name(fmt.Sprintf("the library %.80q", name), reason.Error(), false)
	l.note("a library of the source is left out", "library", name, "reason", reason)
}

func (l *Left) note(what string, about ...any) {
	l.Count++
	switch {
	case l.Count < maxLogged:
		l.Logger.Warn(what, about...)
	case l.Count == maxLogged:
		l.Logger.Warn("more items from the source are left out, but not logged: INFO replication counts them")
	}
}

func (l *Left) shown(name []byte) string { return l.ForLog(string(command.Shown(name))) }

// maxNames bounds Left.Names.
const maxNames = 6

// name remembers an item for INFO and for errors.
func (l *Left) name(item, reason string, unusable bool) {
	if unusable {
		l.Unusable++
	} else if l.Cause == "" {
		l.Cause = item + ": " + reason
		l.Names = slices.Insert(l.Names[:min(len(l.Names), maxNames-1)], 0, item)
	}
	if len(l.Names) < maxNames && !slices.Contains(l.Names, item) {
		l.Names = append(l.Names, item)
	}
}

// Reset forgets all items, because a new snapshot begins.
func (l *Left) Reset() { *l = Left{Logger: l.Logger, ForLog: l.ForLog} }

// ofModule reports whether a command belongs to a module. Modules put their name and a dot before
// their commands, except for Redis's vector sets.
func ofModule(name string) bool {
	return strings.Contains(name, ".") || name == "VADD" || name == "VREM" || name == "VSETATTR"
}
