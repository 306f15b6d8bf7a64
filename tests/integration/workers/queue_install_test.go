package workers

import (
	"go/format"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestFreshGoProject follows docs/go.md outside the checkout and without a network. It gets package
// queue from a git URL, and then from the module's archive as a proxy serves it. The page's first
// program must run, and must not compile with a wrong payload.
func TestFreshGoProject(t *testing.T) {
	suite.VeryLong(t, "it compiles go-redis")
	t.Parallel()
	page := string(kit.Must[[]byte](t)(os.ReadFile("../../../docs/go.md")))
	line := func(begin string) string { return regexp.MustCompile(`(?m)^    ` + begin + `.*\n`).FindString(page) }
	program := regexp.MustCompile("(?s)```go\n(.*?)```").FindStringSubmatch(page)[1]
	kit.Equal(t, "the address that this test replaces", strings.Count(program, "127.0.0.1:6379"), 1)
	kit.Equal(t, "the payload that this test replaces", strings.Count(program, "1990"), 1)
	kit.Equal(t, "the program after gofmt", string(kit.Must[[]byte](t)(format.Source([]byte(program)))), program)
	caches := strings.Fields(string(kit.Must[[]byte](t)(exec.Command("go", "env", "GOMODCACHE", "GOCACHE").Output())))
	dir := t.TempDir()
	cmd := kit.Command(t, "sh", "-exc", `
		mkdir "$DIR/streamd" "$DIR/git" "$DIR/archive"
		cp -r ../../../go.mod ../../../go.sum ../../../queue "$DIR/streamd"
		cd "$DIR/streamd"
		git init -q; git add .; git -c user.name=a -c user.email=a@example.com commit -qm all; git tag v0.6.0
		project() { cd "$DIR/$1"; go mod init shop; printenv PROGRAM >main.go; }
		project git
		`+strings.Replace(line("git config"), "/src/", dir+"/", 1)+line("GOPRIVATE=")+`
		go run .
		project archive
		GOPROXY=file://$GOMODCACHE/cache/download,$GOPROXY
		`+line("go get")+`
		go run .
		printenv PROGRAM | sed 's/1990/"1990"/' >main.go
		! go build .`)
	cmd.Env = append(cmd.Env, "DIR="+dir, "GIT_ALLOW_PROTOCOL=file", "GIT_CONFIG_GLOBAL="+filepath.Join(dir, "gitconfig"),
		"GOPROXY=file://"+caches[0]+"/cache/download", "GOSUMDB=off", "GOCACHE="+caches[1],
		"GOMODCACHE="+filepath.Join(dir, "modules"), "GOFLAGS="+os.Getenv("GOFLAGS")+" -modcacherw -trimpath",
		"PROGRAM="+strings.Replace(program, "127.0.0.1:6379", kit.StartTCP(t, kit.PlainBinary).Addr, 1))
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Count(string(out), "billed 1990\n") != 2 || !strings.Contains(string(out), `cannot use "1990"`) {
		t.Errorf("%v\n%s", err, out)
	}
}
