package restore

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

func wantMatch(t *testing.T, pattern, text string) {
	t.Helper()
	if !regexp.MustCompile("(?s)" + pattern).MatchString(text) {
		t.Fatalf("want %q in:\n%s", pattern, text)
	}
}

func (s *story) step() {
	s.write()
	pass(rigInterval)
}

func (s *story) lag() {
	s.nodes[2].access.denied.Store(true)
	s.step()
	s.step()
}

func (s *story) lastChanges() string { return slices.Max(s.names(`changes$`)) }

// TestPlans has the right answers, which the rule of TestSlips leaves open.
func TestPlans(t *testing.T) {
	for _, c := range []struct {
		name    string
		shards  int
		slip    func(*story)
		refusal string // then the first offer is taken
		notes   string
		lost    int // writes
	}{
		{"a kill", 3, (*story).step, "", "^$", 0},
		{"a backup of an empty server", 1, emptyBackup.do, "unrelated.*real.*empty", "unrelated history empty", 0},
		{"a takeover by an empty cluster", 3, emptyTakeover.do, "unrelated.*real.*empty", "unrelated history empty", 0},
		{"a takeover by a restored cluster", 3, func(s *story) { s.recoverTo(s.notePoint()) }, "", "diverging history", 0},
		{"a lagging shard", 3, (*story).lag, "shards 1, 2 .*shard 3 lags", "shard 3 at", 2},
		{"a lagging shard beside idle ones", 3, func(s *story) {
			s.nodes[2].access.denied.Store(true)
			pass(2 * rigInterval)
		}, "", "shard 3 lags", 0},
		{"a backup while a shard lags", 3, func(s *story) {
			s.lag()
			s.singleBackup()
			s.step()
		}, "shard 3 lags", "slots 10922-16383 from backup 1", 1},
		{"a shard without uploads", 3, func(s *story) {
			s.kill()
			s.remove(s.names(`^history/(1/3/|now/1-3-)`)...)
			s.logs[2] = nil
		}, "shard 3 lags: it has no upload|1-3-.*head is missing", "slots 10922-16383 stay empty", 0},
		{"a copy that was cut off", 1, cutCopy.do, "head is missing", "may have later changes", 1},
		{"heads that were copied first", 3, func(s *story) { s.rollBack("history/now/") }, "", "^$", 0},
		{"a backup and a stop in one second", 1, quickStop.do, "", "^$", 0},
		{"a backup with a fast clock", 1, func(s *story) {
			s.backUp(time.Minute)
			s.step()
		}, "", "passed over: backup 1", 0},
		{"a backup with a slow clock", 1, func(s *story) {
			s.write()
			s.backUp(-time.Minute)
		}, "", "^$", 0},
		{"lost changes", 1, func(s *story) { s.remove(s.lastChanges()) }, "changes is missing", "passed over", 1},
		{"lost changes, then a backup", 3, func(s *story) {
			s.remove(s.lastChanges())
			s.singleBackup()
			pass(rigInterval)
		}, "", "does not affect this restore", 0},
		{"cut changes, then a backup", 1, func(s *story) {
			s.cut(s.lastChanges())
			s.singleBackup()
			pass(rigInterval)
		}, "", "does not affect this restore", 0},
		{"a damaged old manifest", 1, func(s *story) {
			s.singleBackup()
			s.step()
			s.cut("manifests/00000001.json")
		}, "", "does not affect this restore: backup 1", 0},
		{"a damaged new manifest", 1, func(s *story) {
			s.singleBackup()
			s.cut("manifests/00000001.json")
		}, "01.json is damaged", "passed over: backup 1", 1},
		{"a cut new snapshot", 1, func(s *story) {
			s.singleBackup()
			s.singleBackup()
			s.cut("snapshots/00000002-1.snap")
		}, "backup 2", "", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStory(t, 1, c.shards)
				s.begin()
				c.slip(s)
				s.kill()
				o := s.restore(Request{})
				if unsure, ok := errors.AsType[*UnsureError](o.err); ok != (c.refusal != "") {
					t.Fatalf("got %v, want the refusal %q", o.err, c.refusal)
				} else if ok {
					wantMatch(t, c.refusal, unsure.Error())
					o = s.restore(unsure.Offers[0].Request)
				}
				must(t, o.err)
				wantMatch(t, c.notes, o.notes)
				if want := len(slices.Concat(s.logs...)) - c.lost; len(o.keys) != want {
					t.Errorf("%s has %d keys, want %d", o.about, len(o.keys), want)
				}
			})
		})
	}
}

func TestLaterMomentNamesTheLaggingShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStory(t, 1, 3)
		s.begin()
		s.lag()
		r, want := Request{UntilMS: time.Now().UnixMilli()}, len(slices.Concat(s.logs...))-2
		s.step()
		wantMatch(t, "shard 3 lags", fmt.Sprint(s.restore(r).err))
		r.EachShard = true
		if len(s.restore(r).keys) != want {
			t.Errorf("got %+v, want %d keys", s.restore(r), want)
		}
	})
}

func TestRestoreAwaitsTheRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStory(t, 1, 3)
		s.begin()
		s.nodes[2].access.denied.Store(true)
		s.step()
		s.nodes[2].access.denied.Store(false)
		if o := s.restore(Request{}); len(o.keys) != len(slices.Concat(s.logs...)) {
			t.Errorf("got %+v", o)
		}
	})
}

// logOp adds an op to a single server, and waits for its upload.
func (s *story) logOp(op *machine.Op) {
	op.AtMS = time.Now().UnixMilli()
	s.mu.Lock()
	s.logs[0] = append(s.logs[0], write{ms: op.AtMS, ops: machine.AppendOp(nil, op)})
	s.mu.Unlock()
	pass(rigInterval)
}

func TestDeletionBeforeASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStory(t, 1, 1)
		s.upload()
		var add, del machine.Op
		add.Kind, add.Key, add.Args = machine.XAdd, []byte("q"), [][]byte{{'f'}, {'v'}}
		del.Kind, del.Args = machine.Del, [][]byte{add.Key}
		for length := range uint64(2) {
			for ms := range length + 1 {
				add.IDs = []stream.ID{{MS: ms + 1}}
				s.logOp(&add)
			}
			s.logOp(&del)
		}
		lastDel := s.lastChanges()
		pass(rigKeep)
		s.stop()
		search := func() (notes string) {
			report := Report{Note: func(text string) { notes += text }}
			from, err := Open(t.Context(), s.target, Request{UntilMS: time.Now().UnixMilli() - 1000}, report)
			must(t, err)
			b := s.newBuilder(from, report)
			b.choice = &Choice{Patterns: []string{"q"}, Deleted: true}
			_, err = from.deleted(b)
			return fmt.Sprint(notes, err)
		}
		wantMatch(t, "with a length of 2", search())
		s.cut(lastDel)
		wantMatch(t, "last deletion of 'q' may lie in the gap.*is damaged", search())
		s.remove(lastDel)
		wantMatch(t, "last deletion of 'q' may lie in the gap.*is missing", search())
	})
}
