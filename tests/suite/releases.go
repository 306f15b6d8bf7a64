package suite

import (
	"crypto/sha256"
	"errors"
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

// Missing returns an error if the repository's history lacks the release.
func (r Release) Missing() error {
	if err := exec.Command("git", "cat-file", "-e", r.Commit+"^{commit}").Run(); err != nil {
		return fmt.Errorf("the history lacks release %s (%s), which git fetch --unshallow brings: %w", r.Version, r.Commit, err)
	}
	return nil
}

// buildScript takes a commit and the path of its program. To save time, only the dependencies are
// optimized, which other builds have left in Go's cache.
const buildScript = `mkdir "$2.source"
	git -C "$(git rev-parse --show-toplevel)" archive "$1" | tar -x -C "$2.source"
	cd "$2.source"
	CGO_ENABLED=0 go build -trimpath -pgo=off -gcflags='./...=-N -l -dwarf=false' -ldflags='-s -w' -o "$2" ./cmd/streamd`

// Build makes the static program of the release in dir, and returns its path. It keeps a copy for
// later calls in streamd/releases of the user's cache folder, if that is usable.
func (r Release) Build(dir string) (string, error) {
	path := filepath.Join(dir, "streamd-"+r.Version)
	cached, err := r.cachePath()
	hasCache := err == nil
	// If this process wrote the program, a concurrent fork could keep it open: "text file busy".
	if hasCache && exec.Command("install", cached, path).Run() == nil {
		return path, nil
	}
	cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", buildScript, "build", r.Commit, path)
	cmd.Env = append(os.Environ(), "GOGC=400") // the compiler trades memory for time
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build release %s: %w\n%s", r.Version, err, out)
	}
	if hasCache {
		_ = copyAtomically(path, cached) // after a failure, the next call builds again
	}
	return path, nil
}

// cachePath returns the path of the cached program. It depends on the commit, Go's version, the
// platform and the build flags.
func (r Release) cachePath() (string, error) {
	folder, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	settings, err := exec.Command("go", "env",
		"GOVERSION", "GOOS", "GOARCH", "GOAMD64", "GOARM", "GOARM64", "GOEXPERIMENT", "GOFIPS140", "GOFLAGS").Output()
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(append(settings, buildScript...))
	return filepath.Join(folder, "streamd", "releases", fmt.Sprintf("%s-%s-%x", r.Version, r.Commit, sum[:8])), nil
}

// copyAtomically copies a file so that no reader sees a part of it, even if several processes write
// it at once or the machine crashes.
func copyAtomically(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	temp, err := os.CreateTemp(filepath.Dir(to), "*.tmp")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(temp.Name()) }()
	_, err = temp.Write(content)
	if err := errors.Join(err, temp.Sync(), temp.Close()); err != nil {
		return err
	}
	return os.Rename(temp.Name(), to)
}
