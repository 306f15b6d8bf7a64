package aof

import (
	"crypto/sha256"
	"errors"
	"io"
)

// WriteSealed writes to a stream the bytes that CreateSealed would write to a file. fill writes the
// body.
func WriteSealed(to io.Writer, createdMS int64, fill func(io.Writer) error) error {
	w := &SnapshotFile{
		file: &pipeFile{to: to}, info: SnapshotInfo{CreatedMS: createdMS}, digest: sha256.New(),
		buf: make([]byte, chunkHeaderSize, chunkHeaderSize+chunkSize),
	}
	w.begin()
	if err := fill(w); err != nil {
		return err
	}
	return w.finish()
}

// ReadSealed is ReadSnapshot for a stream of a known size. BodySize fails, and Close does nothing.
func ReadSealed(from io.Reader, size int64, name string) (*SnapshotReader, error) {
	return ReadSnapshot(&pipeFile{from: from, size: size}, name)
}

// pipeFile is a File that is either read or written, from front to back.
type pipeFile struct {
	from     io.Reader
	to       io.Writer
	at, size int64
}

func (f *pipeFile) ReadAt(p []byte, at int64) (int, error) {
	if at != f.at {
		return 0, errors.ErrUnsupported
	}
	n, err := io.ReadFull(f.from, p)
	f.at += int64(n)
	return n, err
}

func (f *pipeFile) WriteAt(p []byte, _ int64) (int, error) { return f.to.Write(p) }
func (f *pipeFile) Size() (int64, error)                   { return f.size, nil }
func (*pipeFile) Allocate(int64) error                     { return errors.ErrUnsupported }
func (*pipeFile) Sync() error                              { return nil }
func (*pipeFile) Close() error                             { return nil }
