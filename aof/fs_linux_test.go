package aof

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestAvailable(t *testing.T) {
	for name, c := range map[string]struct {
		disk    unix.Statfs_t
		wantMiB int64
	}{
		"bind mount of Docker Desktop": {
			unix.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 56000, Bfree: 54043, Bavail: 54043}, 211,
		},
		"ext4 with reserved blocks": {
			unix.Statfs_t{Bsize: 4096, Frsize: 4096, Blocks: 1 << 23, Bfree: 612864, Bavail: 51200}, 200,
		},
		"btrfs":                {unix.Statfs_t{Bsize: 4096, Frsize: 4096, Blocks: 81920, Bfree: 78080, Bavail: 51200}, 200},
		"only reserved blocks": {unix.Statfs_t{Bsize: 4096, Frsize: 4096, Blocks: 51200, Bfree: 2560}, 0},
		"no fragment size":     {unix.Statfs_t{Bsize: 4096, Blocks: 56000, Bfree: 51200, Bavail: 51200}, 200},
	} {
		if got := available(&c.disk) >> 20; got != c.wantMiB {
			t.Errorf("%s: %d MiB are available, want %d", name, got, c.wantMiB)
		}
	}
}

// TestDiskSpaceAgreesWithDf mounts its own file system, so that no other program changes the figures.
func TestDiskSpaceAgreesWithDf(t *testing.T) {
	image := filepath.Join(t.TempDir(), "image")
	dir := t.TempDir()
	for _, words := range [][]string{{"mkfs.ext4", "-q", "-m20", image, "16m"}, {"mount", "-o", "loop", image, dir}} {
		if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			t.Skipf("ext4 cannot be mounted here: %v: %s", err, out)
		}
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })

	out, err := exec.Command("df", "-Pk", dir).Output()
	if err != nil {
		t.Fatal(err)
	}
	_, row, _ := strings.Cut(string(out), "\n")
	var device string
	var sizeKiB, usedKiB, freeKiB int64
	if _, err := fmt.Sscan(row, &device, &sizeKiB, &usedKiB, &freeKiB); err != nil {
		t.Fatal(err)
	}
	if free, size, ok := DiskSpace(dir); !ok || free != freeKiB<<10 || size != sizeKiB<<10 {
		t.Errorf("%d of %d KiB are free, but df says:\n%s", free>>10, size>>10, out)
	}
}
