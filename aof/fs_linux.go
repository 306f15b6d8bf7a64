package aof

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// Sync is fdatasync: a log segment has its full size from the start, so times are all that fsync would add.
func (f osFile) Sync() error {
	for {
		// EINTR means that nothing was tried yet, unlike every other error of fdatasync.
		if err := unix.Fdatasync(int(f.Fd())); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// Allocate refuses what does not fit before it takes anything. fallocate gives back what it took of a disk that is too small, but until
// then no other file can grow, however small.
func (f osFile) Allocate(size int64) error {
	if !f.hasRoom(size) {
		return unix.ENOSPC
	}
	for {
		err := unix.Fallocate(int(f.Fd()), 0, 0, size)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.ENOSYS):
			return f.Truncate(size) // no reservation on this file system
		}
		return err
	}
}

// blockBytes returns the unit of a file system's block counts. Bsize is only the best size for a
// transfer, which can be far larger.
func blockBytes(disk *unix.Statfs_t) int64 { return int64(cmp.Or(disk.Frsize, disk.Bsize)) }

// zeroPages is memory for direct writes, whose place has to be a multiple of a page too. It is never written to, so it takes none.
var zeroPages = sync.OnceValues(func() ([]byte, error) {
	return unix.Mmap(-1, 0, zeroWindow, unix.PROT_READ, unix.MAP_ANON|unix.MAP_PRIVATE)
})

// Zero implements zeroer.
func (f osFile) Zero(from, to int64) error {
	zeros, err := zeroPages()
	if err != nil {
		return errors.ErrUnsupported // there is another way
	}
	fd, err := unix.Open(fmt.Sprintf("/proc/self/fd/%d", f.Fd()), unix.O_WRONLY|unix.O_DIRECT|unix.O_CLOEXEC, 0)
	if err != nil {
		return errors.ErrUnsupported // not on this file system
	}
	defer func() { _ = unix.Close(fd) }() // what was written is synced through f
	for from < to {
		n, err := unix.Pwrite(fd, zeros[:min(int64(len(zeros)), to-from)], from)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.EINVAL):
			return errors.ErrUnsupported // not on this file system, or in larger units
		case err != nil:
			return err
		}
		from += int64(n)
	}
	return nil
}

// DataEnd implements sparse. What was only allocated is a hole, until it is read: then the kernel has zeros for it.
func (f osFile) DataEnd(size int64) int64 {
	end := int64(0)
	for end < size {
		data, err := unix.Seek(int(f.Fd()), end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return end
		}
		hole := int64(0)
		if err == nil {
			hole, err = unix.Seek(int(f.Fd()), data, unix.SEEK_HOLE)
		}
		if err != nil || hole <= end {
			return size // this file system does not tell
		}
		end = hole
	}
	return size
}

// Forget implements sparse. It is only for speed, so it need not succeed.
func (f osFile) Forget(end int64) { _ = unix.Fadvise(int(f.Fd()), end, 0, unix.FADV_DONTNEED) }

// Evict implements evicter. Unlike a call that waits for the disk, it consumes no write error, so
// the next Sync still reports one.
func (f osFile) Evict(end int64) { _ = unix.Fadvise(int(f.Fd()), 0, end, unix.FADV_DONTNEED) }

// CopiesOnWrite implements copier. It leaves out ZFS, where no space can be allocated in advance.
func (*osFS) CopiesOnWrite(dir string) bool {
	var disk unix.Statfs_t
	return unix.Statfs(dir, &disk) == nil && uint32(disk.Type) == unix.BTRFS_SUPER_MAGIC
}

// lastReference reports whether a file has no name and no other descriptor, in any process. A
// backup may still read a replaced file, or have a hard link to it. The kernel grants a write lease
// only to the sole user of a file.
func lastReference(f *os.File) bool {
	var stat unix.Stat_t
	if unix.Fstat(int(f.Fd()), &stat) != nil || stat.Nlink > 0 {
		return false
	}
	if _, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		return false
	}
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK)
	return err == nil
}
