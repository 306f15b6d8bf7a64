package backups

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
	"github.com/streamd/streamd/tests/integration/internal/kit"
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
func (u *uploads) change(p *kit.Process) {
	u.t.Helper()
	c := p.Client()
	kit.Until(u.t, "a write succeeds", func() bool { return c.Do("XADD", "jobs", "*", "n", "1").Err() == nil })
	u.digests[nextMS()] = string(c.Do("DEBUG", "DIGEST").Text)
}

// await waits until a server has uploaded the present moment.
func (u *uploads) await(p *kit.Process) {
	u.t.Helper()
	c, now := p.Client(), nextMS()
	for end := time.Now().Add(kit.Patience); int64(c.Number("backup", "backup_newest_ms")) < now; <-time.After(10 * time.Millisecond) {
		if time.Now().After(end) {
			u.t.Fatalf("the backup does not catch up:\n%s\n%s", c.Do("INFO", "backup").Text, p.Log)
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
	p := kit.StartTCP(t, kit.Binary, u.settings()...)
	u.await(p)
	u.change(p)
	p.Client().Want("+OK", "SET", "staged", strings.Repeat("x", 5<<20))
	p.Client().Want("+OK", "DEBUG", "RELOAD")
	p.Client().Want(":1", "DEL", "staged")
	u.change(p)
	back := u.away()
	for range 2 {
		u.change(p)
		p.Eventually("+OK", "SAVE")
		u.change(p)
		p.Restart()
	}
	p.Eventually("backup_state:failing", "INFO", "backup")
	back()
	u.await(p)
	p.Eventually("backup_spool_bytes:0", "INFO", "backup")
	p.Restart("--backup-interval", "1h")
	u.change(p)
	p.Stop()
	if bases := u.check(1).Bases(); len(bases) != 1 {
		t.Errorf("%d snapshots were uploaded", len(bases))
	}

	p.Adopt()
	u.await(p)
	u.change(p)
	u.await(p)
	u.check(2)
}

func TestContinuousBackupHasOneOwner(t *testing.T) {
	suite.Long(t, "package uploader tests the same rules")
	t.Parallel()
	u := newUploads(t)
	p := kit.StartStreamd(t, kit.Binary, u.settings()...)
	u.await(p)
	u.change(p)
	p.Stop()
	copied := filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(copied, os.DirFS(filepath.Join(p.Dir, "data"))); err != nil {
		t.Fatal(err)
	}
	kit.StartStreamd(t, kit.Binary, u.settings()...).Eventually("history of another server", "INFO", "backup")
	second := kit.StartStreamd(t, kit.Binary, u.settings("--dir", copied)...)
	second.Eventually("is a copy", "INFO", "backup")
	p.Restart()
	u.change(p)
	u.await(p)
	u.check(1)
	for _, name := range []string{"backup-target", "backup-keep", "backup-endpoint", "backup-credentials-file"} {
		if reply := p.Client().Do("CONFIG", "SET", name, "1d"); !strings.Contains(string(reply.Text), "protected") {
			t.Errorf("CONFIG SET %s: %s", name, reply.Text)
		}
	}

	second.Client().Want("+OK", "XBACKUP", "TAKEOVER")
	p.Eventually("backup_state:refused", "INFO", "backup")
	u.await(second)
	u.change(second)
	u.await(second)
	u.check(2)
}

func TestContinuousBackupOfCluster(t *testing.T) {
	suite.Long(t, "TestContinuousBackupGoesOn has a cluster of one")
	t.Parallel()
	u := newUploads(t)
	c := kit.StartTrio(t, kit.Binary, u.settings()...)
	u.await(c.Leader())
	u.change(c.Leader())
	c.Leader().Restart()
	u.change(c.Leader())
	u.await(c.Follower())

	// A node keeps 64 MiB of its log behind a snapshot. The followers must spool the rest.
	back := u.away()
	u.change(c.Leader())
	for n := range 9 {
		kit.Until(t, "a write succeeds", func() bool {
			return c.Leader().Client().Do("SET", "large", strings.Repeat(strconv.Itoa(n), 8<<20)).Err() == nil
		})
		if n == 3 {
			c.Same() // so that no follower needs a snapshot from the leader
		}
	}
	c.Same()
	for _, p := range c.Nodes {
		client := p.Client()
		kit.Until(t, "the node spools", func() bool {
			client.Do("BGSAVE")
			return client.Number("backup", "backup_spool_bytes") > 0
		})
		p.Eventually("rdb_bgsave_in_progress:0", "INFO", "persistence")
	}
	old, other := c.Leader(), c.Follower()
	old.Kill()
	back()
	u.await(other)
	old.Restart()
	c.Whole()
	old.Eventually("backup_spool_bytes:0", "INFO", "backup")

	u.change(c.Leader())
	leader := c.Leader()
	kit.Until(t, "the rules are on", func() bool { return c.Leader().Client().Do("CLUSTER", "SLOTRULES", "ON").Err() == nil })
	back = u.away() // so that the child has changes before it has a base
	kit.Until(t, "the shard is split", func() bool { return leader.Client().Do("CLUSTER", "SPLIT", "8192", "16383").Err() == nil })
	for _, key := range []string{"a", "b"} { // one of each shard
		kit.Until(t, "a write succeeds", func() bool {
			c.Nodes = append(c.Nodes[1:], c.Nodes[0])
			return c.Nodes[0].Client().Do("SET", key, "1").Err() == nil
		})
	}
	c.Same()
	u.digests[nextMS()] = string(leader.Client().Do("DEBUG", "DIGEST").Text)
	back()
	u.await(leader)
	u.check(1)
}
