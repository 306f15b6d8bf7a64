package rdbsync

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/streamd/streamd/aof"
)

const (
	spoolMemoryBytes = 1 << 20
	// logRoomBytes of the disk stay free for the log.
	logRoomBytes = 256 << 20
)

// spool stores the small keys: in memory if they are few, else in a file without a name.
type spool struct {
	dir     string
	file    *os.File
	filed   int64
	waiting []byte
}

func (s *spool) size() int64 { return s.filed + int64(len(s.waiting)) }

func (s *spool) add(b []byte) (err error) {
	s.waiting = append(s.waiting, b...)
	if len(s.waiting) < spoolMemoryBytes {
		return nil
	}
	if s.file == nil {
		// Startup deletes files with this name, in case the process ends before the file is
		// unlinked.
		s.file, err = os.CreateTemp(s.dir, "received-*.tmp")
		if err != nil && !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT) {
			// This transfer may rescue the data of a lost directory.
			s.dir = os.TempDir()
			s.file, _ = os.CreateTemp(s.dir, "received-*.tmp")
		}
		if s.file == nil {
			return err
		}
		_ = os.Remove(s.file.Name())
	}
	return s.finish()
}

// finish moves the waiting bytes to the file, if there is one.
func (s *spool) finish() error {
	if s.file == nil {
		return nil
	}
	if free, _, ok := aof.DiskSpace(s.dir); ok && free < logRoomBytes+int64(len(s.waiting)) {
		return fmt.Errorf("%s has no room for a temporary copy of the small keys", s.dir)
	}
	_, err := s.file.Write(s.waiting)
	s.filed, s.waiting = s.size(), s.waiting[:0]
	return err
}

// section reads a part, after finish.
func (s *spool) section(from, to int64) io.Reader {
	if s.file == nil {
		return bytes.NewReader(s.waiting[from:to])
	}
	return io.NewSectionReader(s.file, from, to-from)
}

func (s *spool) reset() {
	if s.file != nil {
		_ = s.file.Close() // this deletes it
	}
	*s = spool{dir: s.dir}
}
