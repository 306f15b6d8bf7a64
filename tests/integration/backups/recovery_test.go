package backups

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// These tests go on after the point-in-time recovery of the manual.

// loseStream returns a moment with 100 entries. It then adds 100 more, and deletes them all.
func loseStream(p *kit.Process) (moment string) {
	addEntries(p, 100)
	moment = fmt.Sprint(nextMS())
	addEntries(p, 100)
	p.Client().RunLines("DEL s")
	awaitBackup(p)
	return moment
}

// startRestored starts a server with the state at a moment. It does not own the target yet.
func (v *venue) startRestored(program, moment string) *kit.Process {
	dir := suite.ShortDir(v.t)
	args := []string{"restore", v.target, dir, "--until", moment}
	if v.mode != nil {
		args = append(args, "--cluster")
		v.mode, _ = kit.NodeSettings(v.t)
	}
	kit.RunTool(v.t, "", program, append(args, v.reading...)...)
	settings := []string{"--dir", dir, "--backup-target", v.target, "--backup-interval", "100ms"}
	return v.start(program, append(settings, v.writing...)...)
}

// wantRoutine runs the daily commands of the checklist.
func (v *venue) wantRoutine(p *kit.Process, entries int) {
	v.t.Helper()
	awaitBackup(p)
	v.restore(0, fmt.Sprintf("with %d entries", entries), suite.ShortDir(v.t))
	verify := []string{"backup", "verify", v.target, "--max-age", "10m"}
	kit.WantRun(v.t, 0, "no damage.*is current", append(verify, v.reading...)...)
	kit.Until(v.t, "the backup has no finding", func() bool {
		_, out := kit.RunStreamd(v.t, "status", "--check", "--addr", p.Addr)
		return !strings.Contains(out, "backup-target")
	})
}

// undelete deletes the stream, and returns the flags that bring it back.
func undelete(p *kit.Process) []string {
	p.Client().RunLines("DEL s")
	return []string{"--match", "s", "--deleted", "--merge", "--to", p.Addr}
}

func TestLifeAfterARecovery(t *testing.T) {
	inEachVenue(t, func(t *testing.T, v *venue) {
		old := v.startUploading(kit.Binary)
		moment := loseStream(old)
		p := v.startRestored(kit.Binary, moment)
		old.StopCleanly()
		resumeBackup(p)
		addEntries(p, 200)
		v.wantRoutine(p, 300)
		v.restore(0, "restored 1 key", undelete(p)...)
		p.Client().Want(":300", "XLEN", "s")

		again := v.startRestored(kit.Binary, moment)
		p.Kill()
		resumeBackup(again)
		v.wantRoutine(again, 100)
		v.restore(0, "with 100 entries", suite.ShortDir(t), "--until", moment)
	})
}

func TestOwnerReversesADrill(t *testing.T) {
	inEachVenue(t, func(_ *testing.T, v *venue) {
		p := v.startUploading(kit.Binary)
		addEntries(p, 10)
		drill := v.startRestored(kit.Binary, "now")
		addEntries(drill, 5)
		resumeBackup(drill)
		v.wantChoices(`diverging[^\n]*\n[^\n]*current`, 10, 15)
		addEntries(p, 10)
		backedUp(p) // its snapshot replaces the log
		resumeBackup(p)
		v.wantRoutine(p, 20)
	})
}

func TestSettleRefusesAStoppedDrill(t *testing.T) {
	suite.Long(t, "waits for uploads")
	t.Parallel()
	v := &venue{t: t, target: suite.ShortDir(t)}
	addEntries(v.startUploading(kit.Binary), 10)
	drill := v.startRestored(kit.Binary, "now")
	resumeBackup(drill)
	drill.StopCleanly()
	kit.WantRun(t, 1, "TAKEOVER` to the original", "backup", "settle", v.target)
}

func TestTakeoverOutlastsItsClient(t *testing.T) {
	suite.Long(t, "waits for the former owner")
	t.Parallel()
	v := &venue{t: t, target: suite.ShortDir(t)}
	p := v.startUploading(kit.Binary)
	addEntries(p, 10)
	restored := v.startRestored(kit.Binary, "now")
	p.Kill()
	c := restored.Client()
	c.Send("XBACKUP", "TAKEOVER")
	restored.InLog("the takeover waits")
	_ = c.Conn.Close()
	restored.InLog("now owns the history")
}

func TestRightDiskReversesAnOldImage(t *testing.T) {
	suite.Long(t, "waits for uploads")
	t.Parallel()
	v := &venue{t: t, target: suite.ShortDir(t)}
	p := v.startUploading(kit.Binary)
	startOnOldImage(p, awaitBackup)
	resumeBackup(p)
	addEntries(p, 5)
	p.StopCleanly()
	kit.RunTool(t, "", "sh", "-ec", `mv "$0" "$0.image"; mv "$0.lost" "$0"`, p.GivenDir())
	p.Start()
	awaitLeaders(p)
	resumeBackup(p)
	v.wantRoutine(p, 700)
}

func TestFollowerReversesADrill(t *testing.T) {
	suite.VeryLong(t, "TestSlips has three nodes in fake time")
	target, uploading := kit.Continuous(t)
	c := kit.StartTrio(t, kit.Binary, uploading...)
	v := &venue{t: t, target: target}
	awaitBackup(c.Leader())
	resumeBackup(v.startRestored(kit.Binary, loseStream(c.Leader())))
	c.LeadElsewhere(c.Leader())
	addEntries(c.Leader(), 10)
	resumeBackup(c.Follower())
	c.LeadElsewhere(c.Leader())
	v.wantRoutine(c.Leader(), 10)
}

func TestRecoveryByEarlierReleases(t *testing.T) {
	suite.VeryLong(t, "builds earlier releases")
	t.Parallel()
	for _, release := range []string{"0.5.0", "0.6.0"} {
		t.Run(release, func(t *testing.T) {
			program := kit.Must[string](t)(kit.ReleasePrograms[release]())
			v := &venue{t: t, target: suite.ShortDir(t)}
			old := v.startUploading(program)
			moment := loseStream(old)
			p := v.startRestored(program, moment)
			old.StopCleanly()
			resumeBackup(p)
			addEntries(p, 200)
			p.StopCleanly()
			p.StartWith(kit.Binary)
			first := printedCommands(v.restore(1, "diverging.*", undelete(p)...)[0])[0]
			kit.WantRun(t, 0, "with 300 entries", first...)
			kit.WantRun(t, 0, "is current", "backup", "settle", v.target)
			v.wantRoutine(p, 300)
			v.restore(0, "with 100 entries", suite.ShortDir(t), "--until", moment)

			p.StopCleanly()
			kit.RunTool(t, "", program, "backup", "verify", v.target)
		})
	}
}
