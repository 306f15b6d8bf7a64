package main

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// showListeners is a command that shows which process listens on which port.
const showListeners = "ss -ltnp"

// ownGroup returns the attributes of child processes. Ctrl-C does not reach them. The kernel ends
// them if this process is killed.
func ownGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}

// hideMemory keeps other processes of the user from reading this one's environment and memory.
func hideMemory() error {
	if _, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_DUMPABLE, 0, 0); errno != 0 {
		return os.NewSyscallError("prctl", errno)
	}
	return nil
}

// disableHugePages turns off transparent huge pages for all threads of this process.
func disableHugePages() error {
	return os.NewSyscallError("prctl", unix.Prctl(unix.PR_SET_THP_DISABLE, 1, 0, 0, 0))
}
