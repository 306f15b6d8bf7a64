package tools

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

func TestTutorial(t *testing.T) {
	suite.Long(t, "waits for elections")
	t.Parallel()
	eachEdition(t, "docs/tutorial.md", followTutorial)
}

func followTutorial(t *testing.T, page string) {
	port := kit.FreePorts(t)
	local := []string{"--insecure-peers", "--insecure-peers " + strings.Join(kit.PatientNodes(), " ")}
	for i := range 3 {
		local = append(local, fmt.Sprint(17001+i), fmt.Sprint(port+kit.PeerOffset+i), fmt.Sprint(7001+i), fmt.Sprint(port+i))
	}
	page = strings.NewReplacer(local...).Replace(page)
	out := paste(t, suite.ShortDir(t), fenced(t, page, "sh"))
	for line := range strings.Lines(fenced(t, page, "text") + `"dlq-error":"the address has no @"`) {
		if !strings.Contains(out, line) {
			t.Errorf("the output lacks %q", line)
		}
	}
}

func TestProductionChecklist(t *testing.T) {
	suite.Long(t, "waits for uploads")
	t.Parallel()
	eachEdition(t, "docs/production.md", followChecklist)
}

func followChecklist(t *testing.T, page string) {
	dir := suite.ShortDir(t)
	page = strings.ReplaceAll(page, " /", " "+dir+"/")
	// The page's lines come first, where the packaged ones could override them.
	conf := fenced(t, page, "conf") + strings.ReplaceAll(kit.ReadText(t, "../../../streamd.conf.example"), " /", " "+dir+"/")
	if err := os.WriteFile(filepath.Join(dir, "streamd.conf"), []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	const start = `mkdir -p backup/orders
streamd streamd.conf --backup-interval 200ms --stream-disk-reserve 1mb &
until streamd ping streamd.conf; do sleep 1; done
`
	end := kit.Tool(t, "redis-cli") + " -p $STREAMD_PORT config get appendfsync; kill $!; wait"
	out := paste(t, dir, start+fenced(t, page, "sh")+end, fmt.Sprint("STREAMD_PORT=", kit.FreePorts(t)))
	if !strings.Contains(out, "appendfsync\nalways") || strings.Contains(out, " overrides ") {
		t.Error("the packaged file overrides the checklist")
	}
	if !regexp.MustCompile(`1 key\b.*1 entry`).MatchString(out) {
		t.Error("the restore lacks the message")
	}
}

// eachEdition follows today's page, and that of each release whose commands differ.
func eachEdition(t *testing.T, path string, follow func(t *testing.T, page string)) {
	blocks := regexp.MustCompile("(?s)```(sh|conf)\n.*?```")
	seen := map[string]bool{"": true}
	once := func(name, page string) {
		code := strings.Join(blocks.FindAllString(page, -1), "")
		if !seen[code] || name == "today" {
			seen[code] = true
			t.Run(name, func(t *testing.T) { follow(t, page) })
		}
	}
	once("today", kit.ReadText(t, "../../../"+path))
	for _, r := range suite.Releases {
		page, _ := kit.Command(t, "git", "show", r.Commit+":"+path).Output() // early releases lack the page
		once(r.Version, string(page))
	}
}

// fenced joins a page's code blocks in one language.
func fenced(t *testing.T, page, language string) (code string) {
	t.Helper()
	for _, block := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(page, -1) {
		code += block[1]
	}
	if code == "" {
		t.Fatalf("the page has no block in %s", language)
	}
	return code
}

// paste runs a script whose commands must all succeed, and returns its output. It kills the
// servers that a failed script leaves behind.
func paste(t *testing.T, dir, script string, env ...string) string {
	t.Helper()
	log := kit.Must[*os.File](t)(os.Create(filepath.Join(dir, "output")))
	defer func() { _ = log.Close() }()
	poll := fmt.Sprintf("sleep() { test $SECONDS -lt %.0f; command sleep 0.1; }\n", 2*kit.Patience.Seconds())
	cmd := kit.Command(t, kit.Tool(t, "bash"), "-ec", poll+script)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr.Setpgid = dir, log, log, true
	cmd.Env = append(env, "PATH="+filepath.Dir(kit.PlainBinary)+":"+os.Getenv("PATH"), "STREAMD_HTTP_PORT=0")
	err := suite.Start(t, cmd).Wait()
	out := kit.ReadText(t, log.Name())
	t.Log(out)
	if err != nil {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		t.Fatal(err)
	}
	return out
}
