package workers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// freshMain surrounds the producer and the worker of the manual.
const freshMain = `package main

import ("context"; "fmt"; "time"; "github.com/redis/go-redis/v9"; "github.com/streamd/streamd/queue")

var ctx, stop = context.WithCancel(context.Background())

func bill(_ context.Context, cents int) error { fmt.Println("billed", cents); stop(); return nil }

func main() {
	%s
	if id == "" { panic(err) }
	%s
	if err != nil { panic(err) }
}`

// TestFreshGoProject follows docs/workers.md outside the checkout and without a network. It gets
// package queue from a git URL, and then from the module's archive as a proxy serves it.
func TestFreshGoProject(t *testing.T) {
	suite.VeryLong(t, "it compiles go-redis")
	t.Parallel()
	page := string(kit.Must[[]byte](t)(os.ReadFile("../../../docs/workers.md")))
	line := func(begin string) string { return regexp.MustCompile(`(?m)^    ` + begin + `.*\n`).FindString(page) }
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(page, 2)
	for _, block := range blocks {
		kit.Equal(t, "at most ten lines", strings.Count(block[1], "\n") <= 10, true)
	}
	kit.Equal(t, "the address that this test replaces", strings.Count(blocks[0][1], "127.0.0.1:6379"), 1)
	program := fmt.Sprintf(freshMain, blocks[0][1], blocks[1][1])
	caches := strings.Fields(string(kit.Must[[]byte](t)(exec.Command("go", "env", "GOMODCACHE", "GOCACHE").Output())))
	dir := t.TempDir()
	cmd := kit.Command(t, "sh", "-exc", `
		mkdir "$DIR/streamd" "$DIR/git" "$DIR/archive"
		cp -r ../../../go.mod ../../../go.sum ../../../queue "$DIR/streamd"
		cd "$DIR/streamd"
		git init -q; git add .; git -c user.name=a -c user.email=a@example.com commit -qm all; git tag v0.6.0
		project() { cd "$DIR/$1"; go mod init shop; printf %s "$PROGRAM" >main.go; }
		project git
		`+strings.Replace(line("git config"), "/src/", dir+"/", 1)+line("GOPRIVATE=")+`
		go run .
		project archive
		GOPROXY=file://$GOMODCACHE/cache/download,$GOPROXY
		`+line("go get")+`
		go run .`)
	cmd.Env = append(cmd.Env, "DIR="+dir, "GIT_ALLOW_PROTOCOL=file", "GIT_CONFIG_GLOBAL="+filepath.Join(dir, "gitconfig"),
		"GOPROXY=file://"+caches[0]+"/cache/download", "GOSUMDB=off", "GOCACHE="+caches[1],
		"GOMODCACHE="+filepath.Join(dir, "modules"), "GOFLAGS="+os.Getenv("GOFLAGS")+" -modcacherw -trimpath",
		"PROGRAM="+strings.Replace(program, "127.0.0.1:6379", kit.StartTCP(t, kit.PlainBinary).Addr, 1))
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Count(string(out), "billed 1990") != 2 {
		t.Errorf("%v\n%s", err, out)
	}
}
