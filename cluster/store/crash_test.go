package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/tests/suite"
)

// disk is what may be on the disk of a node, as far as its stores have told: for each part the state before the call under way, and
// those that it may leave behind.
type disk struct {
	logs      map[uint16][][]*raft.Log
	votes     map[uint16][]vote
	snapshots map[uint16][]uint64 // index of the newest, 0: none
	fatal     map[string]int      // by store
	late      bool                // something succeeded after fatal
}

func newDisk() *disk {
	d := &disk{fatal: map[string]int{}, logs: map[uint16][][]*raft.Log{}, votes: map[uint16][]vote{}, snapshots: map[uint16][]uint64{}}
	for _, id := range []uint16{1, 2, 3} {
		d.logs[id], d.votes[id], d.snapshots[id] = [][]*raft.Log{nil}, []vote{{}}, []uint64{0}
	}
	return d
}

// node is the open stores.
type node struct {
	d         *disk
	log       *NodeLog
	stables   map[uint16]*Stable
	snapshots map[uint16]*Snapshots
}

// openNode opens everything; on a new disk it makes it.
func openNode(fs aof.FS, d *disk) (*node, error) {
	if _, err := LoadIdentity(fs, testDir); errors.Is(err, ErrNoIdentity) {
		if _, err := CreateIdentity(fs, testDir, ""); err != nil {
			return nil, err
		}
	} else if err != nil {
		return nil, err
	}
	fatal := func(store string) func(error) { return func(error) { d.fatal[store]++ } }
	log, _, err := OpenNodeLog(logOptions(fs), fatal("log"))
	if err != nil {
		return nil, err
	}
	n := &node{d, log, map[uint16]*Stable{}, map[uint16]*Snapshots{}}
	for _, id := range []uint16{1, 2, 3} {
		if err == nil {
			n.stables[id], err = OpenStable(fs, GroupDir(testDir, id), fatal(fmt.Sprint("vote ", id)))
		}
		if err == nil {
			n.snapshots[id], err = OpenSnapshots(fs, GroupDir(testDir, id), fatal(fmt.Sprint("snapshots ", id)))
		}
	}
	if err != nil {
		_ = log.Close()
		return nil, err
	}
	return n, nil
}

// did notes the outcome of a call to a store, of a group or of all.
func (n *node) did(err error, store string, id ...uint16) bool {
	for _, id := range id {
		store = fmt.Sprint(store, " ", id)
	}
	n.d.late = n.d.late || err == nil && n.d.fatal[store] > 0
	return err == nil
}

// store stores entries, which replace what comes after them.
func (n *node) store(id uint16, logs []*raft.Log) bool {
	states := n.d.logs[id]
	before := states[0]
	from := 0
	for from < len(before) && before[from].Index < logs[0].Index {
		from++
	}
	kept := before[:from:from]
	if from > 0 && kept[from-1].Index+1 != logs[0].Index {
		kept = nil // a gap
		states = append(states, nil)
	}
	for i := range logs {
		states = append(states, slices.Concat(kept, logs[:i+1]))
	}
	n.d.logs[id] = states
	if !n.did(n.log.Group(id).StoreLogs(logs), "log") {
		return false
	}
	n.d.logs[id] = states[len(states)-1:]
	return true
}

// cut cuts the end off, which is nothing on disk.
func (n *node) cut(id uint16, from uint64) bool {
	last, err := n.log.Group(id).LastIndex()
	return n.did(err, "log") && n.did(n.log.Group(id).DeleteRange(from, last), "log")
}

func (n *node) trim(id uint16, to uint64) bool {
	before := n.d.logs[id][0]
	from := 0
	for from < len(before) && before[from].Index <= to {
		from++
	}
	if last, err := n.log.Group(id).LastIndex(); err == nil && to >= last {
		from = len(before) // with what was cut off
	}
	n.d.logs[id] = append(n.d.logs[id], before[from:])
	if !n.did(n.log.Group(id).DeleteRange(1, to), "log") {
		return false
	}
	n.d.logs[id] = n.d.logs[id][1:]
	return true
}

func (n *node) term(id uint16, term uint64) bool {
	next := n.d.votes[id][0]
	next.term = term
	n.d.votes[id] = append(n.d.votes[id], next)
	if !n.did(n.stables[id].SetUint64([]byte(keyCurrentTerm), term), "vote", id) {
		return false
	}
	n.d.votes[id] = n.d.votes[id][1:]
	return true
}

// vote votes as raft's persistVote does.
func (n *node) vote(id uint16, candidate string) bool {
	next := vote{n.d.votes[id][0].term, n.d.votes[id][0].term, []byte(candidate)}
	if !n.did(n.stables[id].SetUint64([]byte(keyLastVoteTerm), next.voteTerm), "vote", id) {
		return false
	}
	n.d.votes[id] = append(n.d.votes[id], next)
	if !n.did(n.stables[id].Set([]byte(keyLastVoteCand), next.candidate), "vote", id) {
		return false
	}
	n.d.votes[id] = n.d.votes[id][1:]
	return true
}

func stateAt(index uint64) []byte { return []byte(strings.Repeat(fmt.Sprintf("state %d;", index), 50)) }

func (n *node) snapshot(id uint16, index, term uint64) bool {
	servers := raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "h:1"}}}
	sink, err := n.snapshots[id].Create(1, index, term, servers, 1, nil)
	if !n.did(err, "snapshots", id) {
		return false
	}
	if _, err := sink.Write(stateAt(index)); !n.did(err, "snapshots", id) {
		return false
	}
	n.d.snapshots[id] = append(n.d.snapshots[id], index)
	if !n.did(sink.Close(), "snapshots", id) {
		return false
	}
	n.d.snapshots[id] = n.d.snapshots[id][1:]
	return true
}

// life is what happens to a node while it runs: two groups in turn and one that is idle, batches, another leader's entries, votes, snapshots that
// drop what is before them, one that comes from another node.
func (n *node) life() bool {
	for round := uint64(0); round < 8; round++ {
		for _, id := range []uint16{1, 2, 3} {
			last, _ := n.log.Group(id).LastIndex()
			term := n.d.votes[id][0].term + 1
			if !n.term(id, term) || !n.vote(id, fmt.Sprintf("node %d", round%3)) {
				return false
			}
			if id == 3 { // in which little happens
				if round%4 == 0 && !n.store(id, testEntries(last+1, last+2, term)) {
					return false
				}
				continue
			}
			if round%3 == 2 && last > 4 {
				last -= 4
				if !n.cut(id, last+1) {
					return false
				}
			}
			if round == 5 && id == 2 {
				if !n.snapshot(id, last+100, term) || !n.trim(id, last) {
					return false
				}
				last += 100
			}
			if round == 7 && id == 1 {
				if !n.snapshot(id, last+50, term) {
					return false
				}
				last += 50 // a gap
			}
			if !n.store(id, testEntries(last+1, last+1, term)) || !n.store(id, testEntries(last+2, last+9, term)) {
				return false
			}
			if round%4 == 3 && (!n.snapshot(id, last+5, term) || !n.trim(id, last+1)) {
				return false
			}
		}
	}
	return true
}

// probe goes on after a failure, with everything: what failed must go on failing.
func (n *node) probe() {
	for _, id := range []uint16{1, 2, 3} {
		for range 2 {
			term := n.d.votes[id][0].term + 1
			if !n.term(id, term) {
				continue // Raft ends here
			}
			n.vote(id, "late")
			if last, err := n.log.Group(id).LastIndex(); n.did(err, "log") && n.store(id, testEntries(last+1, last+2, term)) {
				n.snapshot(id, last+1, term)
			}
		}
	}
}

// broken reports a store that failed more than once, or went on after it.
func (d *disk) broken() bool {
	for _, n := range d.fatal {
		if n > 1 {
			return true
		}
	}
	return d.late
}

// script is two lives.
func script(fs aof.FS, d *disk) {
	for range 2 {
		n, err := openNode(fs, d)
		if err != nil {
			return
		}
		ok := n.life()
		if !ok {
			n.probe()
		}
		if !n.did(n.log.Close(), "log") || !ok {
			return
		}
	}
}

// logOf returns all entries of a group.
func logOf(t *testing.T, g *GroupLog) []*raft.Log {
	t.Helper()
	first, err1 := g.FirstIndex()
	last, err2 := g.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	var list []*raft.Log
	if last == 0 {
		return nil
	}
	if err := g.Entries(first, last, func(l *raft.Log) error { list = append(list, l); return nil }); err != nil {
		t.Fatal(err)
	}
	return list
}

func sameEntries(a, b []*raft.Log) bool { return slices.EqualFunc(a, b, sameEntry) }

// check compares what is there with what may be, and settles it.
func (n *node) check(t *testing.T) {
	t.Helper()
	for id, states := range n.d.logs {
		got := logOf(t, n.log.Group(id))
		if !slices.ContainsFunc(states, func(want []*raft.Log) bool { return sameEntries(got, want) }) {
			t.Fatalf("group %d has %d entries, which is none of the %d states that it may be in; acked are %d", id, len(got), len(states), len(states[0]))
		}
		n.d.logs[id] = [][]*raft.Log{got}
	}
	for id, votes := range n.d.votes {
		got := n.stables[id].disk
		if !slices.ContainsFunc(votes, func(want vote) bool {
			return got.term == want.term && got.voteTerm == want.voteTerm && bytes.Equal(got.candidate, want.candidate)
		}) {
			t.Fatalf("group %d has the vote %+v, want one of %+v", id, got, votes)
		}
		n.d.votes[id] = []vote{got}
	}
	for id, indexes := range n.d.snapshots {
		list, err := n.snapshots[id].List()
		if err != nil {
			t.Fatal(err)
		}
		got := uint64(0)
		if len(list) > 0 {
			got = list[0].Index
			_, r, err := n.snapshots[id].Open(list[0].ID)
			if err != nil {
				t.Fatal(err)
			}
			if b, err := io.ReadAll(r); err != nil || !bytes.Equal(b, stateAt(got)) || r.Close() != nil {
				t.Fatalf("snapshot %s: %d bytes, %v", list[0].ID, len(b), err)
			}
		}
		if !slices.Contains(indexes, got) {
			t.Fatalf("group %d has the snapshot %d, want one of %d", id, got, indexes)
		}
		n.d.snapshots[id] = []uint64{got}
	}
}

// clone keeps a disk's states apart from those of another way that it may go on.
func (d *disk) clone() *disk {
	c := newDisk()
	for _, id := range []uint16{1, 2, 3} {
		c.logs[id], c.votes[id], c.snapshots[id] = slices.Clone(d.logs[id]), slices.Clone(d.votes[id]), slices.Clone(d.snapshots[id])
	}
	return c
}

// verify opens what a crash left, checks it, goes on for another life and checks that after a power cut.
func verify(t *testing.T, fs *crashfs.FS, d *disk) {
	t.Helper()
	d = d.clone()
	for range 2 {
		n, err := openNode(fs, d)
		if err != nil {
			t.Fatalf("does not open: %v", err)
		}
		n.check(t)
		for _, id := range []uint16{1, 2, 3} {
			if err := Reconcile(n.log.Group(id), n.stables[id], n.snapshots[id]); err != nil {
				t.Fatalf("group %d: %v", id, err)
			}
			got := logOf(t, n.log.Group(id))
			if len(got) > 0 && got[len(got)-1].Index < n.d.snapshots[id][0] {
				t.Fatalf("group %d ends before its snapshot", id)
			}
			last := n.d.snapshots[id][0]
			if len(got) > 0 {
				last = got[len(got)-1].Index
			}
			n.d.logs[id] = [][]*raft.Log{got}
			if !n.term(id, n.d.votes[id][0].term+1) || !n.store(id, testEntries(last+1, last+2, n.d.votes[id][0].term)) {
				t.Fatal("does not go on")
			}
		}
		fs = fs.PowerCut(nil)
		_ = n.log.Close() // of a machine without power
	}
}

func TestCrashAtEveryOperation(t *testing.T) {
	t.Parallel()
	fs, d := crashfs.New(), newDisk()
	script(fs, d)
	total := fs.Ops()
	if len(d.fatal) != 0 || len(d.logs[1]) != 1 || len(d.votes[2]) != 1 || d.snapshots[1][0] < 100 || total < 300 {
		t.Fatalf("the script ended with %+v after %d operations", d, total)
	}
	verify(t, fs.Killed(), d)
	step := suite.Scale(17, 29, 1)
	for n := 1; n <= total; n += step {
		fs, d := crashfs.New(), newDisk()
		fs.CrashAt(n)
		script(fs, d)
		fs.Crash()
		if d.broken() {
			t.Fatalf("operation %d: fatal %v times, later success: %v", n, d.fatal, d.late)
		}
		verify(t, fs.Killed(), d)
		verify(t, fs.PowerCut(nil), d)
		for seed := range uint64(6) {
			verify(t, fs.PowerCut(rand.New(rand.NewPCG(seed, uint64(n)))), d)
		}
		if t.Failed() {
			t.Fatalf("crash at operation %d", n)
		}
	}
	t.Logf("%d crash points, 8 recoveries each", total/step)
}

// One error, at any operation: fatal is called, nothing of that store succeeds any more, and what was acked is on disk.
func TestErrorAtEveryOperation(t *testing.T) {
	t.Parallel()
	fs := crashfs.New()
	script(fs, newDisk())
	total := fs.Ops()
	fatal, tried := 0, 0
	for n := 1; n <= total; n += suite.Scale(17, 29, 1) {
		tried++
		fs, d := crashfs.New(), newDisk()
		fs.FailAt(n, syscall.EIO)
		script(fs, d)
		if d.broken() {
			t.Fatalf("operation %d: fatal %v times, later success: %v", n, d.fatal, d.late)
		}
		fatal += min(1, len(d.fatal))
		fs.SetHook(nil)
		verify(t, fs.PowerCut(nil), d)
		if t.Failed() {
			t.Fatalf("error at operation %d", n)
		}
	}
	if fatal < tried/2 {
		t.Errorf("fatal was called in %d of %d runs", fatal, tried)
	}
}
