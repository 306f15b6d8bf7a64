package releases

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// diskOps has the commands that came with 0.4.0.
const diskOps = `
XGROUP CREATE wrong{t} g 0 MKSTREAM VISIBILITY 0 DLQ wrong-dead{t}
XADD wrong{t} 1-1 f v
XADD wrong{t} 2-1 f v
XADD wrong-dead{t} 99999999999998-0 f v
XREADGROUP GROUP g a STREAMS wrong{t} >
XNACK wrong{t} g FATAL IDS 1 1-1 ERROR malformed
XNACK wrong{t} g FAIL IDS 1 2-1 ERROR busy
XCORRECT wrong-dead{t} 99999999999998-1 SET f w
XIMPORT NOTE note{t} text
XIMPORT NOTE forgotten{t} text
XIMPORT FORGET forgotten{t}
`

// playOnDisk plays diskOps, loads a function, and leaves a stream with a group and delayed entries
// in bundles. The servers are all that can lead the shard of the tag.
func playOnDisk(c *kit.Client, tag string, servers ...*kit.Process) {
	c.T.Helper()
	c.Play(diskOps, tag)
	c.Want(`"kept"`, "FUNCTION", "LOAD", "REPLACE", "#!lua name=kept\nredis.register_function('one', function() return 1 end)")
	setBundles("TINY", servers)
	for range 20 {
		c.Play("XADD cold{t} * f v\nXADD cold{t} AT 4102444800000 * f later", tag)
	}
	c.Want(":1", "XDEL", "cold"+tag, "4102444800000-1099511627777")
	c.Play("XGROUP CREATE cold{t} g 0\nXREADGROUP GROUP g a COUNT 5 STREAMS cold{t} >\nXTRIM cold{t} MAXLEN 18", tag)
	setBundles("NORMAL", servers)
}

func setBundles(size string, servers []*kit.Process) {
	for _, p := range servers {
		p.Client().Want("+OK", "DEBUG", "BUNDLES", size)
	}
}

// runRelease runs the program of the release whose data is written.
func runRelease(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), *releaseBuild, args...).CombinedOutput(); err != nil {
		t.Fatalf("%q: %v: %s", args, err, out)
	}
}

// digestLine returns the line of the file of digests that gives a name to the state of p.
func digestLine(p *kit.Process, name string) string {
	c := p.Client()
	c.Do("READONLY") // a single server refuses it
	return name + " " + c.Do("DEBUG", "DIGEST").String() + "\n"
}

// packSingle packs a single backup of p as PREFIX-single.tgz, and returns the line of its digest.
func packSingle(t *testing.T, p *kit.Process, prefix string) string {
	t.Helper()
	single := suite.ShortDir(t)
	runRelease(t, "backup", single, "--addr", p.Addr)
	pack(t, prefix+"-single.tgz", single)
	return digestLine(p, filepath.Base(prefix)+"-single")
}

// packHistory does the same for the continuous backup in target, as PREFIX-history.tgz.
func packHistory(t *testing.T, p *kit.Process, target, prefix string) string {
	t.Helper()
	kit.Uploaded(t, target)
	copied := ""
	kit.Until(t, "a copy of the target between two uploads", func() bool {
		copied = suite.ShortDir(t)
		return os.CopyFS(copied, os.DirFS(target)) == nil
	})
	runRelease(t, "backup", "verify", copied)
	pack(t, prefix+"-history.tgz", copied)
	return digestLine(p, filepath.Base(prefix)+"-history")
}

// openBackups verifies and restores the targets of packSingle and packHistory.
func openBackups(t *testing.T, dir string, digests map[string]string) {
	for _, source := range []struct {
		name, tag string
		flags     []string
	}{{"everysec", "", nil}, {"cluster", "{a}", []string{"--cluster"}}} {
		for _, file := range kit.Must[[]string](t)(filepath.Glob(filepath.Join(dir, source.name+"-*.tgz"))) {
			name := strings.TrimSuffix(filepath.Base(file), ".tgz")
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				target := suite.ShortDir(t)
				unpack(t, file, target)
				kit.WantRun(t, 0, "no damage", "backup", "verify", target)
				p := kit.StartRestored(t, target, source.flags...)
				p.Eventually(digests[name], "DEBUG", "DIGEST")
				p.Eventually(":18", "XLEN", "cold"+source.tag)
				goesOn(p, source.tag)
			})
		}
	}
}
