//go:build linux

package box

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// mountScript puts the file system of a box together. It runs in the box's folder, as the root of
// the machine. Its arguments are Debian's folder, firstID, and pairs of a shared path and its
// place.
const mountScript = `
mount --make-rprivate /
install -d -o "$2" -g "$2" upper overlay root
mount -t overlay -o "lowerdir=$1,upperdir=upper,workdir=overlay" overlay root
for name in containers containerd kubelet; do # their overlays cannot lie on ours
	install -d -o "$2" -g "$2" $name root/var/lib/$name
	mount --bind $name root/var/lib/$name
done
while shift 2 && [ $# -gt 0 ]; do
	if [ -d "$1" ]; then mkdir -p "root$2"; else install -D /dev/null "root$2"; fi
	mount -o bind,ro "$1" "root$2"
done`

// initScript is the first process of a box.
const initScript = `
mount --rbind root root
cd root
mount -t proc proc proc
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
mkdir -p dev/pts dev/shm old
for name in null zero full random urandom tty; do
	: >dev/$name
	mount --bind /dev/$name dev/$name
done
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . old
umount -l /old
mount --make-rshared /
echo box >/etc/hostname
printf '127.0.0.1 localhost box\n::1 localhost\n' >/etc/hosts
# With a loopback address here, podman would give public resolvers to its containers.
echo nameserver ` + Address + ` >/etc/resolv.conf
ip link add node type bridge
ip address add ` + Address + `/24 dev node
ip link set node up
exec /lib/systemd/systemd`

// enterScript runs its arguments in a box. Its values are the cgroup and the first process.
const enterScript = `#!/bin/sh -e
grep -sqx %[2]d '%[1]s/init.scope/cgroup.procs' || { echo "the box does not run" >&2; exit 125; }
mkdir -p '%[1]s/commands'
echo $$ >'%[1]s/commands/cgroup.procs'
exec nsenter --target %[2]d --all env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin \
	BASH_ENV=` + Profile + ` "$@"
`

// boot starts systemd. The returned channel is closed when the box has ended.
func (b *Box) boot() (<-chan struct{}, error) {
	started := make(chan error)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		runtime.LockOSThread() // the thread gets its own mounts, and ends with the goroutine
		if err := b.mount(); err != nil {
			started <- err
			return
		}
		cmd, err := b.startInit()
		started <- err
		if err == nil {
			_ = cmd.Wait() // the kernel reports a power-off as a signal
		}
	}()
	return ended, <-started
}

func (b *Box) mount() error {
	root, err := cachedRoot()
	if err != nil {
		return err
	}
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("make a mount namespace: %w", err)
	}
	cmd := exec.Command("sh", "-ec", mountScript, "mount", root, strconv.Itoa(firstID))
	cmd.Dir = b.dir
	for inside, outside := range b.shares {
		path, err := filepath.Abs(outside)
		if err != nil {
			return err
		}
		cmd.Args = append(cmd.Args, path, inside)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("mount the files of the box: %w\n%s", err, out)
	}
	return nil
}

func (b *Box) startInit() (*exec.Cmd, error) {
	cgroup, err := b.makeCgroup()
	if err != nil {
		return nil, err
	}
	defer func() { _ = cgroup.Close() }()
	log, err := os.Create(b.path("boot.log"))
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }()

	ids := []syscall.SysProcIDMap{{HostID: firstID, Size: numIDs}}
	cmd := exec.Command("/bin/sh", "-ec", initScript)
	cmd.Dir = b.dir
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "container=other"}
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWNET | unix.CLONE_NEWPID |
			unix.CLONE_NEWIPC | unix.CLONE_NEWUTS | unix.CLONE_NEWCGROUP,
		UidMappings:                ids,
		GidMappings:                ids,
		GidMappingsEnableSetgroups: true,
		Credential:                 &syscall.Credential{},
		UseCgroupFD:                true,
		CgroupFD:                   int(cgroup.Fd()),
		Setsid:                     true,
	}
	if !b.kept {
		cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return cmd, os.WriteFile(b.path("enter"), fmt.Appendf(nil, enterScript, b.cgroup(), cmd.Process.Pid), 0o700)
}

// cgroup returns the folder of the only cgroup that the box sees.
func (b *Box) cgroup() string {
	parent := "/sys/fs/cgroup/unified" // on a machine that also has version 1
	if _, err := os.Stat(parent); err != nil {
		parent = filepath.Dir(parent)
	}
	return filepath.Join(parent, "streamd-"+filepath.Base(b.dir))
}

func (b *Box) makeCgroup() (*os.File, error) {
	if err := errors.Join(b.removeCgroup(), os.Mkdir(b.cgroup(), 0o755)); err != nil {
		return nil, err
	}
	for _, name := range []string{".", "cgroup.procs", "cgroup.subtree_control", "cgroup.threads"} {
		if err := os.Chown(filepath.Join(b.cgroup(), name), firstID, firstID); err != nil {
			return nil, err
		}
	}
	return os.Open(b.cgroup())
}

// removeCgroup fails while a process of the box runs.
func (b *Box) removeCgroup() error {
	var folders []string
	err := filepath.WalkDir(b.cgroup(), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			folders = append(folders, path)
		}
		return nil
	})
	for _, folder := range slices.Backward(folders) {
		err = errors.Join(err, os.Remove(folder))
	}
	return err
}
