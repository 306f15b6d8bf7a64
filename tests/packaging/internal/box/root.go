//go:build linux

package box

import (
	"crypto/sha256"
	_ "embed"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
)

// The users and groups 0 to numIDs-1 of a box are those from firstID on outside.
const (
	firstID = 1_000_000
	numIDs  = 65536
)

//go:embed make-root.sh
var makeRoot string

// cachedRoot returns the folder with Debian, and installs it if the cache lacks it.
var cachedRoot = sync.OnceValues(func() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	root := filepath.Join(cache, "streamd", fmt.Sprintf("box-%.6x", sha256.Sum256([]byte(makeRoot))))
	if err := os.MkdirAll(filepath.Dir(root), 0o755); err != nil {
		return "", err
	}
	lock, err := os.Create(root + ".lock")
	if err != nil {
		return "", err
	}
	defer func() { _ = lock.Close() }()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", err
	}
	if _, err := os.Stat(root); err == nil {
		return root, nil
	}
	return root, install(root)
})

func install(root string) error {
	draft := root + ".new"
	if err := os.RemoveAll(draft); err != nil {
		return err
	}
	cmd := exec.Command("unshare", "--mount-proc", "--pid", "--kill-child", "bash", "-euc", makeRoot, "make-root", draft)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("install Debian in %s: %w\n%s", draft, err, out)
	}
	if err := filepath.Walk(draft, shiftOwner); err != nil {
		return err
	}
	return os.Rename(draft, root)
}

// shiftOwner gives a file to the user and group of a box that have its present numbers.
func shiftOwner(path string, info fs.FileInfo, err error) error {
	if err != nil {
		return err
	}
	stat := info.Sys().(*syscall.Stat_t)
	if stat.Uid >= firstID {
		return nil // another link to the file came first
	}
	err = os.Lchown(path, firstID+int(stat.Uid), firstID+int(stat.Gid))
	if err != nil || info.Mode()&(fs.ModeSetuid|fs.ModeSetgid) == 0 {
		return err
	}
	return os.Chmod(path, info.Mode()) // a new owner clears these bits
}
