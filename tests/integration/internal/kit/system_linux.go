package kit

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// EndsWithTest adds that the kernel kills the process when the test's process ends.
func EndsWithTest(a syscall.SysProcAttr) *syscall.SysProcAttr {
	a.Pdeathsig = syscall.SIGKILL
	return &a
}

// Limit changes a resource limit (RLIMIT_…) of the running server.
func (p *Process) Limit(resource int, now, most uint64) {
	p.T.Helper()
	if err := unix.Prlimit(p.Cmd.Process.Pid, resource, &unix.Rlimit{Cur: now, Max: most}, nil); err != nil {
		p.T.Fatal(err)
	}
}

// MountMemory mounts a file system in memory on dir, with a size such as "3m". With again it
// changes the size of the mounted one.
func MountMemory(dir, size string, again bool) error {
	if again {
		return unix.Mount("", dir, "tmpfs", unix.MS_REMOUNT, "size="+size)
	}
	return unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+size)
}

// Unmount undoes MountMemory.
func Unmount(dir string) { _ = unix.Unmount(dir, unix.MNT_DETACH) }

// unread returns how many bytes sent on a socket the other side has not read.
func unread(fd int) (int, error) { return unix.IoctlGetInt(fd, unix.SIOCOUTQ) }
