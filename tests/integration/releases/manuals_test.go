package releases

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// inManuals returns the different matches of a pattern's groups in the manuals of all releases.
func inManuals(t *testing.T, pattern string) (found []string) {
	suite.Long(t, "it starts many programs")
	for _, r := range suite.Releases {
		if err := r.Missing(); err != nil {
			kit.Missing(t, err.Error())
		}
		pages := kit.RunTool(t, "", "git", "-C", "../../..", "grep", "-hI", "", r.Commit, "--",
			"README.md", "docs/*.md", ":!docs/internals")
		pages = strings.NewReplacer("\\\n", " ", `\|`, "|").Replace(pages)
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(pages, -1) {
			text := strings.Join(strings.Fields(strings.Join(match[1:], "")), " ")
			if !slices.Contains(found, text) {
				found = append(found, text)
			}
		}
	}
	return found
}

// shell runs lines of a manual in a directory, with servers of the test in the place of examples.
type shell struct {
	t     *testing.T
	dir   string
	port  string   // of the server that a line means if it names none
	words []string // pairs of an example and its replacement; the first match counts
}

func newShell(t *testing.T) *shell {
	s := &shell{t: t, dir: suite.ShortDir(t), port: kit.FreePort(t)}
	s.means("s3://backups/", s.dir+"/backup/")
	for _, root := range []string{"/backup/", "/var/lib/", "/etc/", "/run/"} {
		s.means(" "+root, " "+s.dir+root)
	}
	return s
}

func (s *shell) means(pairs ...string) { s.words = append(pairs, s.words...) }

// talksTo makes p the server of all examples.
func (s *shell) talksTo(p *kit.Process) {
	s.port = kit.PortIn(p.Addr)
	s.means("10.0.0.1:6379", p.Addr, "10.0.0.2:6379", p.Addr, "127.0.0.1:6379", p.Addr,
		"redis-cli", "redis-cli -p "+s.port)
}

func (s *shell) write(name, text string) {
	path := filepath.Join(s.dir, name)
	_ = os.MkdirAll(filepath.Dir(path), 0o700) // WriteFile fails too
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// elsewhere finds examples of servers that are not the test's.
var elsewhere = regexp.MustCompile(`10\.0\.0\.\d+:|:6379\b|s3://`)

func (s *shell) command(line string) *exec.Cmd {
	line = strings.NewReplacer(s.words...).Replace(line)
	if elsewhere.MatchString(line) {
		s.t.Fatalf("no server of the test stands for the one in: %s", line)
	}
	cmd := kit.Command(s.t, kit.Tool(s.t, "bash"), "-e", "-o", "pipefail", "-c", line)
	cmd.Dir = s.dir
	cmd.Env = []string{
		"PATH=" + filepath.Dir(kit.PlainBinary) + ":" + os.Getenv("PATH"),
		"STREAMD_PORT=" + s.port, "STREAMD_HTTP_PORT=0", "STREAMD_STREAM_DISK_RESERVE=1mb", "TZ=UTC",
	}
	return cmd
}

// run runs a line that must succeed, and returns its output.
func (s *shell) run(line string) string {
	s.t.Helper()
	out, err := s.command(line).CombinedOutput()
	if err != nil {
		s.t.Errorf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

// start runs a line that goes on until the test ends it. It returns once the line `ready` succeeds.
func (s *shell) start(line, ready string) *suite.Process {
	s.t.Helper()
	p := suite.Start(s.t, s.command("exec "+line))
	s.t.Cleanup(p.Kill)
	p.Until(line+": "+ready, func() bool { return s.command(ready).Run() == nil })
	return p
}

// await repeats a line until it succeeds.
func (s *shell) await(line string) {
	s.t.Helper()
	kit.Until(s.t, line, func() bool { return s.command(line).Run() == nil })
}
