package suite

import (
	"fmt"
	"os"
	"runtime"
	"syscall"
	"testing"
)

// NeedLinux skips a test on other systems.
func NeedLinux(t testing.TB, why string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("the test needs Linux: " + why)
	}
}

// NeedProc skips a test on a system without Linux's /proc.
func NeedProc(t testing.TB) {
	t.Helper()
	if _, err := os.Stat("/proc/self/stat"); err != nil {
		t.Skip("this system has no /proc")
	}
}

// NeedFiles skips a test if a process may not open n files. In CI the test fails.
func NeedFiles(t testing.TB, n uint32) {
	t.Helper()
	var limit syscall.Rlimit // Go has raised it as far as the system allows
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if uint64(limit.Cur) < uint64(n) {
		Missing(t, fmt.Sprintf("the test needs a limit of %d open files, and has %d", n, limit.Cur))
	}
}
