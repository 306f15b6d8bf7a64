package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// Files travel on connections of their own, so they block neither Raft nor calls. A connection
// carries one file at a time, and TCP's flow control slows the sender:
//
//	asking side     request (the file's name)
//	answering side  answer (data), answer (data), …, answer (no data); or a refusal at any point
const fileChunkBytes = 128 << 10

// ErrNoFile says that a node has no intact copy of a file. Its text is part of the protocol.
var ErrNoFile = errors.New("no sound copy")

// FileConn fetches files from one node. It belongs to one goroutine.
type FileConn struct {
	net  *Net
	out  wireConn
	in   *wireReader
	stop func() bool
	rest []byte // unread data of the last answer
	end  error  // why the current file has no further answers; io.EOF if it is complete
}

// DialFiles connects to a node of feature level 4 or higher. The connection ends with ctx.
func (n *Net) DialFiles(ctx context.Context, id string) (*FileConn, error) {
	within, cancel := context.WithTimeout(ctx, n.limits.DialTimeout)
	defer cancel()
	conn, w, err := n.dial(within, linkKey{node: id, class: classFiles}, "")
	if err != nil {
		return nil, err
	}
	limit := n.frameLimit(classFiles)
	c := &FileConn{net: n, in: newWireReader(conn, limit)}
	c.out = wireConn{conn: conn, self: n.options.NodeID, peer: []byte(w.node), limit: limit, queue: limit, count: &n.traffic}
	c.stop = context.AfterFunc(ctx, func() { c.out.end(ctx.Err()) })
	return c, nil
}

// Close ends the connection. It may be called twice.
func (c *FileConn) Close() {
	c.stop()
	c.out.end(ErrClosed)
}

// Fetch asks for a file and passes its bytes to take, which must read all of them. After an error
// other than ErrNoFile, the connection is of no further use.
func (c *FileConn) Fetch(name []byte, take func(io.Reader) error) error {
	if err := c.out.send(wireHead{kind: rpcFile}, &bytesMessage{name}); err != nil {
		return err
	}
	c.end = c.next()
	if c.end != nil && c.end != io.EOF {
		return c.end
	}
	err := take(fileReader{c})
	switch {
	case c.end == io.EOF:
		return err
	case c.end != nil:
		return c.end
	case err == nil:
		return fmt.Errorf("%w: data behind the end of a file", errWirePayload)
	}
	return err
}

// next reads one answer.
func (c *FileConn) next() error {
	if err := c.out.conn.SetReadDeadline(time.Now().Add(c.net.limits.RequestTimeout)); err != nil {
		return err
	}
	h, payload, err := c.in.next(func(wireHead) bool { return false })
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	if err != nil {
		return err
	}
	c.net.traffic.receive(h)
	if h.kind != rpcFile || !h.answer || len(payload) == 0 {
		return fmt.Errorf("%w: %s", errWirePayload, h.kind)
	}
	switch status, data := payload[0], payload[1:]; {
	case status != answerDone && string(data) == ErrNoFile.Error():
		return ErrNoFile
	case status != answerDone:
		return fmt.Errorf("%w: %s", ErrRefused, printable(data))
	case len(data) == 0:
		return io.EOF
	default:
		c.rest = data
		return nil
	}
}

// fileReader reads the file that a connection is receiving.
type fileReader struct{ c *FileConn }

func (r fileReader) Read(b []byte) (int, error) {
	c := r.c
	for len(c.rest) == 0 {
		if c.end != nil {
			return 0, c.end
		}
		c.end = c.next()
	}
	n := copy(b, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}

// files answers the requests of a FileConn.
func (c *inConn) files(r *wireReader) error {
	var chunk []byte
	for {
		if err := c.conn.SetReadDeadline(time.Now().Add(c.net.limits.SnapshotStall)); err != nil {
			return err
		}
		h, name, err := r.next(func(wireHead) bool { return false })
		if err != nil {
			return err
		}
		c.count.receive(h)
		if h.kind != rpcFile || h.answer {
			return fmt.Errorf("%w: %s on a %s connection", errWirePayload, h.kind, c.class)
		}
		if chunk == nil {
			chunk = make([]byte, fileChunkBytes)
		}
		h.answer = true
		if err := c.sendFile(h, name, chunk); err != nil {
			c.reply(h, err)
		}
	}
}

func (c *inConn) sendFile(h wireHead, name, chunk []byte) error {
	if c.net.options.OpenFile == nil {
		return ErrNoFile
	}
	f, err := c.net.options.OpenFile(name)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it was only read
	for {
		n, err := io.ReadAtLeast(f, chunk, 1)
		if err != nil && err != io.EOF {
			return err
		}
		if err := c.send(h, &bytesMessage{chunk[:n]}); err != nil || n == 0 {
			return err
		}
	}
}
