package integration

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/tests/suite"
)

// uploads is the target of a continuous backup, with the digests that its moments must have.
type uploads struct {
	t       *testing.T
	dir     string
	store   objects.Store
	digests map[int64]string
}

func newUploads(t *testing.T) *uploads {
	dir := filepath.Join(t.TempDir(), "mount", "target")
	u := &uploads{t, dir, objects.Dir(aof.OS(), dir), map[int64]string{}}
	u.mount(".")
	return u
}

// mount makes the parent of the target a link to a path. It takes one step, because a write under
// way would make a missing directory again.
func (u *uploads) mount(path string) {
	link := filepath.Dir(u.dir)
	if err := errors.Join(os.Symlink(path, link+".new"), os.Rename(link+".new", link)); err != nil {
		u.t.Fatal(err)
	}
}

func (u *uploads) settings(more ...string) []string {
	return append([]string{"--backup-target", u.dir, "--backup-interval", "100ms"}, more...)
}

// nextMS waits for the next millisecond, and returns it.
func nextMS() int64 {
	next := time.Now().UnixMilli() + 1
	for time.Now().UnixMilli() < next {
		<-time.After(200 * time.Microsecond)
	}
	return next
}

// change changes the data, and notes the moment after it.
func (u *uploads) change(p *process) {
	u.t.Helper()
	c := p.client()
	until(u.t, "a write succeeds", func() bool { return c.do("XADD", "jobs", "*", "n", "1").Err() == nil })
	u.digests[nextMS()] = string(c.do("DEBUG", "DIGEST").Text)
}

// await waits until a server has uploaded the present moment.
func (u *uploads) await(p *process) {
	u.t.Helper()
	c, now := p.client(), nextMS()
	for end := time.Now().Add(patience); int64(c.number("backup", "backup_newest_ms")) < now; <-time.After(10 * time.Millisecond) {
		if time.Now().After(end) {
			u.t.Fatalf("the backup does not catch up:\n%s\n%s", c.do("INFO", "backup").Text, p.log)
		}
	}
}

// away puts a file in the place of the target's parent.
func (u *uploads) away() (back func()) {
	u.mount(os.DevNull)
	return func() { u.mount(".") }
}

func (u *uploads) history() *backup.History {
	u.t.Helper()
	h, err := backup.ReadHistory(u.t.Context(), u.store)
	if err != nil {
		u.t.Fatal(err)
	}
	return h
}

// states replays a moment.
func (u *uploads) states(h *backup.History, ms int64) (states []*machine.Machine) {
	u.t.Helper()
	plan, err := h.Plan(ms)
	if err != nil {
		u.t.Fatal(err)
	}
	var replay func(*backup.Track, *machine.Machine) error
	replay = func(track *backup.Track, m *machine.Machine) error {
		states = append(states, m)
		return track.Replay(u.t.Context(), backup.Visitor{
			Frame: func(ops []byte, _ uint64) error { return m.Replay(ops) },
			Split: func(keep, give slots.Set, child *backup.Track) error {
				split := m.BeginSplit(keep, give)
				for !split.Step() {
				}
				if child == nil {
					return nil
				}
				return replay(child, split.Child())
			},
		})
	}
	for _, track := range plan.Tracks {
		var state bytes.Buffer
		m := machine.New(16)
		m.IndexSlots()
		if _, err = track.Base.State(u.t.Context(), &state); err == nil {
			err = m.Restore(&state)
		}
		if err == nil {
			err = replay(track, m)
		}
		if err != nil {
			u.t.Fatal(err)
		}
	}
	return states
}

// check restores all moments that were noted.
func (u *uploads) check(spans int) *backup.History {
	u.t.Helper()
	h := u.history()
	if len(h.Spans()) != spans || len(h.Faults()) > 0 {
		u.t.Fatalf("spans %v, want %d; faults %v", h.Spans(), spans, h.Faults())
	}
	for ms, want := range u.digests {
		if got := fmt.Sprintf("%x", machine.DigestAll(u.states(h, ms)...)); got != want {
			u.t.Errorf("moment %d has the digest %s, want %s", ms, got, want)
		}
	}
	return h
}

func TestContinuousBackupGoesOn(t *testing.T) {
	t.Parallel()
	u := newUploads(t)
	p := startTCP(t, binary, u.settings()...)
	u.await(p)
	u.change(p)
	p.client().want("+OK", "SET", "staged", strings.Repeat("x", 5<<20))
	p.client().want("+OK", "DEBUG", "RELOAD")
	p.client().want(":1", "DEL", "staged")
	u.change(p)
	back := u.away()
	for range 2 {
		u.change(p)
		p.client().want("+OK", "SAVE")
		u.change(p)
		p.restart()
	}
	p.eventually("backup_state:failing", "INFO", "backup")
	back()
	u.await(p)
	p.eventually("backup_spool_bytes:0", "INFO", "backup")
	p.restart("--backup-interval", "1h")
	u.change(p)
	p.stop()
	if bases := u.check(1).Bases(); len(bases) != 1 {
		t.Errorf("%d snapshots were uploaded", len(bases))
	}

	p.adopt()
	u.await(p)
	u.change(p)
	u.await(p)
	u.check(2)
}

func TestContinuousBackupHasOneOwner(t *testing.T) {
	suite.Long(t, "package uploader tests the same rules")
	t.Parallel()
	u := newUploads(t)
	p := startStreamd(t, binary, u.settings()...)
	u.await(p)
	u.change(p)
	p.stop()
	copied := filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(copied, os.DirFS(filepath.Join(p.dir, "data"))); err != nil {
		t.Fatal(err)
	}
	startStreamd(t, binary, u.settings()...).eventually("history of another server", "INFO", "backup")
	second := startStreamd(t, binary, u.settings("--dir", copied)...)
	second.eventually("is a copy", "INFO", "backup")
	p.restart()
	u.change(p)
	u.await(p)
	u.check(1)
	for _, name := range []string{"backup-target", "backup-keep", "backup-endpoint", "backup-credentials-file"} {
		if reply := p.client().do("CONFIG", "SET", name, "1d"); !strings.Contains(string(reply.Text), "protected") {
			t.Errorf("CONFIG SET %s: %s", name, reply.Text)
		}
	}

	second.client().want("+OK", "XBACKUP", "TAKEOVER")
	p.eventually("backup_state:refused", "INFO", "backup")
	u.await(second)
	u.change(second)
	u.await(second)
	u.check(2)
}

func TestContinuousBackupOfCluster(t *testing.T) {
	suite.Long(t, "TestContinuousBackupGoesOn has a cluster of one")
	t.Parallel()
	u := newUploads(t)
	c := startTrio(t, heavyBinary, u.settings()...)
	u.await(c.leader())
	u.change(c.leader())
	c.leader().restart()
	u.change(c.leader())
	u.await(c.follower())

	// A node keeps 64 MiB of its log behind a snapshot. The followers must spool the rest.
	back := u.away()
	u.change(c.leader())
	for n := range 9 {
		until(t, "a write succeeds", func() bool {
			return c.leader().client().do("SET", "large", strings.Repeat(strconv.Itoa(n), 8<<20)).Err() == nil
		})
		if n == 3 {
			c.same() // so that no follower needs a snapshot from the leader
		}
	}
	c.same()
	for _, p := range c.nodes {
		client := p.client()
		until(t, "the node spools", func() bool {
			client.do("BGSAVE")
			return client.number("backup", "backup_spool_bytes") > 0
		})
		p.eventually("rdb_bgsave_in_progress:0", "INFO", "persistence")
	}
	old, other := c.leader(), c.follower()
	old.kill()
	back()
	u.await(other)
	old.restart()
	c.whole()
	old.eventually("backup_spool_bytes:0", "INFO", "backup")

	u.change(c.leader())
	leader := c.leader()
	until(t, "the rules are on", func() bool { return c.leader().client().do("CLUSTER", "SLOTRULES", "ON").Err() == nil })
	back = u.away() // so that the child has changes before it has a base
	until(t, "the shard is split", func() bool { return leader.client().do("CLUSTER", "SPLIT", "8192", "16383").Err() == nil })
	for _, key := range []string{"a", "b"} { // one of each shard
		until(t, "a write succeeds", func() bool {
			c.nodes = append(c.nodes[1:], c.nodes[0])
			return c.nodes[0].client().do("SET", key, "1").Err() == nil
		})
	}
	c.same()
	u.digests[nextMS()] = string(leader.client().do("DEBUG", "DIGEST").Text)
	back()
	u.await(leader)
	u.check(1)
}
