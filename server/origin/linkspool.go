package origin

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"
)

const (
	spoolMemory  = 8 << 20   // most bytes in memory
	spoolRead    = 256 << 10 // most bytes to read from the connection at once
	spoolSegment = 64 << 20  // a temporary file is full once it reaches this size
)

// spool buffers the bytes from a connection until they are read. A primary buffers only a limited
// amount for a slow replica, so receive keeps reading however slow Read is. Up to 8 MiB wait in
// memory, and the rest waits in temporary files. If the files cannot be written, receive waits for
// Read.
//
//	connection ─▶ receive ─┬─▶ ring ───────────────────────┬─▶ Read
//	                       └─▶ segments, if ring is full ──┘
//
// One goroutine calls receive, and another goroutine calls Read.
type spool struct {
	dir  string
	room func(bytes int64) bool // Link.SpoolRoom

	mu       sync.Mutex // guards the fields below; never held during disk I/O
	changed  sync.Cond
	ring     []byte     // grows to spoolMemory
	first    int        // index of the oldest byte in ring
	length   int        // bytes in ring
	segments []*segment // files with the bytes that follow the bytes in ring
	received int64      // total bytes received
	heard    time.Time  // when the last byte arrived
	err      error      // the error that ended receive
	unfiled  error      // the file error that made receive wait for Read
	waitedAt int64      // value of received when unfiled was set
	stopped  bool       // stop was called
}

// segment is a temporary file. receive appends to the last segment until it is full, and deletes
// that segment if Read has caught up. Read deletes a full segment after reading it.
type segment struct {
	file       *os.File
	read, size int64
}

func newSpool(dir string, room func(int64) bool) *spool {
	s := &spool{dir: dir, room: room, ring: make([]byte, spoolRead), heard: time.Now()}
	s.changed.L = &s.mu
	return s
}

// receive reads from the connection until that fails.
func (s *spool) receive(from io.Reader) {
	var aside []byte // bytes for a file
	for {
		into := s.free()
		inRing := into != nil
		if !inRing {
			if aside == nil {
				aside = make([]byte, spoolRead)
			}
			into = aside
		}
		n, err := from.Read(into)
		if n > 0 && !inRing {
			s.spill(into[:n])
			n = 0
		}
		s.mu.Lock()
		s.length += n
		s.count(n)
		s.err = s.explained(err)
		s.mu.Unlock()
		s.changed.Broadcast()
		if err != nil {
			return
		}
	}
}

// explained adds a likely cause to a connection error if receive recently had to wait for Read: a
// primary disconnects a replica that reads too slowly. The caller holds mu.
func (s *spool) explained(err error) error {
	var lost *UnavailableError
	if s.unfiled == nil || s.received-s.waitedAt > spoolMemory || !errors.As(err, &lost) {
		return err
	}
	reason := fmt.Sprintf("%s, perhaps because it had to wait: its data could not go to a temporary file: %v", lost.Reason, s.unfiled)
	return &UnavailableError{lost.Addr, reason, lost.Err}
}

// count notes that n bytes have come. The caller holds mu.
func (s *spool) count(n int) {
	if n > 0 {
		s.received += int64(n)
		s.heard = time.Now()
	}
}

// free returns the part of the ring for the next bytes, nil if they have to go to a file.
func (s *spool) free() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.segments) == 1 && s.segments[0].read == s.segments[0].size {
		s.dropSegment()
	}
	if len(s.segments) > 0 || s.length == spoolMemory {
		return nil
	}
	if s.length == len(s.ring) {
		larger := make([]byte, 2*len(s.ring))
		copy(larger[copy(larger, s.ring[s.first:]):], s.ring[:s.first])
		s.ring, s.first = larger, 0
	}
	from := (s.first + s.length) % len(s.ring)
	to := len(s.ring)
	if from < s.first {
		to = s.first
	}
	return s.ring[from:min(to, from+spoolRead)]
}

// spill appends b to the last temporary file. If that fails, b waits until Read has caught up, and
// then goes to the ring.
func (s *spool) spill(b []byte) {
	last, err := s.lastSegment()
	if err == nil {
		_, err = last.file.WriteAt(b, last.size)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		last.size += int64(len(b))
	} else {
		s.unfiled, s.waitedAt = err, s.received
		for !s.stopped && s.waiting() {
			s.changed.Wait()
		}
		s.first, s.length = 0, copy(s.ring, b)
	}
	s.count(len(b))
}

// lastSegment returns the file to append to, a new one if the last is full.
func (s *spool) lastSegment() (*segment, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.segments); n > 0 && s.segments[n-1].size < spoolSegment {
		return s.segments[n-1], nil
	}
	s.mu.Unlock()
	file, err := s.newFile()
	s.mu.Lock()
	if err != nil {
		return nil, err
	}
	last := &segment{file: file}
	s.segments = append(s.segments, last)
	return last, nil
}

func (s *spool) newFile() (*os.File, error) {
	if s.room != nil && !s.room(spoolSegment) {
		return nil, errors.New("there is not enough room")
	}
	file, err := os.CreateTemp(s.dir, "received-*.tmp")
	if err != nil {
		return nil, err
	}
	_ = os.Remove(file.Name()) // the open file lives on, and a crash leaves nothing behind
	return file, nil
}

// dropSegment deletes the first file. The caller holds mu, which dropSegment releases while it
// closes the file.
func (s *spool) dropSegment() {
	over := s.segments[0].file
	s.segments = s.segments[1:]
	s.mu.Unlock()
	_ = over.Close()
	s.mu.Lock()
}

// waiting reports whether there are bytes to read. The caller holds mu.
func (s *spool) waiting() bool {
	return s.length > 0 || len(s.segments) > 0 && s.segments[0].read < s.segments[0].size
}

// Read returns the next bytes. After the last byte it returns the error of the connection.
func (s *spool) Read(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for !s.waiting() && s.err == nil {
		s.changed.Wait()
	}
	if s.length > 0 {
		n := copy(b, s.ring[s.first:min(s.first+s.length, len(s.ring))])
		s.first = (s.first + n) % len(s.ring)
		s.length -= n
		s.changed.Broadcast()
		return n, nil
	}
	if !s.waiting() {
		return 0, s.err
	}
	from := s.segments[0]
	b = b[:min(int64(len(b)), from.size-from.read)]
	s.mu.Unlock()
	n, err := from.file.ReadAt(b, from.read)
	s.mu.Lock()
	if err != nil {
		return 0, err
	}
	from.read += int64(n)
	if from.read == from.size && from.size >= spoolSegment {
		s.dropSegment()
	}
	s.changed.Broadcast()
	return n, nil
}

// status returns how many bytes have come, and when the last of them came.
func (s *spool) status() (received int64, heard time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.received, s.heard
}

// stop wakes receive if it is waiting for Read, so that it can end.
func (s *spool) stop() {
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	s.changed.Broadcast()
}

// close deletes the temporary files. receive and Read must have returned.
func (s *spool) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.segments) > 0 {
		s.dropSegment()
	}
}
