package backups

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/s3test"
	"github.com/streamd/streamd/tests/suite"
)

// These tests make a slip, run the commands that streamd then prints, and look at the data.

// venue is a kind of server with a kind of target.
type venue struct {
	t       *testing.T
	target  string
	mode    []string // settings of a node
	access  []string // flags of all commands
	writing []string
	reading []string
}

// inEachVenue runs a test for a server with a plain directory, and a node with an encrypted one.
// In the suites the node has a bucket, whose server takes long to start.
func inEachVenue(t *testing.T, test func(*testing.T, *venue)) {
	suite.Long(t, "waits for uploads")
	t.Parallel()
	t.Run("server", func(t *testing.T) { test(t, &venue{t: t, target: suite.ShortDir(t)}) })
	t.Run("cluster", func(t *testing.T) {
		recipient, identity := newBackupKey(t)
		v := &venue{t: t, target: suite.ShortDir(t)}
		if suite.Suites() {
			s3 := s3test.Start(t)
			v.target = s3.Target("orders")
			v.access = s3.Flags()
		}
		v.mode, _ = kit.NodeSettings(t, "--cluster-bootstrap", "yes", "--shards", "2")
		v.writing = append([]string{"--backup-recipient", recipient}, v.access...)
		v.reading = append([]string{"--identity", identity}, v.access...)
		test(t, v)
	})
}

func (v *venue) start(program string, more ...string) *kit.Process {
	p := kit.StartTCP(v.t, program, append(more, v.mode...)...)
	awaitLeaders(p)
	return p
}

// awaitLeaders waits until both halves of the slots take writes.
func awaitLeaders(p *kit.Process) {
	p.Eventually(":", "DEL", "{s}none")
	p.Eventually(":", "DEL", "{a}none")
}

func (v *venue) startUploading(program string) *kit.Process {
	p := v.start(program, append([]string{"--backup-target", v.target, "--backup-interval", "100ms"}, v.writing...)...)
	awaitBackup(p)
	return p
}

func (v *venue) backUp(p *kit.Process) {
	kit.WantRun(v.t, 0, "complete", append([]string{"backup", v.target, "--addr", p.Addr}, v.writing...)...)
}

func (v *venue) restore(code int, pattern string, more ...string) []string {
	v.t.Helper()
	return kit.WantRun(v.t, code, pattern, append(append([]string{"restore", v.target}, more...), v.reading...)...)
}

// wantChoices expects a restore to fail, and each command that it prints to give some entries.
func (v *venue) wantChoices(reason string, entries ...int) {
	v.t.Helper()
	dir := suite.ShortDir(v.t)
	commands := printedCommands(v.restore(1, reason+".*", dir)[0])
	kit.Equal(v.t, "choices", len(commands), len(entries))
	for at, words := range commands {
		words[2] = suite.ShortDir(v.t)
		kit.WantRun(v.t, 0, fmt.Sprintf("with %d entries", entries[at]), words...)
	}
}

func printedCommands(text string) (all [][]string) {
	for _, m := range regexp.MustCompile(`(?m)^  streamd (.*)`).FindAllStringSubmatch(text, -1) {
		all = append(all, strings.Fields(strings.ReplaceAll(m[1], "'", "")))
	}
	return all
}

func addEntries(p *kit.Process, count int) {
	p.Client().Want(":0", "EVAL", "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], '*', 'f', 'v') end return 0",
		"1", "s", fmt.Sprint(count))
}

// startOnOldImage copies the directory at 10 entries, saves 700, and starts on the copy.
func startOnOldImage(p *kit.Process, save func(*kit.Process)) {
	dir := p.GivenDir()
	addEntries(p, 10)
	p.StopCleanly()
	kit.RunTool(p.T, "", "cp", "-a", dir, dir+".image")
	p.Start()
	awaitLeaders(p)
	p.Eventually(":10", "XLEN", "s")
	for range 10 {
		addEntries(p, 69)
	}
	save(p)
	p.StopCleanly()
	kit.RunTool(p.T, "", "mv", dir, dir+".lost")
	kit.RunTool(p.T, "", "mv", dir+".image", dir)
	p.Start()
	awaitLeaders(p)
	p.Eventually(":10", "XLEN", "s")
}

// resumeBackup sends XBACKUP TAKEOVER if the server asks for it.
func resumeBackup(p *kit.Process) {
	c := p.Client()
	now := nextMS()
	kit.Until(p.T, "the backup works", func() bool {
		if strings.Contains(kit.InfoField(c, "backup", "backup_last_error"), "XBACKUP TAKEOVER") {
			c.Do("XBACKUP", "TAKEOVER")
		}
		return kit.InfoField(c, "backup", "backup_state") == "ok" && int64(c.Number("backup", "backup_newest_ms")) > now
	})
}

// followFinding runs both commands of the finding on an abandoned history, which must then end.
func (v *venue) followFinding(p *kit.Process, choices ...int) {
	var advice [][]string
	ask := func() int {
		_, out := kit.RunStreamd(v.t, "status", "--json", "--addr", p.Addr)
		advice = regexp.MustCompile("`streamd ([^`]*(?:--history|settle)[^`]*)`").FindAllStringSubmatch(out, 2)
		return len(advice)
	}
	kit.Until(v.t, "there is a finding", func() bool { return ask() == 2 })
	v.wantChoices("diverging", choices...)
	_, abandoned, _ := strings.Cut(advice[0][1], "--history ")
	fill := strings.NewReplacer("TARGET", v.target, "DIR", suite.ShortDir(v.t))
	kit.WantRun(v.t, 0, "with 700 entries", append(strings.Fields(fill.Replace(advice[0][1])), v.reading...)...)
	kit.WantRun(v.t, 0, "is current", append(strings.Fields(fill.Replace(advice[1][1])), v.access...)...)
	kit.Until(v.t, "the finding ends", func() bool { return ask() == 0 })
	v.restore(0, "with 700 entries", suite.ShortDir(v.t), "--history", abandoned)
	v.restore(0, "with 10 entries", suite.ShortDir(v.t))
}

func TestOldDiskImage(t *testing.T) {
	inEachVenue(t, func(_ *testing.T, v *venue) {
		p := v.startUploading(kit.Binary)
		startOnOldImage(p, awaitBackup)
		resumeBackup(p)
		v.followFinding(p, 10, 700)
	})
}

func TestOldDiskImageInEarlierReleases(t *testing.T) {
	suite.VeryLong(t, "builds earlier releases")
	t.Parallel()
	for _, release := range []string{"0.4.0", "0.5.0"} {
		t.Run(release, func(t *testing.T) {
			v := &venue{t: t, target: suite.ShortDir(t)}
			p := v.startUploading(kit.Must[string](t)(kit.ReleasePrograms[release]()))
			startOnOldImage(p, awaitBackup)
			resumeBackup(p)
			p.StopCleanly()
			v.wantChoices("diverging", 10, 700)
			p.StartWith(kit.Binary)
			v.followFinding(p, 10, 700)
		})
	}
}

func TestSingleBackupOfOldDiskImage(t *testing.T) {
	inEachVenue(t, func(_ *testing.T, v *venue) {
		p := v.start(kit.Binary)
		v.backUp(p)
		startOnOldImage(p, v.backUp)
		v.backUp(p)
		v.wantChoices("diverging", 700, 10)
	})
}

func TestTakeoverInADrill(t *testing.T) {
	inEachVenue(t, func(t *testing.T, v *venue) {
		p := v.startUploading(kit.Binary)
		addEntries(p, 10)
		awaitBackup(p)
		dir := suite.ShortDir(t)
		v.restore(0, "with 10 entries", dir)
		addEntries(p, 690)
		awaitBackup(p)
		v.mode = []string{"--dir", dir}
		drill := v.start(kit.Binary, append([]string{"--backup-target", v.target, "--backup-interval", "100ms"}, v.writing...)...)
		resumeBackup(drill)
		v.followFinding(drill, 700, 10)
	})
}

// A directory that moves with all its data abandons nothing.
func TestMovedServerContinuesItsHistory(t *testing.T) {
	inEachVenue(t, func(t *testing.T, v *venue) {
		p := v.startUploading(kit.Binary)
		addEntries(p, 10)
		p.StopCleanly()
		kit.RunTool(t, "", "cp", "-a", p.GivenDir(), p.GivenDir()+"2")
		p.Restart("--dir", p.GivenDir()+"2")
		p.Eventually(":10", "XLEN", "s")
		addEntries(p, 10)
		resumeBackup(p)
		v.restore(0, "with 20 entries", suite.ShortDir(t))
	})
}

func TestLostManifestOfTheRealServer(t *testing.T) {
	inEachVenue(t, func(t *testing.T, v *venue) {
		v.target = suite.ShortDir(t)
		p := v.start(kit.Binary)
		addEntries(p, 7000)
		v.backUp(p)
		p.Kill()
		manifest := filepath.Join(v.target, "manifests/00000001.json")
		kit.Equal(t, "truncate", os.Truncate(manifest, 9), nil)
		v.wantChoices("no complete backup", 7000)
		v.backUp(v.start(kit.Binary))
		v.wantChoices("may have unrelated histories", 7000, 0)
		kit.Equal(t, "remove", os.Remove(manifest), nil)
		v.wantChoices("may have unrelated histories", 7000, 0)
	})
}

func TestForcedRepairSendsBundlesAgain(t *testing.T) {
	inEachVenue(t, func(t *testing.T, v *venue) {
		v.target = suite.ShortDir(t)
		p := v.start(kit.Binary)
		addLastingBundles(p)
		p.Restart(append([]string{"--backup-target", v.target, "--backup-interval", "100ms"}, v.writing...)...)
		awaitBackup(p)
		for file := range strings.FieldsSeq(kit.RunTool(t, "", "find", v.target, "-name", "*.bundle")) {
			data := []byte(kit.ReadText(t, file))
			data[len(data)-20] ^= 1
			kit.Equal(t, "write", os.WriteFile(file, data, 0o600), nil)
		}
		v.restore(1, "bundle", suite.ShortDir(t))
		p.Eventually("XBACKUP REPAIR FORCE", "XBACKUP", "REPAIR")
		p.Eventually("are sent", "XBACKUP", "REPAIR", "FORCE")
		awaitBackup(p)
		v.restore(0, "with 20 entries", suite.ShortDir(t))
	})
}

func TestDeletionInAGap(t *testing.T) {
	inEachVenue(t, func(t *testing.T, v *venue) {
		p := v.startUploading(kit.Binary)
		addEntries(p, 4)
		p.Client().RunLines("DEL s")
		addEntries(p, 600)
		awaitBackup(p)
		p.Restart("--backup-target", "")
		awaitLeaders(p)
		p.Eventually(":1", "DEL", "s")
		backedUp(p) // its snapshot replaces the log
		p.Restart()
		awaitLeaders(p)
		p.Eventually("are sent", "XBACKUP", "REPAIR", "FORCE")
		awaitBackup(p)
		commands := printedCommands(v.restore(1, "in the gap.*", "--match", "s", "--deleted", "--replace", "--to", p.Addr)[0])
		kit.WantRun(t, 0, "restored 1 key", commands[0]...)
		p.Client().Want(":600", "XLEN", "s")
	})
}

func TestPlainBackupsAreNotSilent(t *testing.T) {
	suite.Long(t, "waits for uploads")
	t.Parallel()
	recipient, identity := newBackupKey(t)
	target, uploading := kit.Continuous(t)
	p := kit.StartTCP(t, kit.Binary, append(uploading, "--backup-recipient", recipient, "--backup-keep", "90d")...)
	awaitBackup(p)
	kit.WantRun(t, 0, "backup +ok, encrypted", "status", "--addr", p.Addr)

	plain := suite.ShortDir(t)
	kit.WantRun(t, 0, "warning: the server has a backup-recipient", "backup", plain, "--addr", p.Addr)
	kit.WantRun(t, 0, "are not encrypted", "backup", "list", plain)
	out := kit.RunTool(t, "", "env", "STREAMD_BACKUP_RECIPIENT=", kit.Binary, "backup", plain, "--addr", p.Addr)
	if !strings.Contains(out, "warning: STREAMD_BACKUP_RECIPIENT is empty") {
		t.Error(out)
	}

	first := suite.ShortDir(t)
	second := suite.ShortDir(t)
	kit.WantRun(t, 0, "settings", "restore", target, first, "--with-settings", "--identity", identity)
	kit.WantRun(t, 0, "settings", "restore", first, second)
	target, uploading = kit.Continuous(t)
	p = kit.StartTCP(t, kit.Binary, append(uploading, "--dir", second)...)
	awaitBackup(p)
	p.Eventually("90d", "CONFIG", "GET", "backup-keep")
	kit.WantRun(t, 0, "are encrypted", "backup", "list", target)
}

func TestOldDiskImagesOfThreeNodes(t *testing.T) {
	suite.VeryLong(t, "TestSlips has three nodes in fake time")
	target, uploading := kit.Continuous(t)
	c := kit.StartTrio(t, kit.Binary, uploading...)
	whileStopped := func(script string) {
		awaitBackup(c.Leader())
		for _, p := range c.Nodes {
			p.Kill()
			kit.RunTool(t, "", "sh", "-ec", script, p.GivenDir())
		}
		c.KillAll()
		c.Whole()
	}
	addEntries(c.Leader(), 10)
	whileStopped(`cp -a "$0" "$0.image"`)
	c.LeadElsewhere(c.Leader())
	addEntries(c.Leader(), 690)
	whileStopped(`mv "$0" "$0.lost"; mv "$0.image" "$0"`)
	resumeBackup(c.Leader())
	c.LeadElsewhere(c.Leader())
	v := &venue{t: t, target: target}
	v.followFinding(c.Follower(), 10, 700)
}

// Without a password for the user default, restored.acl has only the other users.
func TestNamedUsersOfRestoredDirectoryReachTheCluster(t *testing.T) {
	suite.Long(t, "starts a cluster")
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	p.Client().RunLines("ACL SETUSER worker on >hers ~s +@stream")
	target := suite.ShortDir(t)
	single := suite.ShortDir(t)
	kit.WantRun(t, 0, "complete", "backup", target, "--addr", p.Addr, "--backup-users", "yes")
	kit.WantRun(t, 0, "users: 1", "restore", target, single, "--with-users")
	first := kit.StartRestored(t, single, "--cluster")
	second, _ := kit.StartMember(t, "--cluster-join", "127.0.0.1:"+first.Args[len(first.Args)-1])
	second.Eventually("worker", "ACL", "USERS")
}
