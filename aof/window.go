package aof

import (
	"os"
	"runtime/debug"
)

const (
	// windowBytes is how much of a segment is mapped at a time.
	windowBytes = 64 << 10
	// windowFrame is the longest frame that is copied to the window. For longer ones a write costs
	// less than the page faults.
	windowFrame = 2 << 10
	// windowAfter is how many short frames must come in a row before mapping a window pays off.
	windowAfter = 16
)

// mapper is a File that can be mapped into memory.
type mapper interface {
	// Map returns the bytes [from, from+size) of the file, whose pages must exist. from is a
	// multiple of the page size.
	Map(from int64, size int) ([]byte, error)
	// Unmap ends the mapping. The kernel keeps everything that was written.
	Unmap([]byte)
}

// window maps the part of a segment after its tail. Frames that are copied there are as safe as
// written ones: they are in the kernel's cache, so they survive the process, and the next sync
// includes them. But copying needs no system call, which is most of the cost of a short frame.
//
// A window does not help where every frame is synced: after each sync the first change of a page is
// a fault, which costs as much as a write. Guarded by Log.mu.
type window struct {
	file  mapper // nil while there is no window
	bytes []byte
	from  int64 // offset of bytes in the file
	short int   // number of short frames in a row, while there is no window
	never bool  // mapping has failed, and is not tried again
}

// put copies a frame to its place in the window. If it returns false, the frame has to be written.
func (w *window) put(s *segment, frame []byte) bool {
	if len(frame) > windowFrame {
		w.short = 0
		return false
	}
	if end := s.tail + int64(len(frame)); w.file == nil || s.tail < w.from || end > w.from+int64(len(w.bytes)) {
		w.close()
		if w.short++; w.never || w.short < windowAfter || end > s.size {
			return false
		}
		if !w.open(s) {
			w.never = true
			return false
		}
	}
	return w.copy(frame, s.tail)
}

// open maps the part of a segment from its tail on. It first writes zeros after the tail. The disk
// has zeros there already, but the write saves the kernel from reading these pages.
func (w *window) open(s *segment) bool {
	f, ok := s.file.(mapper)
	if !ok {
		return false
	}
	page := int64(os.Getpagesize())
	from := s.tail / page * page
	size := min(windowBytes, s.size-from)
	if behind := min(page, size); behind < size {
		if _, err := s.file.WriteAt(zeros[:size-behind], from+behind); err != nil {
			return false
		}
	}
	b, err := f.Map(from, int(size))
	if err != nil {
		return false
	}
	w.file, w.bytes, w.from = f, b, from
	return true
}

// close ends the window. It must be called before the next segment begins, because a mapped file
// keeps its disk space after it was removed.
func (w *window) close() {
	if w.file != nil {
		w.file.Unmap(w.bytes)
		w.file, w.bytes = nil, nil
	}
}

// copy copies a frame to its place in the file, and returns false if that is not possible. Writing
// to mapped memory causes a fault if somebody has truncated the file, or if the disk cannot read a
// page. The caller then falls back to a normal write, which reports the error.
func (w *window) copy(frame []byte, at int64) (ok bool) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		switch fault := recover().(type) {
		case nil:
		case interface{ Addr() uintptr }:
			ok = false
			w.close()
		default:
			panic(fault)
		}
	}()
	copy(w.bytes[at-w.from:], frame)
	return true
}
