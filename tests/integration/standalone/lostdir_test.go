package standalone

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// startFilled starts a server whose small keys are too many for the buffer of an RDB transfer.
func startFilled(t *testing.T) *kit.Process {
	p := kit.StartStreamd(t, kit.Binary, "--appendfsync", "always")
	var sets [][]string
	for i := range 700 {
		sets = append(sets, kit.Words("SET", strconv.Itoa(i), strings.Repeat("v", 2000)))
	}
	p.Client().Pipeline(sets...)
	p.Client().RunLines("XADD jobs 1 a b", "XGROUP CREATE jobs g 0 RETRY yes")
	// The first segment is full, so any write may begin the second. That has room for the rest of
	// the test, and only a snapshot begins the third.
	c := p.Client()
	kit.Until(t, "the third segment is prepared", func() bool {
		c.Want("+OK", "SET", "k", "v")
		_, err := os.Stat(filepath.Join(p.GivenDir(), "spare-2.tmp"))
		return err == nil
	})
	return p
}

// failLog asks for snapshots until one has to begin a segment.
func failLog(t *testing.T, p *kit.Process) {
	c := p.Client()
	kit.Until(t, "writes are refused", func() bool {
		c.Do("SAVE")
		return strings.Contains(c.Do("SET", "k", "v").String(), "MISCONF")
	})
	p.InLog(`msg="the log failed"`)
	c.WantText("before any restart", "SET k v")
	c.Want(":1", "XLEN", "jobs")
}

// TestLostDirectory follows the advice of the finding.
func TestLostDirectory(t *testing.T) {
	suite.Long(t, "the server looks at its directory once a second")
	cli := kit.Tool(t, "redis-cli")
	t.Parallel()
	for name, script := range map[string]string{
		"emptied":  `rm -r "$0"/*`,
		"removed":  `rm -r "$0"`,
		"replaced": `mv "$0" "$0.old" && cp -R "$0.old" "$0" && rm "$0"/spare-*`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startFilled(t)
			dir, saved := p.GivenDir(), t.TempDir()
			worker := p.StartWorker("mail")
			worker.Works("before")
			kit.RunTool(t, "", "sh", "-c", script, dir)
			p.Eventually("do not restart", "INFO", "checks")
			p.ToolSays(6, "redis-cli --rdb", "status", "--check")
			failLog(t, p)
			p.ToolSays(4, "redis-cli --rdb", "status")
			if checks := string(p.Client().Do("INFO", "checks").Text); strings.Contains(checks, "BGSAVE") {
				t.Error(checks)
			}

			keys := p.Client().Do("DBSIZE").String()
			kit.RunTool(t, "", cli, "-s", p.Sock, "--rdb", filepath.Join(saved, "dump.rdb"))
			p.Restart("--dir", saved)
			p.Eventually(keys, "DBSIZE")
			p.Eventually("1-0", "XREADGROUP", "GROUP", "g", "c", "STREAMS", "jobs", ">")
			worker.Works("afterwards")
		})
	}
}

// A fresh copy has the file for the next segment, so the log does not fail.
func TestSnapshotsCompleteACopyOfTheDirectory(t *testing.T) {
	suite.Long(t, "the server looks at its directory once a second")
	t.Parallel()
	p := startFilled(t)
	kit.RunTool(t, "", "sh", "-c", `mv "$0" "$0.old" && cp -R "$0.old" "$0"`, p.GivenDir())
	p.Eventually("do not restart", "INFO", "checks")
	c := p.Client()
	added := 1
	kit.Until(t, "the finding ends", func() bool {
		c.Do("SAVE")
		added++
		kit.Equal(t, "the error", c.Do("XADD", "jobs", "*", "a", "b").Err(), nil)
		return !strings.Contains(string(c.Do("INFO", "checks").Text), "do not restart")
	})
	p.Restart()
	p.Client().Want(fmt.Sprint(":", added), "XLEN", "jobs")
}

func TestDirectoryComesBack(t *testing.T) {
	suite.Long(t, "the server looks at its directory once a second")
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	p.Client().RunLines("XADD jobs 1 a b")
	dir := p.GivenDir()
	if err := errors.Join(os.Rename(dir, dir+".old"), os.Mkdir(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	p.InLog("do not restart")
	p.Client().Want("+OK", "SET", "meanwhile", "1")
	if err := errors.Join(os.RemoveAll(dir), os.Rename(dir+".old", dir)); err != nil {
		t.Fatal(err)
	}
	p.InLog("has its files again")
	p.Restart()
	p.Client().Want(":2", "EXISTS", "meanwhile", "jobs")
}

func TestDirectoryComesBackAfterTheLogFailed(t *testing.T) {
	suite.Long(t, "the server looks at its directory once a second")
	t.Parallel()
	p := startFilled(t)
	dir := p.GivenDir()
	kit.Equal(t, "the error", os.Rename(dir, dir+".old"), nil)
	failLog(t, p)
	kit.Equal(t, "the error", os.Rename(dir+".old", dir), nil)
	p.Eventually("back, restart the server", "INFO", "checks")
	p.Restart()
	p.Client().Want(":1", "XLEN", "jobs")
}

func TestServerWithoutPersistenceNeedsNoDirectory(t *testing.T) {
	suite.Long(t, "the server looks at its directory once a second")
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary, "--appendonly", "no", "--save", "")
	kit.Equal(t, "the error", os.RemoveAll(p.GivenDir()), nil)
	p.InLog("emptied")
	p.ToolSays(0, "no findings", "status", "--check")
}
