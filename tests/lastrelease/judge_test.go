package lastrelease

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/streamd/streamd/tests/suite"
)

// sampleTests pass, fail and end in each way that the suite must tell apart.
const sampleTests = `package p

import ("os"; "strings"; "syscall"; "testing")

func first(t *testing.T) bool { return os.Mkdir(t.Name(), 0o700) == nil }

var failsAtExit bool

func TestMain(m *testing.M) { m.Run(); if failsAtExit { os.Exit(1) } }

func TestPasses(t *testing.T)      {}
func TestLong(t *testing.T)        { t.Skip("it is slow: TESTS=all go test runs it") }
func TestFlaky(t *testing.T)       { if first(t) { t.Fail() } }
func TestFails(t *testing.T)       { t.Run("part", func(t *testing.T) { t.Fail() }) }
func TestSkips(t *testing.T)       { t.Run("part", func(t *testing.T) { t.Skip("no tool") }) }
func TestPanicsOnce(t *testing.T)  { if first(t) { panic(0) } }
func TestExits(t *testing.T)       { syscall.Exit(0) }
func TestFailsAtExit(t *testing.T) { failsAtExit = true }

func TestReplies(t *testing.T) {
	text, _ := os.ReadFile("replies")
	if strings.Contains(string(text), "wrong") { t.Fail() }
}`

func sampleTree(t *testing.T) tree {
	suite.Long(t, "it links many test programs")
	tr := tree{dir: t.TempDir(), tier: "quick"}
	must(t, os.CopyFS(tr.dir, fstest.MapFS{
		"go.mod":           {Data: []byte("module " + module + "\ngo 1.26\n")},
		"p/p_test.go":      {Data: []byte(sampleTests)},
		"p/replies":        {Data: []byte("wrong 1, wrong 2, right 3")},
		"broken/b_test.go": {Data: []byte("package broken\nvar _ int = true")},
	}))
	return tr
}

func TestOnlyPassesCount(t *testing.T) {
	tr := sampleTree(t)
	for _, c := range []struct{ packages, pattern, want string }{
		{"./p", "Passes|Long|Flaky", ""},
		{"./p", "Fails$", "fails: ./p TestFails"},
		{"./p", "Skips", "skipped: ./p TestSkips/part"},
		{"./p", "Long", "no test ran"},
		{"./p", "PanicsOnce", "did not end properly: ./p"},
		{"./p", "Passes|Exits", "did not end properly: ./p"},
		{"./p", "FailsAtExit", "did not end properly: ./p"},
		{"./p ./broken", "Passes", "did not end properly: ./broken"},
		{"./p ./missing", "Passes", "did not end properly"},
	} {
		got := strings.Join(tr.judge(t, 1, c.pattern, strings.Fields(c.packages)...), "\n")
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s %s: %q, want %q", c.packages, c.pattern, got, c.want)
		}
	}
}

func TestNeedlessCorrections(t *testing.T) {
	got := sampleTree(t).judgeCorrections(t, []correction{
		{"needed", "./p", "TestReplies", "p/replies", "wrong 1", "right 1"},
		{"misnamed", "./p", "TestNothing", "p/replies", "wrong 2", "right 2"},
		{"needless", "./p", "TestReplies", "p/replies", "right 3", "any 3"},
	})
	want := []string{
		"TestNothing does not fail without its correction: misnamed",
		"TestReplies does not fail without its correction: needless",
	}
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
