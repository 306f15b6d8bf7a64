package connect

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"

	"github.com/streamd/streamd/resp"
)

// Next reads the next part of a reply, so that a long reply needs no memory. For an array it
// returns the length, and the elements follow. For a string, a status or a number it appends the
// text to dst. For a null, n is -1. An error reply is returned as a resp.Error.
func (c *Client) Next(dst []byte) (text []byte, n int, err error) { return c.next(dst, true) }

// Scalars sends a command once, and returns the names and values of its reply. It passes over the
// values that are arrays, such as the entries in XINFO STREAM, which may be huge.
func (c *Client) Scalars(words ...string) (map[string]string, error) {
	if err := c.Send(resp.AppendRequest(nil, words...)); err != nil {
		return nil, err
	}
	_, parts, err := c.Next(nil)
	if err != nil {
		return nil, err
	}
	pairs := map[string]string{}
	name := ""
	for i := range parts {
		text, nested, err := c.Next(nil)
		if err == nil {
			err = c.skip(nested)
		}
		if err != nil {
			return nil, c.closeAfter(err)
		}
		if i%2 == 0 {
			name = string(text)
		} else {
			pairs[name] = string(text)
		}
	}
	return pairs, nil
}

// skip passes over some values of a reply.
func (c *Client) skip(values int) error {
	for ; values > 0; values-- {
		_, nested, err := c.next(nil, false)
		if err != nil {
			return err
		}
		values += max(nested, 0)
	}
	return nil
}

// next is Next, but passes over a string unless keep is set.
func (c *Client) next(dst []byte, keep bool) (text []byte, n int, err error) {
	line, err := c.conn.in.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		line = bytes.Clone(line)
		var rest []byte
		rest, err = c.conn.in.ReadBytes('\n')
		line = append(line, rest...)
	}
	if err != nil {
		return dst, 0, c.lost(err)
	}
	if len(line) < 3 {
		return dst, 0, c.lost(resp.ErrReply)
	}
	kind, line := line[0], line[1:len(line)-2]
	switch kind {
	case '+', ':':
		return append(dst, line...), 0, nil
	case '-':
		return dst, 0, resp.Error(line)
	}
	length, ok := resp.ParseInt(line)
	switch {
	case !ok || length < -1 || kind != '*' && kind != '$':
		return dst, 0, c.lost(resp.ErrReply)
	case kind == '*' || length < 0:
		return dst, int(length), nil
	case !keep:
		_, err = c.conn.in.Discard(int(length) + 2)
		return dst, 0, c.lost(err)
	}
	for left := uint64(length) + 2; left > 0; { // grow in steps, so that a false length allocates little
		from, step := len(dst), int(min(left, 1<<20))
		dst = slices.Grow(dst, step)[:from+step]
		if _, err := io.ReadFull(c.conn.in, dst[from:]); err != nil {
			return dst, 0, c.lost(err)
		}
		left -= uint64(step)
	}
	return dst[:len(dst)-2], 0, nil
}
