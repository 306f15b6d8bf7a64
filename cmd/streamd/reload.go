package main

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

// reloader applies the changes made to the configuration since it was last read. It keeps values
// that only CONFIG SET has changed, because log rotation sends the same signal (SIGHUP) every
// night.
type reloader struct {
	read      func() (st *settings.Settings, warnings []string, err error)
	reopenLog func()
	logger    *slog.Logger
	server    atomic.Pointer[server.Server] // nil while the server loads

	mu     sync.Mutex // guards the fields below, because a signal and systemd may ask at once
	last   configured
	warned []string // the warnings of last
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

// reload opens the log file and reads the configuration again. If that has any error, no setting
// changes.
func (r *reloader) reload() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reopenLog()
	srv := r.server.Load()
	if srv == nil {
		return errors.New("the server is still loading")
	}
	err := r.apply(srv)
	if err != nil {
		r.logger.Error("cannot reload the configuration; the current settings stay in effect", "err", err)
	}
	return err
}

func (r *reloader) apply(srv *server.Server) error {
	st, warnings, err := r.read()
	if err != nil {
		return err
	}
	for _, w := range warnings {
		if !slices.Contains(r.warned, w) {
			r.logger.Warn(w)
		}
	}
	next := configuredBy(st)
	now, later := r.last.changesTo(next, st.Rows())
	if at := slices.Index(now, settings.Pair{Name: "requirepass"}); at >= 0 && needsLogin(st) {
		now = slices.Delete(now, at, at+1) // CONFIG SET would also remove the saved passwords
		later = append(later, "requirepass")
	}
	if len(now) > 0 {
		if err := srv.Configure(now); err != nil {
			return err
		}
		r.logger.Info("reloaded settings from the configuration", "settings", names(now))
	}
	if len(later) > 0 {
		r.logger.Warn("some changed settings take effect only after a restart", "settings", strings.Join(later, " "))
	}
	r.last = next
	r.warned = warnings
	return nil
}

// needsLogin reports whether the default user of a configuration has to give a password. It reports
// true if the users cannot be read.
func needsLogin(st *settings.Settings) bool {
	users, err := session.ConfiguredUsers(admin.NewTable(), st)
	return err != nil || !users[session.DefaultUser].NoPass()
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
