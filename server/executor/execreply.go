package executor

import (
	"bytes"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/session"
)

// errExecReply stands in the reply of a read-only transaction. It is short, because there may be
// many.
const errExecReply resp.Error = "OOM no memory for this reply: use smaller transactions."

const (
	// The reply of a transaction leaves the writer's buffer in chunks of 1/execChunkShare of the
	// memory limit, and at least minExecChunk bytes.
	execChunkShare = 64
	minExecChunk   = 1 << 20
	// gapBytes is what an image is taken to need.
	gapBytes = 1 << 10
	// cutBytes is about what it takes to cut the text at a gap.
	cutBytes = 128
)

// execReply keeps the reply of a transaction within the memory of the process. Reads give way only
// if the transaction writes nothing; for the others see execRoom.
type execReply struct {
	w      *resp.Writer
	memory *memwatch.Watch

	commands int // still to come
	writes   bool

	from, fromGap int // where the bytes and gaps begin that no chunk has
	last, lastGap int // where those of the next command begin
	unasked       int // bytes since the last measurement
	full          bool
}

// newExecReply begins the reply to the queue of s.
func newExecReply(s *session.Session, memory *memwatch.Watch) execReply {
	writes := command.Flags(s.QueueFlags)&command.Write != 0
	return execReply{w: &s.W, memory: memory, commands: len(s.Queue), writes: writes}
}

// mayLend reports whether a command of a large transaction gets resp.Writer.Lends. The copy of a
// value could not use the hole that its deletion leaves.
func mayLend(spec *command.Spec) bool {
	return spec.Cats&(command.CatString|command.CatHash) != 0 || spec.Name == "dump"
}

// begin writes the head of the reply.
func (r *execReply) begin() {
	r.w.Array(r.commands)
	r.from, r.fromGap = r.w.Len(), len(r.w.Gaps)
	r.last, r.lastGap = r.from, r.fromGap
}

// isShort reports whether keep can be left out, as it can for most transactions.
func (r *execReply) isShort() bool {
	return r.writes && len(r.w.Buf)-r.last < gapBytes && len(r.w.Gaps) == r.lastGap
}

// keep is called after a command. It reports false if it has replaced the reply by an error.
func (r *execReply) keep(spec *command.Spec) (kept bool) {
	w := r.w
	r.commands--
	size := w.Len() - r.last + gapBytes*(len(w.Gaps)-r.lastGap)
	kept = !r.full || spec.Flags&command.ReadOnly == 0 || size <= len(errExecReply)
	if !kept {
		w.Rewind(r.last)
		w.Gaps = w.Gaps[:r.lastGap]
		w.Error(errExecReply)
	}
	r.unasked += size
	if r.unasked >= room.BackstopBytes {
		r.unasked = 0
		r.makeRoom()
	}
	r.last, r.lastGap = w.Len(), len(w.Gaps)
	return kept
}

// makeRoom prepares the reply for more bytes, or notes that the process has no memory for them.
func (r *execReply) makeRoom() {
	buffered := r.w.Len() - r.from
	mostlyText := buffered > (len(r.w.Gaps)-r.fromGap)*cutBytes
	if r.w.Piece > 0 && mostlyText && int64(buffered) >= max(r.memory.OwnBudget().Limit/execChunkShare, minExecChunk) {
		r.cutChunk()
	}
	switch {
	case r.writes:
		r.memory.Ask(room.Copies, int64(r.w.Len()/4*5+minExecChunk)) // collects what the writes have freed
	case !r.full:
		r.full = r.memory.Ask(room.Copies, int64(r.w.Len()/4*5+minExecChunk+r.commands*len(errExecReply))) != room.Granted
	}
}

// end collects the queue if the connection needs its memory to send the gaps.
func (r *execReply) end() {
	if size := int64(len(r.w.Gaps) * cutBytes); size > room.BackstopBytes {
		r.memory.Ask(room.Copies, size)
	}
}

// cutChunk moves the bytes of the reply into gaps. A buffer that had them all would be copied as it
// grows. The last byte stays, so that Rewind does not take the gaps for those of a later command.
func (r *execReply) cutChunk() {
	w := r.w
	gaps := slices.Clone(w.Gaps[r.fromGap:])
	w.Gaps = w.Gaps[:r.fromGap]
	at, end := r.from, w.Len()-1
	cut := func(to int) {
		w.Gaps = append(w.Gaps, resp.Gap{At: r.from, Rest: &resp.Bytes{B: bytes.Clone(w.Buf[at:to])}})
		at = to
	}
	for _, gap := range gaps {
		cut(gap.At)
		gap.At = r.from
		w.Gaps = append(w.Gaps, gap)
	}
	if at <= end {
		cut(end)
	}
	w.Buf = append(w.Buf[:r.from], w.Buf[at:]...)
	r.from, r.fromGap = w.Len(), len(w.Gaps)
}
