// Package nextstart compares a running server with the settings, users and certificates that its
// next start would load. A file that the start would refuse is a finding, and a difference is a
// notice. Every user with INFO sees these, so they never quote a line.
package nextstart

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/internal/aligned"
	"github.com/streamd/streamd/server/acl"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

// Watch keeps Node.NextStart up to date.
type Watch struct {
	Node     *session.Node
	Lock     sync.Locker // guards Node; never held while a file is read
	Commands acl.Vocabulary
	Read     func() (*settings.Settings, error)
	Lowered  []settings.Pair // the values that the start has fitted to the limit of open files

	aclFile string             // of the running server
	paths   []string           // the files that a start loads
	stamps  []stamp            // of paths, from before they were last read
	next    *settings.Settings // the last that could be read
	users   session.UserSet    // of next; nil if these cannot be read

	failure     *failure // nil if a start would accept the files
	failedSince time.Time

	compared  session.UserSet // the server's users for which differing is valid
	differing []string        // names of users
}

// Run compares once a second until ctx ends. It returns at once if a part of the configuration
// came from a pipe, which cannot be read twice.
func (w *Watch) Run(ctx context.Context) {
	w.Lock.Lock()
	w.paths = pathsOf(w.Node.Settings)
	w.aclFile = w.Node.Settings.ACLFile()
	w.Lock.Unlock()
	if slices.ContainsFunc(stampsOf(w.paths), stamp.isPipe) {
		return
	}
	for {
		w.update(time.Now())
		select {
		case <-ctx.Done():
			return
		case <-time.After(aligned.Pause(time.Second)):
		}
	}
}

// update parses the files only after a change or a failure, so that an idle server stays idle.
func (w *Watch) update(now time.Time) {
	if w.failure == nil {
		w.failedSince = now
	}
	if stamps := stampsOf(w.paths); w.users == nil || w.failure != nil || !slices.Equal(stamps, w.stamps) {
		w.stamps = stamps
		w.compared = nil
		w.failure = w.load()
	}
	var result session.NextStart
	switch f, file := w.failure, w.Node.Settings.File(); {
	case f == nil || now.Sub(w.failedSince) < f.grace:
	case file != "" && stampsOf([]string{file}) == nil: // a start script may write it, and delete its secrets
		result.Notices = []facts.Notice{{Problem: file + " is gone", Advice: "the next start needs it"}}
	default:
		result.Failure = facts.Finding{Problem: "the next start would fail: " + f.problem, Advice: f.advice}
	}
	if w.users != nil {
		result.Notices = append(result.Notices, w.compare()...)
	}
	w.Lock.Lock()
	before := w.Node.NextStart.Failure
	w.Node.NextStart = result
	w.Lock.Unlock()
	if result.Failure.Problem != "" && result.Failure != before {
		w.Node.Logger.Error(result.Failure.Problem, w.failure.details...)
	}
}

// differingUsers returns the users that only the server or the files have, or with other rules.
func (w *Watch) differingUsers(running session.UserSet) []string {
	if !maps.Equal(running, w.compared) {
		all := maps.Clone(running)
		maps.Copy(all, w.users)
		w.compared = running
		w.differing = slices.DeleteFunc(all.Names(), func(name string) bool {
			return running[name] != nil && w.users[name] != nil && running[name].String() == w.users[name].String()
		})
	}
	return w.differing
}
