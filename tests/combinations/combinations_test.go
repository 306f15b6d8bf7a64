package combinations

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/race"
	"github.com/streamd/streamd/tests/suite"
)

var (
	firstSeed = flag.Uint64("from", 1, "the first seed")
	runs      = flag.Uint64("runs", 0, "how many seeds to run")
	duration  = flag.Duration("for", 0, "run one seed after the other for so long")
	saveTo    = flag.String("save", "", "a directory for the transcripts of findings")
	replay    = flag.String("replay", "testdata/*.txt", "the transcripts that TestTranscripts plays")
)

const (
	allSeeds    = 300
	maxSteps    = 120
	maxMessages = 100 // a run with more ends early, because each step reads them all
)

// explore draws the run of a seed, and plays it with and without reads between its steps. heard
// gets each step that was drawn, with its reply.
func explore(seed uint64, bundles bool, heard func(step, resp.Value)) *failure {
	defer closeDisks()
	g := newGenerator(seed)
	if bundles { // a single server would begin snapshots of its own, to delete files
		g.setup.bundles, g.setup.shards = true, max(g.setup.shards, 1)
	}
	f := &failure{setup: g.setup}
	do := func(s step) {
		f.steps = append(f.steps, s)
		reply := g.run.do(s)
		if s.kind == plain && s.commands[0][0] == "DUMP" && reply.Err() == nil {
			g.payload = text(reply)
		}
		heard(s, reply)
	}
	f.finding = catch(func() {
		g.run = newRun(g.setup)
		for len(f.steps) < maxSteps && g.run.view.size() < maxMessages {
			do(g.step())
		}
		do(step{kind: snapshot})
		do(step{kind: drain})
		do(step{kind: restart})
	})
	if f.finding == nil {
		f.unwatched, f.finding = true, play(f.setup, f.steps, true, nil)
	}
	if f.finding == nil {
		f.steps = behind(f.steps)
		f.finding = play(f.setup, f.steps, true, nil)
	}
	if f.finding == nil {
		return nil
	}
	return f
}

// behind returns the steps for a server that has no time for ticks, so that commands meet expired
// keys and overdue work.
func behind(steps []step) (changed []step) {
	for _, s := range steps {
		if s.kind == wait || s.kind == drain {
			s.kind = stall
		}
		changed = append(changed, s)
	}
	return changed
}

// quickSeeds returns n, or 1 with the race detector, which makes a seed many times as slow.
func quickSeeds(n uint64) uint64 {
	if race.Enabled {
		return 1
	}
	return n
}

// TestCombinations goes on after a finding, and reports each kind once.
func TestCombinations(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // the heap is tiny, and most of it garbage
	count := *runs
	if count == 0 && *duration == 0 {
		count = suite.Pick(quickSeeds(25), allSeeds)
	}
	seeds := map[string][]uint64{} // by the signature of their failure
	seed, steps, accepted := *firstSeed, 0, coverage{}
	for end := time.Now().Add(*duration); seed < *firstSeed+count || time.Now().Before(end); seed++ {
		hangs := fmt.Sprintf("seed %d does not end", seed)
		watchdog := time.AfterFunc(2*time.Minute, func() {
			debug.SetTraceback("all")
			panic(hangs)
		})
		f := explore(seed, false, func(s step, reply resp.Value) {
			steps++
			accepted.note(s, reply)
		})
		watchdog.Stop()
		if f == nil {
			continue
		}
		signature := f.signature()
		seeds[signature] = append(seeds[signature], seed)
		if len(seeds[signature]) == 1 {
			report(t, seed, f)
		}
	}
	t.Logf("seeds %d to %d: %d steps", *firstSeed, seed-1, steps)
	if lacking := accepted.lacking(); len(lacking) > 0 && seed-*firstSeed >= allSeeds {
		t.Errorf("the server has never accepted %q: values_test.go lacks values for them", lacking)
	}
	for signature, list := range seeds {
		t.Logf("%s: %d seeds, first %v", signature, len(list), list[:min(len(list), 8)])
	}
}

func report(t *testing.T, seed uint64, f *failure) {
	t.Helper()
	f.shrink()
	transcript := f.transcript()
	t.Errorf("seed %d:\n%s", seed, transcript)
	if *saveTo != "" {
		if err := os.WriteFile(filepath.Join(*saveTo, fmt.Sprintf("seed-%d.txt", seed)), []byte(transcript), 0o600); err != nil {
			t.Error(err)
		}
	}
}

// TestTranscripts plays runs that once had a finding.
func TestTranscripts(t *testing.T) {
	files, err := filepath.Glob(*replay)
	if err != nil || len(files) == 0 {
		t.Fatalf("no file matches %s: %v", *replay, err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			content, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			s, steps, err := parseTranscript(string(content))
			if err != nil {
				t.Fatal(err)
			}
			inBubble(t, func(t *testing.T) {
				for _, unwatched := range []bool{false, true} {
					if found := play(s, steps, unwatched, nil); found != nil {
						t.Fatalf("\n%s", (&failure{found, s, steps, unwatched}).transcript())
					}
				}
			})
		})
	}
}
