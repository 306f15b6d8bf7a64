package origin

import (
	"errors"
	"io"
	"os"
)

// keptFile is a temporary file that a snapshot is written to.
type keptFile struct {
	*os.File
	room    func(bytes int64) bool // Link.SpoolRoom
	size    int64
	allowed int64 // size up to which there is room
	err     error // error of the first failed write
}

// Write implements io.Writer.
func (f *keptFile) Write(b []byte) (n int, err error) {
	f.size += int64(len(b))
	switch {
	case f.err != nil:
		return 0, f.err
	case f.size > f.allowed && f.room != nil && !f.room(spoolSegment):
		f.err = errors.New("there is not enough room")
		return 0, f.err
	case f.size > f.allowed:
		f.allowed += spoolSegment
	}
	n, f.err = f.File.Write(b)
	return n, f.err
}

// keep writes a snapshot to a temporary file, and parses it on the way. It returns an error if the
// snapshot is damaged or has an unknown format. The returned file is positioned at its start.
func (c *conversation) keep(data io.Reader) (*os.File, error) {
	file, err := os.CreateTemp(c.link.SpoolDir, "received-*.tmp")
	if err != nil {
		return nil, c.unkept(err)
	}
	_ = os.Remove(file.Name()) // the open file lives on, and a crash leaves nothing behind
	kept := &keptFile{File: file, room: c.link.SpoolRoom}
	err = c.link.readThrough(io.TeeReader(data, kept))
	if err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err == nil {
		c.link.progress.load(kept.size)
		return file, nil
	}
	_ = file.Close()
	if kept.err != nil {
		return nil, c.unkept(kept.err)
	}
	return nil, c.unreadable(err)
}

func (c *conversation) unkept(err error) error {
	return c.link.unavailable("its snapshot cannot go to a temporary file, and so not replace the data here: %v", err)
}

// readThrough parses a snapshot to its end, and discards any bytes after it.
func (l *Link) readThrough(data io.Reader) error {
	file, err := l.open(data)
	for err == nil {
		_, err = file.Next()
	}
	if err == io.EOF {
		_, err = io.Copy(io.Discard, data)
	}
	return err
}
