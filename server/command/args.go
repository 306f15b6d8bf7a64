package command

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/stream"
)

// ErrIntRange is the reply to a number that is none of 32 bits.
const ErrIntRange resp.Error = "ERR value is out of range, value must between -2147483648 and 2147483647"

// ArgReader walks the arguments of one command from left to right.
type ArgReader struct {
	args [][]byte
	at   int
}

// ReadArgs starts at the argument with index at.
func ReadArgs(args [][]byte, at int) ArgReader { return ArgReader{args: args, at: at} }

// More tells whether an argument is left.
func (c *ArgReader) More() bool { return c.at < len(c.args) }

// Left counts the arguments not consumed yet.
func (c *ArgReader) Left() int { return len(c.args) - c.at }

// Next consumes an argument; the caller knows there is one.
func (c *ArgReader) Next() []byte {
	c.at++
	return c.args[c.at-1]
}

// Keyword consumes the next argument if it is word (in any case) and at least values more follow it: a keyword that lacks
// its values is not an option.
func (c *ArgReader) Keyword(word string, values int) bool {
	if c.Left() <= values || !resp.Is(c.args[c.at], word) {
		return false
	}
	c.at++
	return true
}

// misplaced is the reply to the next argument, where only words with a value may stand, each once.
func (c *ArgReader) misplaced(words ...string) resp.Error {
	word := c.args[c.at]
	given := strings.ToUpper(string(word))
	near := settings.Nearest(given, words)
	switch {
	case near == given && c.Left() == 1:
		return resp.Error("ERR " + given + " needs a value")
	case near == given:
		return resp.Error("ERR " + given + " can be given once")
	case near != "":
		return didYouMean(word, near)
	}
	return resp.Error(fmt.Sprintf("ERR '%s' is no option: there is %s", Shown(word), strings.Join(words, " and ")))
}

// flags consumes words that stand for flags, as long as they come.
func (c *ArgReader) flags(op *machine.Op, words []machine.OpFlag) {
	for {
		i := slices.IndexFunc(words, func(f machine.OpFlag) bool { return c.Keyword(f.Name, 0) })
		if i < 0 {
			return
		}
		op.Flags |= words[i].Bit
	}
}

// Integer consumes an argument as a strict integer.
func (c *ArgReader) Integer() (int64, error) {
	n, ok := resp.ParseInt(c.Next())
	if !ok {
		return 0, resp.ErrNotInteger
	}
	return n, nil
}

// id consumes an id; a missing seq is 0.
func (c *ArgReader) id() (stream.ID, error) {
	id, ok := stream.ParseID(c.Next(), 0)
	if !ok {
		return id, resp.ErrInvalidID
	}
	return id, nil
}

// appendIDs reads every argument as an id.
func appendIDs(ids []stream.ID, args [][]byte) ([]stream.ID, error) {
	ids = slices.Grow(ids, len(args))
	for _, arg := range args {
		id, ok := stream.ParseID(arg, 0)
		if !ok {
			return ids, resp.ErrInvalidID
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// rangeStart reads the lower bound of an interval: an id, '-', '+', or an id after '(' for its successor.
func rangeStart(b []byte) (stream.ID, error) {
	id, exclusive, ok := rangeBound(b, 0)
	if !ok {
		return id, resp.ErrInvalidID
	}
	if exclusive {
		if id, ok = id.Next(); !ok {
			return id, resp.ErrIntervalStart
		}
	}
	return id, nil
}

// rangeEnd reads the upper bound of an interval: an id, '-', '+', or an id after '(' for its predecessor.
func rangeEnd(b []byte) (stream.ID, error) {
	id, exclusive, ok := rangeBound(b, math.MaxUint64)
	if !ok {
		return id, resp.ErrInvalidID
	}
	if exclusive {
		if id, ok = id.Prev(); !ok {
			return id, resp.ErrIntervalEnd
		}
	}
	return id, nil
}

func rangeBound(b []byte, seq uint64) (id stream.ID, exclusive, ok bool) {
	if len(b) == 1 {
		switch b[0] {
		case '-':
			return stream.MinID, false, true
		case '+':
			return stream.MaxID, false, true
		}
	}
	if len(b) > 1 && b[0] == '(' {
		b, exclusive = b[1:], true
	}
	id, ok = stream.ParseID(b, seq)
	return id, exclusive, ok
}

// notBlocking is what a Parse function returns for a command that never waits.
const notBlocking = -1

// maxBlockMS leaves room for any clock: a longer timeout has no deadline that an int64 can hold.
const maxBlockMS = math.MaxInt64 - 1<<45

// ParseTimeout reads the timeout of a blocking command in milliseconds.
func ParseTimeout(b []byte) (int64, error) {
	ms, ok := resp.ParseInt(b)
	switch {
	case !ok:
		return 0, resp.ErrTimeoutInteger
	case ms < 0:
		return 0, resp.ErrTimeoutNegative
	case ms > maxBlockMS:
		return 0, resp.ErrTimeoutRange
	}
	return ms, nil
}

// limit reads the two integers that follow LIMIT.
func (c *ArgReader) limit(offset, count *int64) (err error) {
	if *offset, err = c.Integer(); err == nil {
		*count, err = c.Integer()
	}
	return err
}
