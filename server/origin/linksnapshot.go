package origin

import (
	"bytes"
	"errors"
	"io"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/streamd/streamd/rdb"
)

// snapshot passes the keys of the source's snapshot to the sink. If the sink already has a complete
// copy, that copy stays until the new snapshot has fully arrived and is known to be intact.
func (c *conversation) snapshot(hasCopy bool) error {
	data, err := c.frame()
	if err != nil {
		return err
	}
	data = counter{data, &c.link.progress.loaded}
	if hasCopy {
		file, err := c.keep(data)
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }()
		data = counter{file, &c.link.progress.loaded}
	}
	file, err := c.link.open(data)
	if err != nil {
		return c.unreadable(err)
	}
	if err := c.sink.Begin(true); err != nil {
		return err
	}
	for {
		part, err := file.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return c.unreadable(err)
		}
		c.item = Item{Part: part}
		if err := c.sink.Take(&c.item); err != nil {
			return err
		}
	}
	if _, err := io.Copy(io.Discard, data); err != nil { // up to the mark
		return err
	}
	if db, err := strconv.Atoi(file.Notes()["repl-stream-db"]); err == nil {
		c.at.DB = max(db, 0)
	}
	return c.sink.Loaded(c.at, file.Libraries())
}

func (l *Link) open(snapshot io.Reader) (*rdb.File, error) {
	file, err := rdb.NewFile(snapshot)
	if err == nil {
		file.WithoutShortLengths = l.BesideOldNodes
	}
	return file, err
}

// unreadable converts an error of package rdb to the error that Follow returns.
func (c *conversation) unreadable(err error) error {
	if c.in.err != nil {
		return c.in.err
	}
	if errors.As(err, new(rdb.UnknownError)) || errors.As(err, new(rdb.FormError)) {
		return c.link.refused("its snapshot cannot be read: %v", err)
	}
	if c.link.BesideOldNodes {
		return c.link.unavailable("its snapshot cannot be read: %v. Some streams need feature level 8: upgrade all nodes", err)
	}
	return c.link.unavailable("its snapshot cannot be read: %v", err)
}

// frame reads the line before a snapshot, and returns a reader that ends with the snapshot.
//
//	$<length> snapshot
//	$EOF:<mark> snapshot mark
func (c *conversation) frame() (io.Reader, error) {
	line, err := c.in.line()
	if err != nil {
		return nil, err
	}
	if mark, ok := strings.CutPrefix(line, "$EOF:"); ok && len(mark) == 40 {
		c.link.progress.load(0)
		return &eofMarkReader{in: &c.in, mark: []byte(mark)}, nil
	}
	length, ok := strings.CutPrefix(line, "$")
	size, err := strconv.ParseInt(length, 10, 64)
	if !ok || err != nil || size < 0 {
		return nil, c.link.unavailable("instead of a snapshot it sends %q", line)
	}
	c.link.progress.load(size)
	return io.LimitReader(&c.in, size), nil
}

// counter counts the bytes that are read.
type counter struct {
	io.Reader
	bytes *atomic.Int64
}

func (c counter) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

// eofMarkReader reads a snapshot of unknown length, which ends with an EOF mark.
type eofMarkReader struct {
	in    *input
	mark  []byte
	clean int  // number of buffered bytes known to belong to the snapshot
	ended bool // the mark follows the clean bytes
}

// Read returns bytes of the snapshot, and io.EOF at the mark.
func (m *eofMarkReader) Read(b []byte) (int, error) {
	for m.clean == 0 {
		if m.ended {
			m.in.at += len(m.mark)
			m.mark = nil
			return 0, io.EOF
		}
		rest := m.in.buf[m.in.at:]
		if i := bytes.Index(rest, m.mark); i >= 0 {
			m.clean, m.ended = i, true
		} else {
			m.clean = max(len(rest)-len(m.mark)+1, 0)
			if m.clean == 0 {
				if err := m.in.more(1); err != nil {
					return 0, err
				}
			}
		}
	}
	n := copy(b, m.in.buf[m.in.at:m.in.at+m.clean])
	m.in.at += n
	m.clean -= n
	return n, nil
}
