package suite

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// fakeBuildTools stand for git and go. The program that they build prints its commit and GOFLAGS.
var fakeBuildTools = map[string]string{
	"git": `[ "$3" = archive ] || exit 0
		cd "$(mktemp -d "$FAKE_TOOLS/XXXXXX")"
		echo "$4" > commit
		tar -c commit`,
	"go": `[ "$1" = build ] || exec echo "$GOFLAGS"
		while [ "$1" != -o ]; do shift; done
		echo >> "$FAKE_TOOLS/builds"
		printf '#!/bin/sh\necho %s %s\n' "$(cat commit)" "$GOFLAGS" > "$2"
		chmod +x "$2"
		[ "$(cat commit)" != broken ]`,
}

// fakeBuilds installs fakeBuildTools and a home folder, and returns a function that counts builds.
func fakeBuilds(t *testing.T, home string) (count func() int) {
	dir := t.TempDir()
	for name, script := range fakeBuildTools {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh -e\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("FAKE_TOOLS", dir)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv("HOME", home)
	t.Setenv("XDG_CACHE_HOME", "")
	t.Setenv("GOFLAGS", "")
	return func() int {
		lines, _ := os.ReadFile(filepath.Join(dir, "builds")) // the first build creates it
		return len(lines)
	}
}

func wantProgram(t *testing.T, commit, prints string) {
	t.Helper()
	path, err := Release{Version: "1.0.0", Commit: commit}.Build(t.TempDir())
	if err != nil {
		t.Error(err)
		return
	}
	out, err := exec.Command(path).Output()
	if err != nil || strings.TrimSpace(string(out)) != prints {
		t.Errorf("the program prints %q, want %q: %v", out, prints, err)
	}
}

func TestReleaseProgramsAreCached(t *testing.T) {
	builds := fakeBuilds(t, t.TempDir())
	var wait sync.WaitGroup
	for range 4 {
		wait.Go(func() { wantProgram(t, "a", "a") })
	}
	wait.Wait()
	before := builds()
	wantProgram(t, "a", "a")
	if builds() != before {
		t.Error("the program was built again")
	}

	wantProgram(t, "b", "b")
	t.Setenv("GOFLAGS", "-tags=other")
	wantProgram(t, "a", "a -tags=other")
}

func TestFailedBuildIsNotCached(t *testing.T) {
	fakeBuilds(t, t.TempDir())
	for range 2 {
		if _, err := (Release{Commit: "broken"}).Build(t.TempDir()); err == nil {
			t.Error("the build succeeds")
		}
	}
}

func TestReleaseIsBuiltWithoutCache(t *testing.T) {
	for _, home := range []string{"", os.DevNull} {
		fakeBuilds(t, home)
		wantProgram(t, "a", "a")
	}
}
