package suite

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Release is a released version of streamd.
type Release struct {
	Version, Commit string
	Level           int // its feature level, which may be that of the release before it
}

// Releases lists all releases, the oldest first.
var Releases = []Release{
	{"0.1.0", "cc0ad0a", 1}, {"0.2.0", "bdf01ab", 2}, {"0.3.0", "ce1a7dc", 3}, {"0.4.0", "07099dc", 4},
	{"0.5.0", "7260954", 5}, {"0.6.0", "3a86288", 6}, {"0.7.0", "9d74bd1", 7}, {"0.8.0", "98e0dbe", 7},
}

// LastRelease returns the newest release. Today's feature level is the same, or one higher.
func LastRelease() Release { return Releases[len(Releases)-1] }

// ReleaseOf returns the release with a version. It panics if Releases has none.
func ReleaseOf(version string) Release {
	for _, r := range Releases {
		if r.Version == version {
			return r
		}
	}
	panic("there is no release " + version)
}

// Missing returns an error if the repository's history lacks the release.
func (r Release) Missing() error {
	if err := exec.Command("git", "cat-file", "-e", r.Commit+"^{commit}").Run(); err != nil {
		return fmt.Errorf("the history lacks release %s (%s), which git fetch --unshallow brings: %w", r.Version, r.Commit, err)
	}
	return nil
}

// Build makes the static program of the release in dir, and returns its path. To save time, only
// the dependencies are optimized, which other builds have left in the cache. With -trimpath the
// cache also serves the next build of the release, in whichever directory.
func (r Release) Build(dir string) (string, error) {
	const script = `mkdir "$2.source"
		git -C "$(git rev-parse --show-toplevel)" archive "$1" | tar -x -C "$2.source"
		cd "$2.source"
		CGO_ENABLED=0 go build -trimpath -pgo=off -gcflags='./...=-N -l -dwarf=false' -ldflags='-s -w' -o "$2" ./cmd/streamd`
	path := filepath.Join(dir, "streamd-"+r.Version)
	cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", script, "build", r.Commit, path)
	cmd.Env = append(os.Environ(), "GOGC=400") // the compiler trades memory for time
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build release %s: %w\n%s", r.Version, err, out)
	}
	return path, nil
}
