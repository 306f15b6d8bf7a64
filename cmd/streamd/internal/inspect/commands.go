package inspect

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
)

// commandWriter writes logged ops as requests.
type commandWriter struct {
	out   *bufio.Writer
	notes io.Writer
	noted map[string]bool
	nowMS int64
	db    int // selected so far, -1 none

	producers *machine.Machine // has the idempotent XADDs of the segment, see repeats
	script    string           // the SHA of keepID, once it was loaded
	gap       bool             // frames may be missing before the next op
	gapMS     int64            // time of the first op after the last gap
}

// Commands writes the intact frames of a segment above an index as requests. Ops that no
// client can send are left out: the server makes them itself. notes gets a line for each stream
// whose entries cannot all keep their ids.
func Commands(w, notes io.Writer, path string, after uint64) error {
	if err := storage.WantKind(path, storage.Segment); err != nil {
		return err
	}
	c := commandWriter{
		out: bufio.NewWriter(w), notes: notes, noted: map[string]bool{}, nowMS: time.Now().UnixMilli(),
		db: -1, producers: machine.New(1),
	}
	err := aof.ReadSegment(aof.OS(), path, func(r aof.Record) error {
		c.gap = c.gap || r.Bad != ""
		if r.Bad != "" || r.Header.Type != aof.FrameOps {
			return nil
		}
		var op machine.Op
		for rest := r.Payload; len(rest) > 0; {
			next, err := machine.DecodeOp(rest, &op)
			if err != nil {
				return err
			}
			if c.gap {
				c.gap, c.gapMS = false, op.AtMS
			}
			if !c.repeats(&op, rest[:len(rest)-len(next)]) && r.Header.Index > after {
				c.write(&op)
			}
			rest = next
		}
		return nil
	})
	if err != nil {
		return err
	}
	return c.out.Flush()
}

func (c *commandWriter) write(op *machine.Op) {
	if !streams.StripReceipts(op) {
		return
	}
	words := wordsOf(op)
	if first := words[0][0]; first >= 'a' && first <= 'z' {
		return
	}
	if op.DB != c.db {
		c.db = op.DB
		c.request("SELECT", strconv.Itoa(c.db))
	}
	if adds(op) && op.Flags&machine.AddAutoID != 0 {
		c.writeAddition(op)
	} else {
		c.request(words...)
	}
}

func (c *commandWriter) request(words ...string) {
	_, _ = c.out.Write(resp.AppendRequest(nil, words...)) // Flush returns the error
}

// note says something about the stream of op, once.
func (c *commandWriter) note(op *machine.Op, what string) {
	line := fmt.Sprintf("stream %s in db %d: %s\n", resp.Quote(op.Key), op.DB, what)
	if !c.noted[line] {
		c.noted[line] = true
		_, _ = io.WriteString(c.notes, line)
	}
}

func wordsOf(op *machine.Op) (words []string) {
	for _, word := range op.Command() {
		words = append(words, string(word))
	}
	return words
}
