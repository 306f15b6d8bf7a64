//go:build linux

package torture

import (
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/race"
	"github.com/streamd/streamd/tests/suite"
)

// scenes of the long torture, each on three nodes and on five.
func scenes() []scene {
	var mixed []fault
	for _, list := range [][]fault{killFaults(), pauseFaults(), networkFaults(), powerFaults()} {
		mixed = append(mixed, list...)
	}
	list := []scene{
		{name: "kill", faults: killFaults(), plan: plan{disk: plain}},
		{name: "failover", faults: killFaults()[:1], plan: plan{disk: plain}},
		{name: "fast", faults: killFaults()[:1], plan: plan{disk: plain, flags: []string{"--cluster-timing", "fast"}}},
		{name: "pause", faults: append(pauseFaults(), killFaults()...), plan: plan{disk: plain}},
		{name: "partition", faults: networkFaults(), plan: plan{disk: plain}},
		{name: "power", faults: powerFaults(), plan: plan{disk: image}},
		{name: "mixed", faults: mixed, plan: plan{disk: image}},
		{name: "split", faults: duringSplits(mixed), plan: plan{disk: image}},
		{name: "clock", faults: clockFaults(), plan: plan{disk: plain}, skewed: true},
		{name: "rolling", script: rolling, plan: plan{disk: plain}},
		{name: "replace", script: replacing, plan: plan{spares: 1, disk: plain}},
		{name: "wipe", script: wiping, plan: plan{disk: plain}},
		{name: "full", script: filling, plan: plan{disk: small}},
		{name: "error", script: failing, plan: plan{disk: plain}},
	}
	five := slices.Clone(list)
	for i := range list {
		list[i].plan.nodes, five[i].plan.nodes = 3, 5
		five[i].name += "-5"
	}
	return append(list, five...)
}

// tally adds up the runs of a long torture.
type tally struct {
	first, last         uint64
	histories, failed   int
	violations, invalid int
	ops, acked, terms   int
	faults              map[string]int
	failovers, fast     []time.Duration
	trouble             []string
	began               time.Time
	scene               string
}

// TestTorture runs for as long as -hours says, all scenes in turn, each run with a seed of its own. Every failure is saved; the
// torture goes on, and fails in the end. make torture HOURS=n
func TestTorture(t *testing.T) {
	if *hoursFlag == 0 {
		t.Skip("-hours is not given")
	}
	needs(t, "ip", "nft", "mkfs.ext4", "mount", "strace")
	list := scenes()
	if *sceneFlag != "" {
		list = slices.DeleteFunc(list, func(sc scene) bool { return !strings.HasPrefix(sc.name, *sceneFlag) })
	}
	if len(list) == 0 {
		t.Fatalf("there is no scene %q", *sceneFlag)
	}
	y := tally{first: suite.Seed(t), faults: map[string]int{}, began: time.Now(), scene: *sceneFlag}
	end := y.began.Add(time.Duration(*hoursFlag * float64(time.Hour)))
	for y.last = y.first; time.Now().Before(end); y.last++ {
		y.one(t, list[(y.last-y.first)%uint64(len(list))])
	}
	y.last--
	t.Log(y.line())
	if err := y.empty(); err != nil {
		t.Error(err)
	}
	if *ledger != "" {
		if err := y.write(*ledger); err != nil {
			t.Error(err)
		}
	}
	if y.failed > 0 {
		t.Errorf("%d of %d runs failed:\n%s", y.failed, y.histories, strings.Join(y.trouble, "\n\n"))
	}
}

// one is one run of a scene, as a test of its own, so that what it made is removed.
func (y *tally) one(t *testing.T, sc scene) {
	t.Run(fmt.Sprintf("%s/seed=%d", sc.name, y.last), func(t *testing.T) {
		y.histories++
		r, err := sc.run(t, y.last, time.Minute)
		if r != nil && r.verdict != nil {
			v := r.verdict
			y.ops, y.acked, y.terms = y.ops+v.Ops, y.acked+v.Acked, y.terms+v.TermChanges
			if len(sc.plan.flags) > 0 {
				y.fast = append(y.fast, r.failovers...)
			} else {
				y.failovers = append(y.failovers, r.failovers...)
			}
			for _, n := range v.Broken {
				y.violations += n
			}
			if len(v.Invalid) > 0 {
				y.invalid++
			}
		}
		if r != nil {
			for name, n := range r.counts {
				y.faults[name] += n
			}
		}
		if err != nil {
			y.failed++
			y.trouble = append(y.trouble, err.Error())
			t.Error(err)
			return
		}
		t.Log(r)
	})
}

// empty tells what there was nothing of: a torture that does nothing finds nothing.
func (y *tally) empty() error {
	faults := 0
	for _, n := range y.faults {
		faults += n
	}
	for what, n := range map[string]int{"histories": y.histories, "operations": y.ops, "operations that were done": y.acked, "faults": faults, "term changes": y.terms} {
		if n == 0 && (what != "term changes" || !strings.HasPrefix(y.scene, "clock")) {
			return fmt.Errorf("there were no %s", what)
		}
	}
	return nil
}

// line is the run's line in the ledger.
func (y *tally) line() string {
	faults, total := []string{}, 0
	for _, name := range slices.Sorted(maps.Keys(y.faults)) {
		faults = append(faults, fmt.Sprintf("%s %d", name, y.faults[name]))
		total += y.faults[name]
	}
	commit, err := run("", "git", "describe", "--always", "--dirty", "--exclude", "*")
	if err != nil {
		commit = "unknown"
	}
	what := "all"
	if y.scene != "" {
		what = y.scene
	}
	detector := ""
	if race.Enabled {
		detector = ", race detector"
	}
	return fmt.Sprintf("| %s | %s | %d CPUs, %s/%s%s | %s, %d–%d | %.2f | %d | %d: %s | %d, %d | %d | %s; fast: %s | %d, %d, %d |", y.began.UTC().Format("2006-01-02"),
		strings.TrimSpace(commit), runtime.NumCPU(), runtime.GOOS, runtime.GOARCH, detector, what, y.first, y.last, time.Since(y.began).Hours(), y.histories, total,
		strings.Join(faults, ", "), y.ops, y.acked, y.terms, spread(y.failovers), spread(y.fast), y.violations, y.invalid, y.failed)
}

// ledgerHead begins a ledger: the columns of its lines.
const ledgerHead = `| date | commit | machine | scenes, seeds | hours | histories | faults | operations, done | term changes | failover | broken promises, runs that proved nothing, runs that failed |
|---|---|---|---|---|---|---|---|---|---|---|
`

// write appends the run's line to the ledger, which it makes if there is none.
func (y *tally) write(path string) error {
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	text := y.line() + "\n"
	if info, err := f.Stat(); err == nil && info.Size() == 0 {
		text = ledgerHead + text
	}
	if _, err := f.WriteString(text); err != nil {
		_ = f.Close()
		return err
	}
	return f.Close()
}
