package kit

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// Containers runs each process of a program in a memory cgroup of its own, without swap. It needs
// root, and works with both versions of cgroups.
type Containers struct {
	// Program is a script that enters a new cgroup, and then becomes the program.
	Program string

	memoryController
	nextLimit string // the file from which the script reads its limit
}

// memoryController is a cgroup whose children can have memory limits.
type memoryController struct {
	dir       string
	limitFile string
	swapFile  string // 0 in this file turns swapping off
}

const containerScript = `#!/bin/sh -e
group='%[1]s'/$$
mkdir -p "$group"
cat '%[2]s' >"$group/%[3]s"
[ ! -e "$group/%[4]s" ] || echo 0 >"$group/%[4]s"
echo $$ >"$group/cgroup.procs"
exec '%[5]s' "$@"
`

// NewContainers prepares containers for program. Their processes must end before the test does.
func NewContainers(t *testing.T, program string, limitBytes int) (*Containers, error) {
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	controller, err := findMemoryController("/sys/fs/cgroup", string(own))
	if err != nil {
		return nil, err
	}
	controller, err = controller.newChild(t)
	if err != nil {
		return nil, err
	}
	files := t.TempDir()
	c := &Containers{
		Program:          filepath.Join(files, "streamd"),
		memoryController: controller,
		nextLimit:        filepath.Join(files, "limit"),
	}
	script := fmt.Appendf(nil, containerScript, c.dir, c.nextLimit, c.limitFile, c.swapFile, program)
	// A fork during the write would keep the script open, and its start would get "text file busy".
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return c, errors.Join(os.WriteFile(c.Program, script, 0o700), c.Resize(limitBytes))
}

// NeedContainers is NewContainers for a test that cannot do without them.
func NeedContainers(t *testing.T, program string, limitBytes int) *Containers {
	t.Helper()
	c, err := NewContainers(t, program, limitBytes)
	if err != nil {
		Missing(t, "a memory cgroup: "+err.Error())
	}
	return c
}

// Resize sets the limit of running and later processes.
func (c *Containers) Resize(limitBytes int) error {
	limit := []byte(strconv.Itoa(limitBytes))
	if err := os.WriteFile(c.nextLimit, limit, 0o600); err != nil {
		return err
	}
	groups, err := os.ReadDir(c.dir)
	for _, group := range groups {
		if group.IsDir() {
			err = errors.Join(err, os.WriteFile(filepath.Join(c.dir, group.Name(), c.limitFile), limit, 0))
		}
	}
	return err
}

const subtreeControl = "cgroup.subtree_control"

// findMemoryController returns the controller that is nearest to a process. own is the text of its
// /proc/self/cgroup, and root the folder with the mounts of cgroups.
func findMemoryController(root, own string) (memoryController, error) {
	if v1 := regexp.MustCompile(`(?m)^\d+:memory:(/.*)`).FindStringSubmatch(own); v1 != nil {
		return memoryController{filepath.Join(root, "memory", v1[1]), "memory.limit_in_bytes", "memory.swappiness"}, nil
	}
	v2 := regexp.MustCompile(`(?m)^0::(/.*)`).FindStringSubmatch(own)
	if v2 == nil {
		return memoryController{}, errors.New("the kernel has no memory controller")
	}
	// In version 2, a cgroup that has processes cannot limit its children, unless it is the root.
	for path := filepath.Clean(v2[1]); ; path = filepath.Dir(path) {
		enabled, _ := os.ReadFile(filepath.Join(root, path, subtreeControl))
		if slices.Contains(strings.Fields(string(enabled)), "memory") {
			return memoryController{filepath.Join(root, path), "memory.max", "memory.swap.max"}, nil
		}
		if path == "/" {
			return memoryController{}, errors.New("no cgroup above this process has memory in " + subtreeControl +
				"; under Docker, use --privileged --cgroupns host")
		}
	}
}

// newChild makes a cgroup that lasts until the test ends.
func (m memoryController) newChild(t *testing.T) (child memoryController, err error) {
	child = m
	child.dir, err = os.MkdirTemp(m.dir, "streamd")
	if err != nil {
		return child, err
	}
	t.Cleanup(func() { _ = os.RemoveAll(child.dir) }) // it removes an empty cgroup in spite of its files
	control := filepath.Join(child.dir, subtreeControl)
	if _, err := os.Stat(control); err != nil {
		return child, nil // in version 1, every cgroup can limit its children
	}
	return child, os.WriteFile(control, []byte("+memory"), 0)
}
