package executor

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/need"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/choice"
	"github.com/streamd/streamd/server/shard"
)

// errAwaitsResults means that a command has to wait until others have built their results.
var errAwaitsResults = errors.New("other results take the memory")

// roomForResult returns an error unless the process has memory for the result of op on these
// shards. It sets c.resultBytes.
func roomForResult(ex *Executor, c *call, op *machine.Op, shards ...*shard.Shard) error {
	c.resultBytes = 0
	if c.s.Task.Prepares() && ex.tasks.bySession[c.s].prepared.draft != nil {
		return nil // it exists already
	}
	request := need.Request{Op: op, NowMS: ex.nowMS, Whole: ex.whole(c), Undoable: c.s.Scripted}
	var size int64
	for _, sh := range shards {
		request.Machine = sh.Machine
		size += request.Bytes()
	}
	if size < room.MinAskedBytes && !dumpsBundles(c, op) {
		return nil
	}
	switch answer := ex.memory.Ask(room.Copies, size); {
	case answer == room.Granted && op.Kind.Writes() && !ex.memory.MajorityFits(c.shard.Machine, size) && !request.Frees():
		return errNoRoomOnMajority(c.spec, size)
	case answer == room.Granted, answer == room.Refused && request.Frees():
		c.resultBytes = size
		return nil
	case answer == room.Wait && !ex.whole(c):
		return errAwaitsResults
	case op.Kind == machine.Dump:
		return resp.Error(fmt.Sprintf("OOM a DUMP of this %s needs %d MiB, more than the process has left: "+
			"use MIGRATE or streamd backup", c.shard.Machine.TypeAt(op.DB, op.Key), size>>20+1))
	}
	return errNoRoom(c.spec, op.Kind.Writes(), size)
}

func errNoRoom(spec *command.Spec, writes bool, size int64) error {
	err := resp.Error(fmt.Sprintf("OOM this %s needs %d MiB, more than the process has left: "+
		"work on smaller parts, or add memory.", strings.ToUpper(spec.Name), size>>20+1))
	if writes {
		err += oom.Quote
	}
	return err
}

func errNoRoomOnMajority(spec *command.Spec, size int64) error {
	return resp.Error(fmt.Sprintf("OOM this %s needs %d MiB, more than other nodes of the shard have left: "+
		"work on smaller parts, or give them more memory.", strings.ToUpper(spec.Name), size>>20+1)) + oom.Quote
}

// roomToServe is roomForResult for a blocked command, which runs in one piece.
func (b *backPressure) roomToServe(w *waiter) error {
	m := w.shard.Machine
	size := need.Request{Machine: m, Op: w.op, NowMS: b.clock.nowMS, Whole: true}.Bytes()
	if size < room.MinAskedBytes {
		return nil
	}
	return b.askToWrite(w.spec, m, size, size, false)
}

// askToWrite asks for the bytes that a write to m needs here, and on the followers of its majority.
func (b *backPressure) askToWrite(spec *command.Spec, m *machine.Machine, size, onFollowers int64, mayWait bool) error {
	switch answer := b.memory.Ask(room.Copies, size); {
	case answer == room.Wait && mayWait:
		return errAwaitsResults
	case answer != room.Granted:
		return errNoRoom(spec, true, size)
	case !b.memory.MajorityFits(m, onFollowers):
		return errNoRoomOnMajority(spec, onFollowers)
	}
	return nil
}

func dumpsBundles(c *call, op *machine.Op) bool {
	if op.Kind != machine.Dump {
		return false
	}
	o := op.Peek(c.shard.Machine, op.Key)
	return o != nil && o.Type() == machine.TypeStream && o.Stream.HasBundles()
}

// boundDump refuses the DUMP of a bundled stream that is too large for a reply. It reads no bundle.
func boundDump(_ *Executor, c *call) error {
	op := &c.op
	if dumpsBundles(c, op) && op.Peek(c.shard.Machine, op.Key).Stream.DataBytes() > machine.MaxStringBytes {
		return resp.ErrStringTooLong
	}
	return nil
}

// awaitResults parks a command that got errAwaitsResults.
func (b *backPressure) awaitResults(c *call) Outcome {
	b.tasks.waitUntil(c, b.clock.uptime+stalledFor)
	return Again
}

// reserveResult reserves the bytes that roomForResult has granted to an op, if a task builds its
// result.
func (b *backPressure) reserveResult(c *call, kind machine.Kind) {
	if need.Grows(kind) {
		b.reserve(c, c.resultBytes)
	}
}

// reserve reserves bytes until the task of a command is idle.
func (b *backPressure) reserve(c *call, bytes int64) {
	if t := b.tasks.bySession[c.s]; t != nil && t.release == nil && bytes > 0 {
		t.release = b.memory.Build(bytes)
	}
}

// errScriptReply ends a script, which is undone.
const errScriptReply resp.Error = "OOM a command of the script has a larger reply than the process has memory for: " +
	"read smaller parts."

// deferLongReply lets the next command of a script put off a long reply, for joinReply. That has to
// stall for entries on disk, so they are put off only if the whole reply might not fit.
func (r *runningScript) deferLongReply(spec *command.Spec) {
	w := &r.c.s.W
	w.Piece = choice.ScriptPiece
	if r.ex.disk.shared != nil && spec.Cats&command.CatStream != 0 {
		w.Piece = int(min(r.ex.memory.ReplyBytes(0)/2, math.MaxInt))
	}
}

// runJoined runs the next command of a script, and leaves its whole reply in the session's writer.
func (r *runningScript) runJoined() time.Duration {
	took := r.ex.runSampled(r.c)
	if len(r.c.s.W.Gaps) == 0 {
		return took
	}
	if r.ex.disk.shared != nil {
		r.ex.disk.reader.Stall()
	}
	r.joinReply()
	return took
}

// joinReply fills the gaps of a reply, or ends the script. After each piece it asks for the size
// that the reply has reached, because joining makes a copy, and so does Lua.
func (r *runningScript) joinReply() {
	w := &r.c.s.W
	var rest resp.Joined
	rest.Take(w, 0)
	var pieces [][]byte
	var size int64
	for more := true; more; {
		piece := resp.Writer{RESP3: w.RESP3}
		more = rest.Append(&piece, room.MinAskedBytes)
		pieces = append(pieces, piece.Buf)
		size += int64(piece.Len())
		if r.ex.memory.Ask(room.Copies, size) != room.Granted {
			r.run.Stop(errScriptReply)
			return
		}
	}
	w.Buf = slices.Concat(pieces...)
	if r.ex.memory.Ask(room.Copies, size) != room.Granted { // the pieces are garbage now
		r.run.Stop(errScriptReply)
	}
}
