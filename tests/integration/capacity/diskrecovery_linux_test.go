package capacity

import (
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// fill adds jobs until the disk has refused them for a while. It reports whether a finding came
// first.
func (q *keptQueue) fill() (warned bool) {
	for q.refused < 100*keptPerMiB {
		q.addJobs()
		warned = warned || q.refused == 0 && hasFinding(q.client, "check:disk")
		kit.Pause(q.T.Context(), 40*time.Millisecond)
	}
	return warned
}

func TestDiskFindingClearsAfterABacklog(t *testing.T) {
	suite.VeryLong(t, "it fills file systems")
	for _, setup := range diskSetups {
		if !setup.bundles {
			continue // a follower whose snapshot no longer fits may stay behind, with its finding
		}
		t.Run(setup.name, func(t *testing.T) {
			q := startKeptQueue(t, kit.PlainBinary, setup, 400)
			warned := q.fill()
			kit.Equal(t, "a finding before the first refusal", warned, true)
			q.finishJobs()
			const calmMiB, maxMiB = 200, 1200 // calmMiB spans several snapshots
			lastFinding := 0
			for mib := 0; mib < lastFinding+calmMiB; mib++ {
				q.passJobs(1, 70*time.Millisecond)
				if hasFinding(q.client, "check:disk") {
					lastFinding = mib
				}
				if lastFinding > maxMiB {
					t.Fatalf("after %d MiB: %s", mib, q.do("INFO", "checks").Text)
				}
			}
			added, gone := q.count()
			keptMiB := (added - gone) / keptPerMiB
			t.Logf("the last finding came after %d MiB, and %d MiB are kept", lastFinding, keptMiB)
			kit.Equal(t, "history takes a quarter of the disk", keptMiB >= 100, true)
		})
	}
}

func TestAdviceForASharedDisk(t *testing.T) {
	suite.VeryLong(t, "it fills a file system")
	q := startKeptQueue(t, kit.PlainBinary, diskSetup{nodes: 1}, 400)
	p := q.Nodes[0]
	kit.Equal(t, "error", os.WriteFile(neighbourFile(p), make([]byte, 120<<20), 0o600), nil)
	began := time.Now()
	q.fill()
	p.Restart()
	q.connect()
	q.finishJobs()
	q.passJobs(3, time.Second)
	_, gone := q.count()
	kit.Equal(t, "entries that went by themselves", gone, 0)
	kit.Equal(t, "advice to write a snapshot", hasFinding(q.client, "BGREWRITEAOF"), false)

	number := func(section, pattern string) int {
		text := q.do("INFO", section).Text
		match := regexp.MustCompile(pattern).FindSubmatch(text)
		if match == nil {
			t.Fatalf("no %s in %s", pattern, text)
		}
		return kit.Must[int](t)(strconv.Atoi(string(match[1])))
	}
	goalBytes := number("checks", `to (\d+) MiB`) << 20
	for keepMS := time.Since(began).Milliseconds(); number("memory", `used_memory:(\d+)`) > goalBytes; keepMS -= 20 {
		q.do("XCFGSET", "jobs", "KEEP", strconv.FormatInt(max(keepMS, 1), 10)+"ms")
		kit.Pause(t.Context(), 10*time.Millisecond)
	}
	q.do("XCFGSET", "jobs", "KEEP", "30d")
	kit.Until(t, "the findings clear", func() bool { return hasFinding(q.client, "findings:0") })
	q.refused = 0
	q.passJobs(200, 40*time.Millisecond)
	kit.Equal(t, "refused additions", q.refused, 0)
}
