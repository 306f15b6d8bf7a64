//go:build linux

package torture

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/tests/suite"
)

// diskKind is what a node writes to.
type diskKind string

const (
	plain diskKind = "directory"
	image diskKind = "ext4 image" // its power can be cut
	small diskKind = "tmpfs"      // it can be filled
)

// disk is where one node keeps its data, below dir.
type disk struct {
	kind diskKind
	dir  string
	file string // of an image
}

const (
	imageBytes = 1 << 30 // sparse
	smallBytes = 128 << 20
)

// newDisk makes an empty disk, which is removed with the test.
func newDisk(t testing.TB, kind diskKind, root, name string) *disk {
	t.Helper()
	d := &disk{kind: kind, dir: filepath.Join(root, name), file: filepath.Join(root, name+".img")}
	if err := os.Mkdir(d.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if kind == image {
		f, err := os.Create(d.file)
		if err == nil {
			err = errors.Join(f.Truncate(imageBytes), f.Close())
		}
		if err == nil {
			_, err = run("", "mkfs.ext4", "-q", "-F", d.file)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := d.mount(); err != nil {
		suite.Missing(t, fmt.Sprintf("file systems cannot be mounted here: %v", err))
	}
	t.Cleanup(d.unmount)
	return d
}

func (d *disk) mount() error {
	switch d.kind {
	case image:
		_, err := run("", "mount", "-o", "loop", d.file, d.dir)
		return err
	case small:
		return unix.Mount("tmpfs", d.dir, "tmpfs", 0, fmt.Sprint("size=", smallBytes))
	}
	return nil
}

func (d *disk) unmount() {
	if d.kind != plain {
		_ = unix.Unmount(d.dir, unix.MNT_DETACH)
	}
}

// data is the node's directory.
func (d *disk) data() string { return filepath.Join(d.dir, "data") }

// wipe loses everything, as a new disk in the place of a broken one.
func (d *disk) wipe() error {
	return errors.Join(os.RemoveAll(d.data()), os.RemoveAll(d.ballast()))
}

// powerOff makes the file system lose, from this instant on, all that was not synced; powerOn brings back what is left.
func (d *disk) powerOff() error {
	dir, err := os.Open(d.dir)
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	const (
		shutdown   = 0x8004587d // EXT4_IOC_SHUTDOWN
		noLogFlush = 2
	)
	how := uint32(noLogFlush)
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, dir.Fd(), shutdown, uintptr(unsafe.Pointer(&how))); errno != 0 {
		return fmt.Errorf("shut down %s: %w", d.dir, errno)
	}
	return nil
}

// powerOn is called when no process has files there any more.
func (d *disk) powerOn() error {
	if err := unix.Unmount(d.dir, 0); err != nil {
		return fmt.Errorf("unmount %s: %w", d.dir, err)
	}
	// A mount namespace that was made meanwhile, as by tests/packaging, keeps the dead file system
	// alive, and mount would return it. Removing the mount point detaches it in all namespaces.
	if err := errors.Join(os.Remove(d.dir), os.Mkdir(d.dir, 0o700)); err != nil {
		return err
	}
	for began := time.Now(); time.Since(began) < time.Minute; wait(10 * time.Millisecond) {
		if devices, err := run("", "losetup", "--associated", d.file); err != nil {
			return err
		} else if devices == "" {
			return d.mount()
		}
	}
	return fmt.Errorf("%s stays in use", d.file)
}

// freeze makes all writes to an image hang until thaw.
func (d *disk) freeze() error {
	if _, err := run("", "mountpoint", d.dir); err != nil {
		return err // fsfreeze would stop the machine's own file system
	}
	_, err := run("", "fsfreeze", "--freeze", d.dir)
	return err
}

// thaw ends a freeze, if there is one.
func thaw(dir string) { _, _ = run("", "fsfreeze", "--unfreeze", dir) }

func (d *disk) ballast() string { return filepath.Join(d.dir, "ballast") }

// fill leaves the node no room but what it has reserved already.
func (d *disk) fill() error {
	f, err := os.Create(d.ballast())
	if err != nil {
		return err
	}
	_, err = io.Copy(f, io.LimitReader(zeros{}, 2*smallBytes))
	if close := f.Close(); close != nil && !errors.Is(close, unix.ENOSPC) {
		return close
	}
	switch {
	case errors.Is(err, unix.ENOSPC):
		return nil
	case err == nil:
		err = errors.New("the disk does not get full")
	}
	return err
}

// empty gives back the room that fill took.
func (d *disk) empty() error { return os.Remove(d.ballast()) }

// zeros is an endless source.
type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// TestPowerCut: what a cut of the power takes is what was not synced, so that the test of the cluster is one.
func TestPowerCut(t *testing.T) {
	needs(t, "mkfs.ext4", "mount")
	d := newDisk(t, image, t.TempDir(), "disk")
	container := exec.CommandContext(t.Context(), "sleep", "60") // its copy of the mount must not matter
	container.SysProcAttr = &unix.SysProcAttr{Unshareflags: unix.CLONE_NEWNS}
	if err := container.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = container.Wait() }) // the end of the test kills it
	f, err := os.Create(filepath.Join(d.dir, "file"))
	if err != nil {
		t.Fatal(err)
	}
	write := func(n int) {
		if _, err := f.Write(make([]byte, n)); err != nil {
			t.Fatal(err)
		}
	}
	write(550)
	if err := f.Sync(); err != nil {
		t.Fatal(err)
	}
	write(60000)
	if err := errors.Join(os.WriteFile(filepath.Join(d.dir, "unsynced"), nil, 0o600), d.powerOff(), f.Close(), d.powerOn()); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(f.Name()); err != nil || info.Size() != 550 {
		t.Errorf("the file has %v bytes, want 550 (%v)", info.Size(), err)
	}
	if _, err := os.Stat(filepath.Join(d.dir, "unsynced")); err == nil {
		t.Error("a file outlived the cut that was not synced")
	}
}
