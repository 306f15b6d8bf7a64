package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/machine"
)

// These slips recover as the manual says, and go on with the daily commands and another accident.

// point is a moment that can be restored, with the writes before it.
type point struct {
	ms   int64
	logs [][]write
}

// notePoint adds the present to the restore points of a healthy deployment, which then works on.
func (s *story) notePoint() point {
	p := point{time.Now().UnixMilli(), s.clone().logs}
	s.points = append(s.points, p)
	s.work()
	return p
}

// keptPoints returns the restore points that will not expire soon.
func (s *story) keptPoints() []point {
	return slices.DeleteFunc(slices.Clone(s.points), func(p point) bool {
		return time.Since(time.UnixMilli(p.ms)) > rigKeep-2*time.Minute
	})
}

// restoreBeside starts a deployment with the state of a point, and sends it XBACKUP TAKEOVER.
func (s *story) restoreBeside(p point) *deployment {
	logs := slices.Clone(p.logs)
	for at := range logs {
		logs[at] = slices.Clone(logs[at])
	}
	d := deploy(s.t, s.site, fmt.Sprint("restored", len(s.authors)), backup.Origin{Lineage: "real", RestoredMS: p.ms}, logs)
	s.authors = append(s.authors, d)
	d.upload()
	return d
}

// recoverTo replaces the deployment, which has only just ended, by the state of a point.
func (s *story) recoverTo(p point) {
	if s.chance() {
		s.kill()
	} else {
		s.witness(s.stop)
	}
	s.deployment = s.restoreBeside(p)
	s.work()
}

// goBack recovers a moment of the present history, of an ancestor or of an abandoned one.
func (s *story) goBack() {
	s.resume()
	s.notePoint()
	points := s.keptPoints()
	s.recoverTo(points[s.random.IntN(len(points))])
	s.liveOn()
}

func (s *story) findings() string { return s.nodes[0].uploader.Status().Abandoned }

// liveOn expects that nothing needs a choice, and that all restore points are left.
func (s *story) liveOn() {
	s.t.Helper()
	if s.findings() != "" {
		s.failf("status --check finds the histories %s", s.findings())
	}
	verify := func(ctx context.Context, c *Catalog) (int, error) {
		return c.Verify(ctx, Options{Databases: 1, Scratch: s.scratch})
	}
	c, problems, err := Examine(s.t.Context(), s.forReading(), 0, Report{}, verify)
	must(s.t, err)
	if age := time.Since(time.UnixMilli(c.Summary("", time.Now()).NewestMS)); age > 2*rigInterval || problems > 0 && !s.damaged {
		s.failf("verify --max-age finds the age %v, and the faults %v", age, c.Faults())
	}
	s.wantState(Request{}, s.logs)
	for _, p := range s.keptPoints() {
		s.wantState(Request{UntilMS: p.ms}, p.logs)
	}
	s.deleteAndRestore()
}

// wantState expects a restore to give the lasting keys of some logs, and no others.
func (s *story) wantState(r Request, logs [][]write) {
	s.t.Helper()
	want := slices.DeleteFunc(slices.Concat(logs...), func(w write) bool { return w.key == "" })
	if o := s.restore(r); o.err != nil || len(o.keys) != len(want) || slices.ContainsFunc(want, o.lacks) {
		s.failf("%+v gives %d keys, which are not the right %d: %v", r, len(o.keys), len(want), o.err)
	}
}

// deleteStream deletes a stream that has the same name each time, but a new length.
func (s *story) deleteStream() (c Choice, length int) {
	if s.streams == nil {
		s.streams = s.newKeys()
	}
	s.deletions++
	s.apply(s.streams, false, slices.Repeat([]machine.Logged{addEntry}, s.deletions)...)
	s.apply(s.streams, false, deleteKey)
	return Choice{Patterns: s.streams[:1], Deleted: true}, s.deletions
}

// deleteAndRestore wants a deleted stream from restore --deleted, or from the first command that it
// prints.
func (s *story) deleteAndRestore() {
	s.t.Helper()
	choice, want := s.deleteStream()
	got, err := s.entries(Request{UntilMS: time.Now().UnixMilli()}, choice)
	if unsure, ok := errors.AsType[*UnsureError](err); ok && s.findings() != "" {
		got, err = s.entries(unsure.Offers[0].Request, choice)
	}
	if got != want || err != nil {
		s.failf("--deleted gives %d entries, want %d: %v", got, want, err)
	}
	s.work()
}

// histories returns the ids that backup list shows.
func (s *story) histories() (ids []string) {
	c, err := readCatalog(s.t.Context(), s.target, 0)
	must(s.t, err)
	for _, h := range c.Summary("", time.Now()).Histories {
		ids = append(ids, h.ID)
	}
	return ids
}
