package aof

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"
)

// OS is the real file system.
func OS() FS { return &osFS{held: map[string]*os.File{}} }

type osFS struct {
	mu sync.Mutex // guards held
	// held are the directories that have a lock here. They stay open, so that they can be synced when the process has run out of
	// descriptors: a new segment whose name may not last would be the end of the log.
	held map[string]*os.File

	discards discards
}

type osFile struct{ *os.File }

func (*osFS) Open(path string, write bool) (File, error) {
	flag := os.O_RDONLY
	if write {
		flag = os.O_RDWR
	}
	f, err := os.OpenFile(path, flag|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if errors.Is(err, unix.ELOOP) {
		return nil, fmt.Errorf("%s is a symbolic link, which is not followed", path)
	}
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file", path)
	}
	if err != nil {
		_ = f.Close()
		return nil, err
	}
	return osFile{f}, nil
}

func (*osFS) Create(path string) (File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	GiveAway(f)
	return osFile{f}, nil
}

func (*osFS) Rename(from, to string) error { return os.Rename(from, to) }
func (*osFS) Remove(path string) error     { return os.Remove(path) }

func (o *osFS) MkdirAll(path string) error {
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		return fmt.Errorf("%s is not a directory", path)
	} else if err == nil || !errors.Is(err, os.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(path)
	if err := o.MkdirAll(parent); err != nil {
		return err
	}
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	if uid, gid, ok := ownerBeside(path); ok {
		_ = os.Lchown(path, uid, gid) // as in GiveAway
	}
	return o.SyncDir(parent)
}

func (*osFS) ReadDir(path string) ([]Entry, error) {
	list, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	entries := make([]Entry, 0, len(list))
	for _, d := range list {
		info, err := d.Info()
		if errors.Is(err, os.ErrNotExist) {
			continue // gone since the directory was read
		}
		if err != nil {
			return nil, err
		}
		if d.Type()&(os.ModeSocket|os.ModeNamedPipe) != 0 {
			continue // there is no data in it
		}
		entries = append(entries, Entry{Name: d.Name(), Size: info.Size(), Dir: d.IsDir()})
	}
	return entries, nil
}

func (o *osFS) SyncDir(path string) error {
	o.mu.Lock()
	d := o.held[filepath.Clean(path)]
	o.mu.Unlock()
	if d != nil {
		return d.Sync()
	}
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	err = d.Sync()
	return errors.Join(err, d.Close())
}

func (o *osFS) Lock(path string) (io.Closer, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = f.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("%w (%s is locked)", ErrLocked, path)
		}
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	GiveAway(f)
	dir := filepath.Dir(path)
	d, err := os.Open(dir)
	if err != nil {
		_ = f.Close()
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.held[dir] = d
	return &osLock{fs: o, file: f, dir: d}, nil
}

// osLock is a lock, and the directory that is kept open with it.
type osLock struct {
	fs        *osFS
	file, dir *os.File
}

// Close implements io.Closer.
func (l *osLock) Close() error {
	l.fs.mu.Lock()
	defer l.fs.mu.Unlock()
	if l.fs.held[l.dir.Name()] == l.dir {
		delete(l.fs.held, l.dir.Name())
	}
	return errors.Join(l.dir.Close(), l.file.Close())
}

func (f osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// smallFilesRoom stays free when a segment is allocated: for the log's base, votes and configurations, without which a node cannot go on.
const smallFilesRoom = 1 << 20

// hasRoom tells whether the file can be so long on its file system. One that does not tell has room.
func (f osFile) hasRoom(size int64) bool {
	var disk unix.Statfs_t
	var file unix.Stat_t
	if unix.Fstatfs(int(f.Fd()), &disk) != nil || unix.Fstat(int(f.Fd()), &file) != nil || disk.Blocks == 0 {
		return true
	}
	return size <= available(&disk)+file.Blocks*512-smallFilesRoom
}

// DiskSpace returns the available bytes and the size of a directory's file system, as df shows
// them. ok is false if the system does not tell.
func DiskSpace(dir string) (free, size int64, ok bool) {
	var disk unix.Statfs_t
	if unix.Statfs(dir, &disk) != nil || disk.Blocks == 0 {
		return 0, 0, false
	}
	return available(&disk), int64(disk.Blocks) * blockBytes(&disk), true
}

// available returns the bytes that df calls available. Blocks that are reserved for root never
// count, because root cannot use them in a user namespace or on btrfs. FreeBSD reports a negative
// number while they are in use.
func available(disk *unix.Statfs_t) int64 {
	return max(int64(disk.Bavail), 0) * blockBytes(disk)
}
