package integration

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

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

// playOnDisk plays diskOps, loads a function, and leaves a stream with a group in bundles. The
// servers are all that can lead the shard of the tag.
func (c *client) playOnDisk(tag string, servers ...*process) {
	c.t.Helper()
	c.play(diskOps, tag)
	c.want(`"kept"`, "FUNCTION", "LOAD", "REPLACE", "#!lua name=kept\nredis.register_function('one', function() return 1 end)")
	for _, p := range servers {
		p.client().want("+OK", "DEBUG", "BUNDLES", "TINY")
	}
	for range 20 {
		c.play("XADD cold{t} * f v", tag)
	}
	c.play("XGROUP CREATE cold{t} g 0\nXREADGROUP GROUP g a COUNT 5 STREAMS cold{t} >\nXTRIM cold{t} MAXLEN 18", tag)
	for _, p := range servers {
		p.client().want("+OK", "DEBUG", "BUNDLES", "NORMAL")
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
func (p *process) digestLine(name string) string {
	c := p.client()
	c.do("READONLY") // a single server refuses it
	return name + " " + c.do("DEBUG", "DIGEST").String() + "\n"
}

// packSingle packs a single backup of p as PREFIX-single.tgz, and returns the line of its digest.
func packSingle(t *testing.T, p *process, prefix string) string {
	t.Helper()
	single := suite.ShortDir(t)
	runRelease(t, "backup", single, "--addr", p.addr)
	pack(t, prefix+"-single.tgz", single)
	return p.digestLine(filepath.Base(prefix) + "-single")
}

// packHistory does the same for the continuous backup in target, as PREFIX-history.tgz.
func packHistory(t *testing.T, p *process, target, prefix string) string {
	t.Helper()
	uploaded(t, target)
	copied := ""
	until(t, "a copy of the target between two uploads", func() bool {
		copied = suite.ShortDir(t)
		return os.CopyFS(copied, os.DirFS(target)) == nil
	})
	runRelease(t, "backup", "verify", copied)
	pack(t, prefix+"-history.tgz", copied)
	return p.digestLine(filepath.Base(prefix) + "-history")
}

// openBackups verifies and restores the targets of packSingle and packHistory.
func openBackups(t *testing.T, dir string, digests map[string]string) {
	for _, source := range []struct {
		name, tag string
		flags     []string
	}{{"everysec", "", nil}, {"cluster", "{a}", []string{"--cluster"}}} {
		for _, file := range must[[]string](t)(filepath.Glob(filepath.Join(dir, source.name+"-*.tgz"))) {
			name := strings.TrimSuffix(filepath.Base(file), ".tgz")
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				target := suite.ShortDir(t)
				unpack(t, file, target)
				wantRun(t, 0, "no damage", "backup", "verify", target)
				p := startRestored(t, target, source.flags...)
				p.eventually(digests[name], "DEBUG", "DIGEST")
				p.eventually(":18", "XLEN", "cold"+source.tag)
				p.goesOn(source.tag)
			})
		}
	}
}
