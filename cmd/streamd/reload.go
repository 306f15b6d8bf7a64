package main

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/settings"
)

// reloader applies the changes made to the configuration since it was last read. It keeps values
// that only CONFIG SET has changed, because log rotation sends the same signal (SIGHUP) every
// night.
type reloader struct {
	read   func() (*settings.Settings, error)
	last   configured
	logger *slog.Logger
	server atomic.Pointer[server.Server] // nil while the server loads
}

// configured has the contents of a configuration.
type configured struct {
	values map[string]string
	users  []settings.UserLine
}

func configuredBy(st *settings.Settings) configured {
	c := configured{values: make(map[string]string)}
	for _, r := range st.Rows() {
		c.values[r.Name], _ = st.Get(r.Name)
	}
	for _, u := range st.UserLines() {
		c.users = append(c.users, settings.UserLine{Name: u.Name, Rules: u.Rules}) // without the position
	}
	return c
}

// changesTo compares two configurations. now holds the changed settings that can be applied while
// the server runs. later holds the names of the changed settings that need a restart.
func (c configured) changesTo(next configured, rows []settings.Row) (now []settings.Pair, later []string) {
	for _, r := range rows {
		switch value := next.values[r.Name]; {
		case value == c.values[r.Name]:
		case r.When == settings.Always:
			now = append(now, settings.Pair{Name: r.Name, Value: value})
		default:
			later = append(later, r.Name)
		}
	}
	if !reflect.DeepEqual(c.users, next.users) {
		later = append(later, "user")
	}
	return now, later
}

// reload reads the configuration again. If it has any error, nothing changes.
func (r *reloader) reload() {
	srv := r.server.Load()
	if srv == nil {
		return
	}
	st, err := r.read()
	if err != nil {
		r.logger.Error("cannot reload the configuration; the current settings stay in effect", "err", err)
		return
	}
	next := configuredBy(st)
	now, later := r.last.changesTo(next, st.Rows())
	if len(now) > 0 {
		if err := srv.Configure(now); err != nil {
			r.logger.Error("cannot reload the configuration; the current settings stay in effect", "err", err)
			return
		}
		r.logger.Info("reloaded settings from the configuration", "settings", names(now))
	}
	if len(later) > 0 {
		r.logger.Warn("some changed settings take effect only after a restart", "settings", strings.Join(later, " "))
	}
	r.last = next
}

func names(pairs []settings.Pair) string {
	var list []string
	for _, p := range pairs {
		list = append(list, p.Name)
	}
	return strings.Join(list, " ")
}

// checkReadable returns an error if a file named on the command line cannot be read a second time.
// A pipe is empty by now, and a file that is being rewritten may be empty too. Loading either as
// the configuration would remove the password.
func checkReadable(args []string) error {
	if slices.Contains(args, "-") {
		return errors.New("it came from standard input")
	}
	for _, path := range args {
		info, err := os.Stat(path)
		switch {
		case err != nil:
			return err
		case !info.Mode().IsRegular():
			return fmt.Errorf("%s is not a file", path)
		case info.Size() == 0:
			return fmt.Errorf("%s is empty", path)
		}
	}
	return nil
}
