//go:build linux

package torture

import (
	"fmt"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/history"
	"github.com/streamd/streamd/tests/suite"
)

// TestKill: kill -9 and power cuts of the leader, of one node, of all. The history is explained by models as well.
func TestKill(t *testing.T) {
	needs(t, "mkfs.ext4", "mount")
	play(t, scene{name: "kill", faults: append(killFaults(), powerFaults()...), plan: plan{nodes: 3, disk: image}, models: true}, 24*time.Second)
}

// TestPause: a node that stands still for long enough to be replaced goes on where it was, and must find out. The
// history is explained by models as well.
func TestPause(t *testing.T) {
	play(t, scene{name: "pause", faults: pauseFaults(), plan: plan{nodes: 3, disk: plain}, models: true}, 10*time.Second)
}

// TestPartition: partitions of all shapes. The history is explained by models as well.
func TestPartition(t *testing.T) {
	play(t, scene{name: "partition", faults: networkFaults(), plan: plan{nodes: 3, disk: plain}, models: true}, 32*time.Second)
}

// TestOperator: under load, all nodes are restarted one by one, then replaced one by one, then nodes lose their disks and come back
// as new ones.
func TestOperator(t *testing.T) {
	play(t, scene{name: "operator", script: inTurn(rolling, replacing, wiping), plan: plan{nodes: 3, spares: 1, disk: plain}}, 0)
}

// TestDisk: a node whose disk is full stops, and so does one of which a write or a sync failed. Nobody else does.
func TestDisk(t *testing.T) {
	needs(t, "strace")
	play(t, scene{name: "disk", script: inTurn(filling, failing), plan: plan{nodes: 3, disk: small}}, 0)
}

// TestClock: clocks jump; ids go up and nobody is elected for it.
func TestClock(t *testing.T) {
	suite.VeryLong(t, "it compiles the program anew, with another package time")
	play(t, scene{name: "clock", faults: clockFaults(), plan: plan{nodes: 3, disk: plain}, skewed: true}, 12*time.Second)
}

// scene is what a run is made of.
type scene struct {
	name   string
	faults []fault
	plan   plan
	script script // instead of faults
	skewed bool   // clocks can be set
	models bool   // small enough for JudgeModels
}

// result is what came of a run. The verdict is nil if it was not judged.
type result struct {
	verdict    *history.Verdict
	failovers  []time.Duration
	counts     map[string]int
	unanswered int
	drought    time.Duration
}

// play is one run of a scene in a test.
func play(t *testing.T, sc scene, d time.Duration) {
	needs(t, "ip", "nft")
	r, err := sc.run(t, suite.Seed(t), d)
	if err != nil {
		t.Fatal(err)
	}
	t.Log(r)
}

func (r *result) String() string {
	return fmt.Sprintf("%v; faults %v; failover %s; %d additions of unknown fate; longest time without one %v", r.verdict, r.counts, spread(r.failovers),
		r.unanswered, r.drought)
}

// run plays the scene once. What it leaves behind of a failure is named in the error.
func (sc scene) run(t testing.TB, seed uint64, d time.Duration) (*result, error) {
	program := streamd
	if sc.skewed {
		program = skewed
	}
	path, err := program()
	if err != nil {
		t.Fatal(err)
	}
	s := newSession(t, path, seed, sc.plan)
	s.models, s.skewed = sc.models, sc.skewed
	r := &result{counts: s.counts}
	if err = s.begin(); err == nil {
		wait(500 * time.Millisecond)
		if sc.script != nil {
			err = sc.script(s)
		} else {
			err = s.nemesis().run(d, sc.faults)
		}
	}
	if err != nil {
		s.end()
		return r, sc.failed(s, s.rec.Run(), err)
	}
	v, run, err := s.finish(sc.plan.nodes)
	r.verdict = v
	if n := stalls(run); n > 0 {
		r.counts["(machine's disk stalled)"] += n
	}
	r.failovers, r.unanswered, r.drought = failovers(run, s.kills), len(unanswered(run)), drought(run)
	if err != nil {
		return r, sc.failed(s, run, err)
	}
	return r, nil
}

func (sc scene) failed(s *session, run *history.Run, err error) error {
	dir, saveErr := s.save(run, fmt.Sprintf("%s-seed%d", sc.name, s.seed), err)
	if saveErr != nil {
		return fmt.Errorf("%s, seed %d, faults %v: %w\nnot saved: %w", sc.name, s.seed, s.counts, err, saveErr)
	}
	return fmt.Errorf("%s, seed %d, faults %v, saved in %s: %w", sc.name, s.seed, s.counts, dir, err)
}
