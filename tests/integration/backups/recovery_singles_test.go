package backups

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// startFromBackup starts a server with the state of a single backup.
func (v *venue) startFromBackup(number int) *kit.Process {
	dir := suite.ShortDir(v.t)
	args := []string{"restore", fmt.Sprintf("%s/manifests/%08d.json", v.target, number), dir}
	if v.mode != nil {
		args = append(args, "--cluster")
		v.mode, _ = kit.NodeSettings(v.t)
	}
	kit.WantRun(v.t, 0, "restored", append(args, v.reading...)...)
	return v.start(kit.Binary, "--dir", dir)
}

func (v *venue) verifyAge(code int) (printed string) {
	v.t.Helper()
	args := []string{"backup", "verify", v.target, "--max-age", "10m"}
	return kit.WantRun(v.t, code, ".*", append(args, v.reading...)...)[0]
}

// wantNoChoice expects verify and restore to work without --history.
func (v *venue) wantNoChoice(entries int) {
	v.t.Helper()
	v.verifyAge(0)
	v.restore(0, fmt.Sprintf("with %d entries", entries), suite.ShortDir(v.t))
}

// followVerify runs the commands that a failed verify prints. The server has the right data.
func (v *venue) followVerify(right *kit.Process) {
	v.t.Helper()
	for _, advice := range regexp.MustCompile("`([^`]*)`").FindAllStringSubmatch(v.verifyAge(1), -1) {
		words := strings.Fields(strings.Replace(advice[1], "HOST:PORT", right.Addr, 1))
		switch {
		case words[0] != "streamd":
			right.Eventually("OK", words...)
			resumeBackup(right)
		case slices.Contains(words, "--addr"):
			kit.WantRun(v.t, 0, "complete", append(words[1:], v.writing...)...)
		case slices.Contains(words, "settle"):
			kit.WantRun(v.t, 0, "is current", append(words[1:], v.access...)...)
		default:
			v.t.Fatalf("%s does not end the choice", advice[0])
		}
	}
}

// recoverFromSingles backs up 100 entries, their deletion, and a restored server with 120.
func (v *venue) recoverFromSingles() (old, restored *kit.Process) {
	old = v.start(kit.Binary)
	addEntries(old, 100)
	v.backUp(old)
	old.Client().RunLines("DEL s")
	v.backUp(old)
	restored = v.startFromBackup(1)
	addEntries(restored, 20)
	v.backUp(restored)
	return old, restored
}

func TestRecoveryWithSingleBackups(t *testing.T) {
	inEachVenue(t, func(t *testing.T, v *venue) {
		old, p := v.recoverFromSingles()
		v.wantNoChoice(120)
		kit.WantRun(t, 0, "is current", append([]string{"backup", "settle", v.target}, v.access...)...)

		addEntries(old, 5) // it goes on, as after a drill
		v.backUp(old)
		v.wantChoices("diverging", 5, 120)
		v.followVerify(p)
		v.wantNoChoice(120)

		p.Client().RunLines("DEL s")
		v.backUp(p)
		p = v.startFromBackup(3)
		addEntries(p, 10)
		v.backUp(p)
		v.wantNoChoice(130)

		p.Restart(append([]string{"--backup-target", v.target, "--backup-interval", "100ms"}, v.writing...)...)
		awaitLeaders(p)
		addEntries(p, 10)
		v.wantRoutine(p, 140)
	})
}

func TestSingleBackupRestoredTwice(t *testing.T) {
	suite.Long(t, "starts three servers")
	t.Parallel()
	v := &venue{t: t, target: suite.ShortDir(t)}
	v.recoverFromSingles()
	p := v.startFromBackup(1)
	v.backUp(p)
	v.wantChoices("diverging", 100, 120, 0)
	v.followVerify(p)
	v.wantNoChoice(100)
}

func TestSingleBackupOfAStrangerIsNoRecovery(t *testing.T) {
	suite.Long(t, "starts four servers")
	t.Parallel()
	v := &venue{t: t, target: suite.ShortDir(t)}
	_, p := v.recoverFromSingles()
	stranger := kit.StartRestored(t, backedUp(v.start(kit.Binary)))
	addEntries(stranger, 7)
	v.backUp(stranger)
	v.wantChoices("unrelated", 120, 7, 0)
	v.followVerify(p)
	v.wantNoChoice(120)
}

func TestVerifyAfterAnEmptyTakeover(t *testing.T) {
	suite.Long(t, "waits for uploads")
	t.Parallel()
	v := &venue{t: t, target: suite.ShortDir(t)}
	p := v.startUploading(kit.Binary)
	addEntries(p, 120)
	p.StopCleanly()
	resumeBackup(v.start(kit.Binary, "--backup-target", v.target, "--backup-interval", "100ms"))
	v.wantChoices("unrelated", 120, 0)
	p.Start()
	v.followVerify(p)
	v.wantRoutine(p, 120)
}
