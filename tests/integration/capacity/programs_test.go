package capacity

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

var (
	programSeeds  = flag.Uint64("programs", 40, "seeds in TestMemoryRuleWithPrograms")
	releaseBinary = flag.String("release", "", "absolute path of the last release's program, which is built otherwise")
)

// comparedPeakPercent is the share of the container below which the last release must have stayed
// for its answer to bind today's server.
const comparedPeakPercent = 90

// clientProgram is what clients do to one server in a container. Its first steps fill the server.
type clientProgram struct {
	containerMiB int
	onDisk       bool // stream-memory auto
	steps        []programStep
}

// programStep is a part of a program.
type programStep interface {
	fmt.Stringer
	// play returns an error if the server breaks the rule. A refusal is no error: the run notes it.
	play(r *programRun) error
}

// TestMemoryRuleWithPrograms checks that no program gets the server killed, that the server starts
// again in the same container with the same data, and that it refuses nothing that the last release
// answered with memory to spare.
func TestMemoryRuleWithPrograms(t *testing.T) {
	suite.VeryLong(t, "each program fills real memory")
	t.Run("rows", func(t *testing.T) {
		for _, row := range programRows() {
			t.Run(row.name, row.try)
		}
	})
	t.Run("piles", func(t *testing.T) {
		for _, kind := range pileKinds {
			t.Run(kind.name, kind.program().try)
		}
	})
	t.Run("inputs", func(t *testing.T) {
		for _, row := range inputRows() {
			t.Run(row.name, row.try)
		}
	})
	t.Run("timers", func(t *testing.T) {
		for _, kind := range timerKinds {
			t.Run(kind.name, kind.program().try)
		}
	})
	t.Run("seeds", func(t *testing.T) {
		first := suite.Seed(t)
		for seed := first; seed < first+*programSeeds; seed++ {
			t.Run(fmt.Sprint(seed), drawProgram(seed).try)
		}
	})
}

func (p clientProgram) try(t *testing.T) {
	t.Logf("%d MiB, streams on disk: %v", p.containerMiB, p.onDisk)
	for i, step := range p.steps {
		t.Logf("step %d: %v", i, step)
	}
	today := p.playToday(t)
	release := lastReleaseProgram(t)
	if t.Failed() || isSameFile(t, release, kit.PlainBinary) {
		return
	}
	step, found := p.newRefusal(today, p.playRelease(t, release))
	if !found {
		return
	}
	// Close to a threshold, the moment of a collection decides. So a difference has to repeat.
	today = p.playToday(t)
	if again, found := p.newRefusal(today, p.playRelease(t, release)); found && again == step {
		t.Errorf("the last release answers step %d, but today it gets: %s", step, today[step].refusal)
	}
}

// playToday plays the program on the server under test, and restarts it.
func (p clientProgram) playToday(t *testing.T) []stepOutcome {
	r := startProgramRun(t, p, kit.PlainBinary, "today")
	defer r.end()
	r.judged = true
	err := r.play(p.steps)
	if err == nil {
		err = r.checkLoadedScripts()
	}
	if err == nil {
		err = r.restartWithSameData()
	}
	if err != nil {
		t.Error(r.explain(err))
		r.end()
		r.server.Restart() // a second kill at the start is worse, so it is reported too
	}
	return r.outcomes
}

// playRelease plays the program on the last release, which may fail in any way.
func (p clientProgram) playRelease(t *testing.T, release string) []stepOutcome {
	r := startProgramRun(t, p, release, "release")
	defer r.end()
	if err := r.play(p.steps); err != nil {
		t.Logf("release: %v", r.explain(err))
	}
	return r.outcomes
}

// newRefusal returns the first step that only today's server refused, if the release had memory to
// spare for it. The comparison ends at the first difference, after which the data differs.
func (p clientProgram) newRefusal(today, release []stepOutcome) (step int, found bool) {
	for i := range min(len(today), len(release)) {
		refused := today[i].refusal != ""
		if refused != (release[i].refusal != "") {
			return i, refused && release[i].peakMiB*100 < p.containerMiB*comparedPeakPercent
		}
	}
	return 0, false
}

func lastReleaseProgram(t *testing.T) string {
	if *releaseBinary != "" {
		return *releaseBinary
	}
	release := suite.LastRelease()
	if err := release.Missing(); err != nil {
		kit.Missing(t, err.Error())
	}
	return kit.Must[string](t)(kit.ReleasePrograms[release.Version]())
}

func isSameFile(t *testing.T, a, b string) bool {
	must := kit.Must[os.FileInfo](t)
	return os.SameFile(must(os.Stat(a)), must(os.Stat(b)))
}
