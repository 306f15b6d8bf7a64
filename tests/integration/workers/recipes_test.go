package workers

import (
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestJobRecipes runs docs/job-recipes.md twice. The comment behind each print has its output.
func TestJobRecipes(t *testing.T) {
	suite.Long(t, "it runs Python")
	t.Parallel()
	kit.NeedPythonLibrary(t)
	page := kit.ReadText(t, "../../../docs/job-recipes.md")
	all := func(pattern string) (text string) {
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(page, -1) {
			text += match[1] + "\n"
		}
		return text
	}
	p := kit.StartTCP(t, kit.PlainBinary)
	c := p.Client()
	for line := range strings.Lines(all(`(?m)^    (XGROUP .*)`)) {
		parts := strings.Split(line, "'")
		c.Want("+OK", append(strings.Fields(parts[0]), parts[1])...)
	}
	program := strings.Replace(all("(?s)```python\n(.*?)```"), "6379", kit.PortIn(p.Addr), 1)
	for run := range 2 {
		cmd := kit.Command(t, kit.DebianPython, "-c", program)
		cmd.Env = append(cmd.Env, kit.LibraryEnv("")...)
		var log strings.Builder
		cmd.Stderr = &log
		out, err := cmd.Output()
		if want := all(`print\(.*  # (.*)`); err != nil || string(out) != want {
			t.Errorf("run %d: %v\ngot %q, want %q\n%s", run+1, err, out, want, &log)
		}
	}

	c.Do("XADD", "shop", "*", "job", "new", "data", "{}")
	c.Do("XADD", "shop", "*", "data", "unnamed")
	for _, group := range []string{"billing", "mailing"} {
		read := c.Do("XREADGROUP", "GROUP", group, "c", "STREAMS", "shop", ">").String()
		if !strings.Contains(read, `"new"`) || !strings.Contains(read, `"unnamed"`) {
			t.Errorf("%s passes over a job: %s", group, read)
		}
	}
}
