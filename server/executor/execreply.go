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

// errExecReply stands in the reply of a transaction for a read. It is short, because there may be
// many.
const errExecReply resp.Error = "OOM no memory for this reply: use smaller transactions."

const (
	// The reply of a transaction leaves the writer's buffer in chunks of 1/execChunkShare of the
	// memory limit, and at least minExecChunk bytes.
	execChunkShare = 64
	minExecChunk   = 1 << 20
	// gapBytes is what an image is taken to need.
	gapBytes = 1 << 10
)

// execReply keeps the reply of a transaction within the memory of the process. A transaction cannot
// be undone, so its writes all run, and its reads give way.
type execReply struct {
	w      *resp.Writer
	memory *memwatch.Watch

	commands     int // still to come
	commandBytes int // memory that is kept for each of them

	from, fromGap int // where the bytes and gaps begin that no chunk has
	last, lastGap int // where those of the next command begin
	unasked       int // bytes since the last measurement
	full          bool
}

// newExecReply begins the reply to the queue of s.
func newExecReply(s *session.Session, memory *memwatch.Watch) execReply {
	r := execReply{w: &s.W, memory: memory, commands: len(s.Queue), commandBytes: len(errExecReply)}
	if command.Flags(s.QueueFlags)&command.Write != 0 {
		r.commandBytes += 2 * s.QueueBytes / len(s.Queue) // in the data, and in the log
	}
	return r
}

// begin writes the head of the reply.
func (r *execReply) begin() {
	r.w.Array(r.commands)
	r.from, r.fromGap = r.w.Len(), len(r.w.Gaps)
	r.last, r.lastGap = r.from, r.fromGap
}

// keep is called after each command. It reports false if it has replaced the reply by an error.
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
	if r.w.Piece > 0 && int64(buffered) >= max(r.memory.OwnBudget().Limit/execChunkShare, minExecChunk) {
		r.cutChunk()
	}
	if !r.full {
		r.full = r.memory.Ask(room.Copies, int64(r.w.Len()/4*5+minExecChunk+r.commands*r.commandBytes)) != room.Granted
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
