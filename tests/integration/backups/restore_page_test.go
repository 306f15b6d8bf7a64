package backups

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestPointInTimeRecoveryPage follows docs/restore.md on the packaged file with the checklist's
// settings. It recovers three times, because each recovery leaves a directory behind.
func TestPointInTimeRecoveryPage(t *testing.T) {
	suite.Long(t, "waits for uploads")
	t.Parallel()
	root := suite.ShortDir(t)
	port := kit.FreePorts(t)
	local := func(path string) string {
		return strings.ReplaceAll(kit.ReadText(t, "../../../"+path), " /", " "+root+"/")
	}
	checklist := regexp.MustCompile("(?s)```conf\n(.*?)```").FindStringSubmatch(local("docs/production.md"))[1]
	conf := local("streamd.conf.example") + checklist + fmt.Sprintln("port", port)
	kit.RunTool(t, conf, "sh", "-ec", `cd "$0"; cat >streamd.conf; mkdir -p backup/orders var/lib/streamd
		echo 'user worker on >hers ~s +@stream' >var/lib/streamd/restored.acl
		echo 'maxclients 77' >var/lib/streamd/restored.conf`, root)
	p := &kit.Process{T: t, Path: kit.Binary, Sock: root + "/s", Addr: kit.LocalAddr(port), Password: "operators-password"}
	p.Args = []string{
		root + "/streamd.conf", "--unixsocket", p.Sock, "--http-port", "0",
		"--stream-disk-reserve", "1mb", "--backup-interval", "100ms",
	}
	p.Launch()
	p.Eventually("PONG", "PING")
	awaitBackup(p)

	_, page, _ := strings.Cut(local("docs/restore.md"), "## Point-in-time recovery")
	page, _, _ = strings.Cut(page, "\n#")
	page = strings.ReplaceAll(page, "redis-cli", fmt.Sprint(kit.Tool(t, "redis-cli"), " -e -p ", port))
	shell := drillShims + fmt.Sprintf("export PATH=%s:$PATH STREAMD_URL=redis://%s\n", filepath.Dir(kit.PlainBinary), p.Addr)
	for round := 1; round <= 3; round++ {
		text := strings.ReplaceAll(page, "14:02", loseStream(p))
		for _, match := range regexp.MustCompile(`(?m)^    (.*)`).FindAllStringSubmatch(text, -1) {
			switch line := match[1]; {
			case line == "systemctl stop streamd":
				p.StopCleanly()
			case line == "systemctl start streamd":
				p.Start()
			case strings.HasPrefix(line, "export "):
				shell += line + "\n"
			case strings.HasPrefix(line, "streamd -"):
				t.Fatalf("this server lacks the settings of the service: %s", line)
			default:
				kit.RunTool(t, "", "bash", "-ec", shell+line)
			}
		}
		(&venue{t: t, target: root + "/backup/orders"}).wantRoutine(p, 100*round)
		p.StopCleanly() // a reboot
		p.Start()
		kit.ClientAt(t, p.Addr).WantText("NOAUTH", "XLEN s")
		p.Eventually("always", "CONFIG", "GET", "appendfsync")
		p.Eventually("auto", "CONFIG", "GET", "stream-memory")
		p.Eventually("77", "CONFIG", "GET", "maxclients")
		c := p.Client()
		c.Want("+OK", "AUTH", "worker", "hers")
		c.Want(fmt.Sprint(":", 100*round), "XLEN", "s")
		old, _ := filepath.Glob(root + "/var/lib/streamd.old*")
		kit.Equal(t, "old directories", len(old), round)
	}
}

func TestPrintedRestoreOfAFileMakesANode(t *testing.T) {
	suite.Long(t, "starts three clusters")
	t.Parallel()
	p, _ := kit.StartMember(t, "--bootstrap", "--shards", "2")
	awaitLeaders(p)
	addEntries(p, 120)
	follow := func(args ...string) {
		file := filepath.Join(suite.ShortDir(t), "last backup")
		advice := kit.WantRun(t, 0, "`streamd (restore [^`]*)`", append(args, file)...)[1]
		if !strings.Contains(advice, "--cluster") {
			t.Fatalf("%s makes a single server", advice)
		}
		dir := suite.ShortDir(t)
		kit.RunTool(t, "", "sh", "-c", kit.Binary+" "+strings.Replace(advice, " DIR", " "+dir, 1))
		node, _ := kit.StartMember(t, "--dir", dir)
		node.Eventually(":120", "XLEN", "s")
	}
	follow("cluster", "backup", "--addr", p.Addr)
	p.StopCleanly()
	accept := kit.WantRun(t, 0, `--accept (\S+)`, "cluster", "salvage", p.GivenDir())[1]
	follow("cluster", "salvage", p.GivenDir(), "--accept", accept, "--to")
}
