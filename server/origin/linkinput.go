package origin

import (
	"bytes"
	"errors"
	"io"
	"math"

	"github.com/streamd/streamd/resp"
)

const (
	inputBytes = 256 << 10 // size of the buffer, unless a command is longer
	maxLine    = 4096      // longest single-line reply
	maxAhead   = 64 << 20  // most bytes allocated ahead for data that has not arrived
)

// errNotRedis is returned for a reply that is not a line of text.
var errNotRedis = errors.New("it does not speak the Redis protocol")

// commandLimits are high enough for any command that a primary may have accepted from its clients.
// The primary's proto-max-bulk-len can be higher than this server's. The sink then leaves out a
// command that is too large.
var commandLimits = resp.Limits{MaxArgs: math.MaxInt32, MaxBulk: 4 << 30}

// input cuts what a primary sends into lines, a snapshot and commands.
type input struct {
	from   io.Reader
	buf    []byte
	at     int   // buf[at:] is not used yet
	got    int64 // total bytes read from the reader
	err    error // error of the last read; seen once the buffer is used up
	parser resp.Parser
}

// used returns how many bytes were used.
func (in *input) used() int64 { return in.got - int64(len(in.buf)-in.at) }

func (in *input) fetch(b []byte) (int, error) {
	n, err := in.from.Read(b)
	in.got += int64(n)
	in.err = err
	return n, err
}

// more reads at least one more byte into the buffer. n is the number of missing bytes, as far as it
// is known.
func (in *input) more(n int) error {
	const least = inputBytes / 4 // room for a read
	rest := in.buf[in.at:]
	size := max(inputBytes, len(rest)+min(n, maxAhead)+least)
	if len(rest) > inputBytes/2 {
		size = max(size, 2*len(rest))
	}
	tooLarge := cap(in.buf) > 4*size // the buffer grew for a long command
	if tooLarge || cap(in.buf)-len(in.buf) < least {
		if tooLarge || cap(in.buf) < size {
			in.buf = append(make([]byte, 0, size), rest...)
		} else {
			in.buf = in.buf[:copy(in.buf[:cap(in.buf)], rest)]
		}
		in.at = 0
	}
	got, err := in.fetch(in.buf[len(in.buf):cap(in.buf)])
	in.buf = in.buf[:len(in.buf)+got]
	if got > 0 {
		return nil
	}
	return err
}

// line returns the next non-empty line. A primary sends empty lines as a keepalive.
func (in *input) line() (string, error) {
	for {
		rest := in.buf[in.at:]
		end := bytes.IndexByte(rest, '\n')
		if end < 0 {
			if len(rest) > maxLine {
				return "", errNotRedis
			}
			if err := in.more(1); err != nil {
				return "", err
			}
			continue
		}
		in.at += end + 1
		if line := bytes.TrimSuffix(rest[:end], []byte{'\r'}); len(line) > 0 {
			return string(line), nil
		}
	}
}

// command returns the next command and its size in bytes. args is valid until the next call. An
// empty line gives a command without arguments.
func (in *input) command() (args [][]byte, size int, err error) {
	for {
		args, size, err = in.parser.Parse(in.buf[in.at:], &commandLimits)
		if size > 0 || err != nil {
			in.at += size
			return args, size, err
		}
		if err := in.more(in.parser.Missing(len(in.buf) - in.at)); err != nil {
			return nil, 0, err
		}
	}
}

// Read returns bytes of a snapshot.
func (in *input) Read(b []byte) (int, error) {
	if in.at == len(in.buf) {
		return in.fetch(b)
	}
	n := copy(b, in.buf[in.at:])
	in.at += n
	return n, nil
}
