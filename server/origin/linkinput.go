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
	maxLine    = 4096      // longest answer in one line
	mostAhead  = 64 << 20  // bytes that the buffer grows by before they have come
)

// errNotRedis is returned for an answer that is no line of text.
var errNotRedis = errors.New("it does not speak the Redis protocol")

// commandLimits let pass what a primary may have taken from its clients. Its proto-max-bulk-len can
// be above the one here: then the sink leaves the command out.
var commandLimits = resp.Limits{MaxArgs: math.MaxInt32, MaxBulk: 4 << 30}

// input cuts what a primary sends into lines, a snapshot and commands.
type input struct {
	from   io.Reader
	buf    []byte
	at     int   // buf[at:] is not used yet
	got    int64 // bytes that came from from
	err    error // of from, once all is used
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

// more reads at least one byte. n is how many are missing, as far as that is known.
func (in *input) more(n int) error {
	const least = inputBytes / 4 // room for a read
	rest := in.buf[in.at:]
	size := max(inputBytes, len(rest)+min(n, mostAhead)+least)
	if len(rest) > inputBytes/2 {
		size = max(size, 2*len(rest))
	}
	tooLarge := cap(in.buf) > 4*size // it was for a long command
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

// line returns the next line that is not empty. A primary sends empty ones to show that it is
// alive.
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

// command returns the next command and how many bytes it has. Both are valid until the next call.
// Without arguments it is an empty line.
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
