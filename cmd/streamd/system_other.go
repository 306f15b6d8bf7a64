//go:build !linux

package main

import "syscall"

// showListeners is a command that shows which process listens on which port.
const showListeners = "lsof -nP -iTCP -sTCP:LISTEN"

// ownGroup returns the attributes of child processes. Ctrl-C does not reach them. They live on if
// this process is killed.
func ownGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// hideMemory has an effect only on Linux.
func hideMemory() error { return nil }

// disableHugePages has an effect only on Linux.
func disableHugePages() error { return nil }
