package aof

import (
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Deleting a large file can take hundreds of milliseconds. If the file system tells the disk about
// the freed blocks (the mount option discard), all syncs wait as long. So the name of such a file
// is removed at once, and a goroutine frees its blocks in steps.
const (
	discardStep = 2 << 20
	// discardRest is how many times as long as a step took the disk is left to others.
	discardRest = 3
	// With more than maxDiscards files waiting, a further one is freed at once.
	maxDiscards = 32
	// A file is also freed at once unless the disk has discardRoom free, besides as many bytes as
	// wait to be freed.
	discardRoom = 4 << 30
)

// Discard removes a file that a snapshot has replaced, and may free its space a few seconds later.
// After a power cut the file can be back, and shorter.
func Discard(fsys FS, path string) error {
	if o, ok := fsys.(*osFS); ok {
		return o.discards.remove(path)
	}
	return fsys.Remove(path)
}

// discards is a queue of open files without names. A goroutine runs while it is not empty.
type discards struct {
	mu    sync.Mutex // guards the fields below
	files []discarded
}

type discarded struct {
	file *os.File
	size int64
}

func (d *discards) remove(path string) error {
	f, err := os.OpenFile(path, os.O_RDWR|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return os.Remove(path)
	}
	err = os.Remove(path)
	size, _ := osFile{f}.Size() // 0 after an error
	free, _, _ := DiskSpace(filepath.Dir(path))
	if err != nil || size <= discardStep || !lastReference(f) || !d.add(discarded{f, size}, free) {
		_ = f.Close() // nothing was written
	}
	return err
}

// add queues a file, and reports whether the limits allow that.
func (d *discards) add(f discarded, freeBytes int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	waiting := f.size
	for _, other := range d.files {
		waiting += other.size
	}
	if len(d.files) >= maxDiscards || freeBytes < discardRoom+waiting {
		return false
	}
	d.files = append(d.files, f)
	if len(d.files) == 1 {
		go d.run(f)
	}
	return true
}

func (d *discards) run(f discarded) {
	for more := true; more; f, more = d.next() {
		f.free()
	}
}

// next drops the first file from the queue, and returns the one after it.
func (d *discards) next() (f discarded, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.files = d.files[1:]
	if len(d.files) == 0 {
		return discarded{}, false
	}
	return d.files[0], true
}

// free shortens the file step by step. Closing it frees the rest, also after an error.
func (f discarded) free() {
	defer func() { _ = f.file.Close() }()
	for size := (f.size - 1) / discardStep * discardStep; size > 0; size -= discardStep {
		began := time.Now()
		if f.file.Truncate(size) != nil {
			return
		}
		time.Sleep(min(discardRest*time.Since(began), maxRest))
	}
}
