package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"golang.org/x/sys/unix"
)

// TestMemoryLimitOfCgroup2 reads the limit from files like those of cgroup v2. A process in a mount
// namespace of its own sees them in place of the real ones.
func TestMemoryLimitOfCgroup2(t *testing.T) {
	const where = "TEST_CGROUP"
	if dir := os.Getenv(where); dir != "" {
		if err := showCgroup(dir); err != nil {
			fmt.Println("no namespace:", err)
			return
		}
		fmt.Println("limit", readMemoryLimit(memlimit.FromCgroup))
		return
	}
	dir := t.TempDir()
	service := filepath.Join(dir, "fs/system.slice/streamd.service")
	if err := os.MkdirAll(service, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"cgroup":    "0::/system.slice/streamd.service\n",
		"mountinfo": "30 24 0:26 / " + filepath.Join(dir, "fs") + " rw,nosuid - cgroup2 cgroup2 rw,nsdelegate\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct{ slice, service, want string }{
		{"max", "536870912", "limit 536870912"},
		{"1073741824", "max", "limit 1073741824"},
		{"1073741824", "2147483648", "limit 1073741824"},
		{"max", "max", "limit 0"},
	} {
		for path, text := range map[string]string{service: tt.service, filepath.Dir(service): tt.slice} {
			if err := os.WriteFile(filepath.Join(path, "memory.max"), []byte(text+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestMemoryLimitOfCgroup2$")
		cmd.Env = append(os.Environ(), where+"="+dir)
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS}
		out, err := cmd.CombinedOutput()
		if errors.Is(err, os.ErrPermission) || strings.Contains(string(out), "no namespace") {
			t.Skipf("this needs the rights to mount: %v %s", err, out)
		}
		if got, _, _ := strings.Cut(string(out), "\n"); err != nil || got != tt.want {
			t.Errorf("the service has %s, its slice %s: %v, %s, want %s", tt.service, tt.slice, err, out, tt.want)
		}
	}
}

// showCgroup mounts the files in dir over those that describe the cgroup of this process.
func showCgroup(dir string) error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return err
	}
	for _, name := range []string{"cgroup", "mountinfo"} {
		if err := unix.Mount(filepath.Join(dir, name), "/proc/self/"+name, "", unix.MS_BIND, ""); err != nil {
			return err
		}
	}
	return nil
}
