package bundles

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/streamd/streamd/aof"
)

var (
	// ErrBadCopy is wrapped by the error of Install if the data is not a valid file of the bundle.
	ErrBadCopy = errors.New("the copy is damaged")

	errReadOnly = errors.New("the bundles are open only for reading")
)

// File is the whole file of a bundle, open for reading. It stays readable if the bundle is deleted.
type File struct {
	*io.SectionReader
	io.Closer
}

// Has reports whether a bundle is pending, or has a durable file without known damage.
func (s *Store) Has(name Name) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pending[name] != nil ||
		s.files.get(name).version != 0 && s.damaged[name] == nil && !s.unsynced[name]
}

// OpenFile blocks while it verifies the checksums of a bundle's file, and opens the file for a peer
// or a backup. It does not wait for the healer, since the healers of two nodes may ask each other.
func (s *Store) OpenFile(name Name) (*File, error) {
	s.mu.Lock()
	p, c := s.pending[name], s.compression
	s.mu.Unlock()
	if p != nil {
		var b memoryFile
		size := must(encode(&b, p.Bundle, c, s.cpu))
		return &File{io.NewSectionReader(bytes.NewReader(b), 0, size), io.NopCloser(nil)}, nil
	}
	f, file, err := s.open(name)
	bad := fault{Head, err}
	if err == nil {
		h, faults := file.verify(name, checksums, s.cpu)
		if faults == nil {
			return &File{io.NewSectionReader(f, 0, h.fileBytes()), f}, nil
		}
		bad = faults[0]
		_ = f.Close() // it was only read
	}
	if !isDamage(bad.err) {
		return nil, bad.err
	}
	if s.listed(name) {
		_ = s.Check(name) // logs and records the damage
	}
	return nil, s.damageError(Part{name, bad.block}, bad.err)
}

// OpenHealed is OpenFile, but waits for the healer as a load does.
func (s *Store) OpenHealed(ctx context.Context, name Name) (*File, error) {
	f, err := s.OpenFile(name)
	if bad, ok := errors.AsType[*DamageError](err); ok {
		if err = s.awaitRepair(ctx, bad.Part, time.Now().Add(healWait)); err == nil {
			return s.OpenFile(name)
		}
	}
	return f, err
}

type memoryFile []byte

// WriteAt implements io.WriterAt.
func (m *memoryFile) WriteAt(p []byte, at int64) (int, error) {
	*m = append(*m, make([]byte, max(0, int(at)+len(p)-len(*m)))...)
	return copy((*m)[at:], p), nil
}

// Install blocks while it reads a copy of a bundle's file to its end, verifies it, and makes it
// durable in place of any other file of the bundle.
func (s *Store) Install(name Name, from io.Reader) error {
	if s.options.ReadOnly {
		return errReadOnly
	}
	if s.ctx.Err() != nil {
		return ErrClosed
	}
	defer s.Hold([]Name{name})()
	err := s.create(name, func(f aof.File) (int64, error) {
		size, err := s.receive(f, name, from)
		if err == nil && !s.Has(name) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.unsynced[name] = true
		}
		return size, err
	})
	if err == nil {
		err = s.syncFolder()
	}
	if err != nil {
		return err
	}
	s.mu.Lock()
	delete(s.unsynced, name)
	s.setRows(name, nil)
	healed := s.healed(name)
	s.mu.Unlock()
	if healed {
		s.options.Log.Info("a damaged bundle was replaced by a good copy", "file", s.Path(name))
	}
	return nil
}

// receive copies a file to disk, and reads it back to verify it.
func (s *Store) receive(f aof.File, name Name, from io.Reader) (int64, error) {
	buf, giveBack := borrow(pooledBytes)
	size, err := io.CopyBuffer(io.NewOffsetWriter(f, 0), from, buf)
	giveBack()
	if err != nil {
		return 0, err
	}
	switch h, faults := (reader{f, size}).verify(name, hashes, s.cpu); {
	case faults != nil:
		return 0, fmt.Errorf("%w: %w", ErrBadCopy, faults[0].err)
	case size != h.fileBytes():
		return 0, fmt.Errorf("%w: %d bytes follow its last block", ErrBadCopy, size-h.fileBytes())
	}
	return size, nil
}
