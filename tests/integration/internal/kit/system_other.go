//go:build !linux

package kit

import (
	"errors"
	"syscall"
)

func EndsWithTest(a syscall.SysProcAttr) *syscall.SysProcAttr { return &a }

func (p *Process) Limit(int, uint64, uint64) {
	p.T.Skip("only Linux changes the limits of a process that runs")
}

func MountMemory(string, string, bool) error { return errors.ErrUnsupported }

func Unmount(string) {}

// unread returns 0, as if everything had been read, because the system does not report it.
func unread(int) (int, error) { return 0, nil }
