package simulation

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// hourSeeds is how many seeds TestHours simulates, for ten minutes each.
const hourSeeds = 4

// faultsOfSeed is the least average number of faults in the ten minutes of a seed.
const faultsOfSeed = 115

// TestHours simulates long stretches of a cluster's life, in two processes.
func TestHours(t *testing.T) {
	suite.VeryLong(t, "simulated hours take minutes")
	minFaults := faultsOfSeed * hourSeeds
	var wait sync.WaitGroup
	var mu sync.Mutex
	passed, faults := 0, 0
	line := regexp.MustCompile(`seed \d+: (\d+) ops, .* (\d+) faults, `)
	for half := range 2 {
		wait.Go(func() {
			out := simulateInProcess(t, 1+half*hourSeeds/2, hourSeeds/2)
			mu.Lock()
			defer mu.Unlock()
			for _, m := range line.FindAllStringSubmatch(out, -1) {
				passed++
				n, _ := strconv.Atoi(m[2])
				faults += n
			}
		})
	}
	wait.Wait()
	if passed != hourSeeds || faults < minFaults {
		t.Errorf("%d seeds and %d faults, want %d and %d", passed, faults, hourSeeds, minFaults)
	}
	t.Logf("%d seeds, %d faults", passed, faults)
}

// simulateInProcess runs long seeds of TestSimulation in a new process, and returns its output.
func simulateInProcess(t *testing.T, from, runs int) string {
	t.Helper()
	out, err := exec.Command(os.Args[0], "-test.run=^TestSimulation$", "-test.v", "-simulate=10m", "-pause=200ms",
		fmt.Sprint("-from=", from), fmt.Sprint("-runs=", runs), "-save="+*saveFlag).CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, tail(string(out)))
	}
	return string(out)
}

// tail leaves out the lines that tell of passed seeds.
func tail(out string) string {
	var kept []string
	for line := range strings.Lines(out) {
		if !strings.Contains(line, "=== ") && !strings.Contains(line, "--- PASS") {
			kept = append(kept, line)
		}
	}
	return strings.Join(kept[:min(len(kept), 100)], "")
}
