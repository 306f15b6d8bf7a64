package loop

import (
	"slices"
	"time"

	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/session"
)

// aheadBytes is how much input may wait while a client does not take its replies. Most libraries
// write a whole pipeline before they read. If the server stopped reading their input because of
// unsent replies, both sides would wait for each other. So the server always reads the input, and
// carries out the part that exceeds aheadBytes.
const aheadBytes = 16 << 20

// maxUnasked limits how many bytes larger a client's unsent replies may be than the requests they
// answer. Above the limit, its next commands wait until it reads. A client that sends only write
// commands is never paused, because those are larger than their replies.
const maxUnasked = 1 << 20

// chunk is a part of a connection's output: text, followed by the rest of a reply that is generated
// while it is being sent. A connection has a list of chunks, so that long output need not be
// copied.
type chunk struct {
	out           []byte // the unsent text is out[sent:]
	shared        bool   // other connections use out as well: it must not be changed, nor recycled
	sent          int
	free          int            // out[:free] may be sent
	releasePoints []releasePoint // for out[free:], in order
	later         []part         // rest of a reply, to be sent after out; its last part comes first
	laterText     int            // size of the text in the field later, in bytes
	// laterKeeps estimates the bytes of memory, besides text, that the field later keeps in use.
	laterKeeps int
}

// compact removes the sent text from the front of out, once it is at least half of out. Otherwise
// out would grow for ever for a client that is always a little behind.
func (k *chunk) compact() {
	sent := k.sent
	if sent < len(k.out)-sent {
		return
	}
	k.out = k.out[:copy(k.out, k.out[sent:])]
	k.sent, k.free = 0, k.free-sent
	for i := range k.releasePoints {
		k.releasePoints[i].end -= sent
	}
}

// passSettled lets settled output be sent, up to the first output that was refused. This keeps the
// list of release points short, even if the client reads nothing for a long time.
func (k *chunk) passSettled(settled func(executor.Wait) (bool, error)) {
	n := 0
	for ; n < len(k.releasePoints); n++ {
		if known, fate := k.releasePoints[n].fate(settled); !known || fate != nil {
			break
		}
		k.free = k.releasePoints[n].end
	}
	k.releasePoints = slices.Delete(k.releasePoints, 0, n)
}

// text returns how many bytes have been generated but not sent.
func (k *chunk) text() int { return len(k.out) - k.sent + k.laterText }

// isEmpty reports whether everything was sent.
func (k *chunk) isEmpty() bool { return len(k.out) == k.sent && len(k.later) == 0 }

// dropLater drops the rest of a reply.
func (k *chunk) dropLater() { k.later, k.laterText, k.laterKeeps = nil, 0, 0 }

// owes reports whether the connection has unsent output.
func (c *conn) owes() bool { return !c.isEmpty() || len(c.queue) > 0 }

// owesWrite reports whether the unsent output may answer a write, and so hold the only copy of
// removed data. The caller holds the lock.
func (c *conn) owesWrite() bool { return c.afterWrite || c.s.AnswersWrite }

// waiting returns how many bytes of output have been generated but not sent.
func (c *conn) waiting() int { return c.text() + c.queueText }

// goesOn reports whether some reply has not been generated completely yet.
func (c *conn) goesOn() bool { return len(c.later) > 0 || c.queueLater > 0 }

// mustRead reports whether the client has to read replies before the server generates more. A
// client that has sent a lot may be unable to read until it has written everything. Such a client
// is not made to read until its unsent replies exceed client-query-buffer-limit. It is disconnected
// if it then sends that much again without reading.
func (c *conn) mustRead() bool {
	return c.mayWait() || int64(c.counted()) > c.l.settings.QueryBufferLimit()
}

// mayWait reports whether the client has sent so little input that the input can wait until the
// client has read its replies. A starved client may be stuck in a write, so its input cannot wait.
func (c *conn) mayWait() bool {
	return !c.starved && int64(len(c.in)-c.start) < min(aheadBytes, c.l.settings.QueryBufferLimit()/2)
}

// counted returns the output size that counts against client-output-buffer-limit. It leaves out the
// ungenerated part of the reply that is being sent, because that part is generated only as the
// client reads. It includes the ungenerated parts of later replies. The caller holds the lock.
func (c *conn) counted() int { return c.waiting() + c.queueKeeps + c.s.Unsent() }

// last returns the chunk that is sent last.
func (c *conn) last() *chunk {
	if n := len(c.queue); n > 0 {
		return &c.queue[n-1]
	}
	return &c.chunk
}

// addChunk adds an empty chunk to the output. Each connection grows its queue in steps of a
// different size. Otherwise thousands of subscribers, which get the same chunks, would all grow
// their queues in the same round.
func (c *conn) addChunk() *chunk {
	if n := len(c.queue); n == cap(c.queue) {
		c.queue = append(make([]chunk, 0, n+1+n/2+c.fd%(n+1)), c.queue...)
	}
	c.queue = append(c.queue, chunk{})
	return c.last()
}

// put adds text to the output. The spans say when it may be sent; without spans it may be sent once
// index is settled. If owned is true, put may keep the memory of text. The caller holds the lock.
func (c *conn) put(text []byte, owned bool, index uint64, answers int, spans []session.ReplySpan) {
	c.s.NetOut += int64(len(text))
	c.l.node.Stats.NetOut += int64(len(text))
	at := c.last()
	if len(at.later) > 0 || len(at.out) > 0 && (at.shared || at.text()+len(text) > keepOut) {
		at = c.addChunk()
	}
	from := 0
	if len(at.out) == 0 && owned {
		at.out = text
	} else {
		if at.out == nil {
			at.out = c.l.outBuffer()
		}
		at.compact()
		from = len(at.out)
		at.out = append(at.out, text...)
		if owned {
			c.l.recycle(text)
		}
	}
	if at != &c.chunk {
		c.queueText += len(text)
	}
	if len(spans) > 0 {
		at.addSpans(from, spans)
	} else {
		at.addReleasePoint(releasePoint{end: len(at.out), index: index, answers: answers})
	}
}

// aloneShared is the size at or above which a single shared text gets a chunk of its own. Smaller
// texts are copied, because a chunk would take as much memory.
const aloneShared = 512

// putShared adds text that other connections send as well. It may be sent once its index is
// settled. The caller holds the lock.
func (c *conn) putShared(shared *session.SharedText) {
	text, at := shared.Text, c.last()
	switch {
	case len(at.later) == 0 && at.shared && session.Follows(at.out, text):
		at.out = at.out[:len(at.out)+len(text)]
	case len(text) < aloneShared && shared.Place != c.copiedTo:
		c.copiedTo = shared.Place.Behind(text)
		c.put(text, false, shared.Index, 0, nil)
		return
	default:
		if len(at.out) > 0 || len(at.later) > 0 {
			at = c.addChunk()
		}
		at.out, at.shared = text, true
		c.hasShared = true
	}
	c.s.NetOut += int64(len(text))
	c.l.node.Stats.NetOut += int64(len(text))
	if at != &c.chunk {
		c.queueText += len(text)
	}
	at.passSettled(c.l.executor.Settled)
	at.addReleasePoint(releasePoint{end: len(at.out), index: shared.Index})
}

// putLater adds the rest of a reply after the output.
func (c *conn) putLater(later []part) {
	at := c.last()
	at.later = later
	for i := range later {
		at.laterText += len(later[i].text)
		at.laterKeeps += keeps(later[i].gap.Rest)
		c.joinedBytes += joinedBytes(later[i].gap.Rest)
	}
	if at != &c.chunk {
		c.queueText += at.laterText
		c.queueKeeps += at.laterKeeps
		c.queueLater++
	}
}

// next continues with the next chunk, after the current chunk was sent completely.
func (c *conn) next() {
	c.chunk, c.queue[0] = c.queue[0], chunk{}
	c.queueText -= c.text()
	c.queueKeeps -= c.laterKeeps
	if len(c.later) > 0 {
		c.queueLater--
	}
	c.queue = c.queue[1:]
	if len(c.queue) == 0 {
		c.queue = nil
	}
}

// releaseAll releases the settled output of all chunks. It also finds refusals in output that the
// client has not read yet, because the server has to act on a refusal before the client can see it.
func (c *conn) releaseAll(settled func(executor.Wait) (bool, error)) {
	c.release(settled)
	for i := 0; i < len(c.queue) && len(c.releasePoints) == 0; i++ {
		at := &c.queue[i]
		text, keeps, later := at.text(), at.laterKeeps, len(at.later)
		if refused := at.release(settled); refused != "" {
			c.refusal.fate = refused
		}
		c.queueText += at.text() - text
		c.queueKeeps += at.laterKeeps - keeps
		if later > 0 && len(at.later) == 0 {
			c.queueLater--
		}
		if len(at.releasePoints) > 0 {
			break
		}
	}
}

// release releases the settled output of the chunk that is being sent.
func (c *conn) release(settled func(executor.Wait) (bool, error)) {
	if refused := c.chunk.release(settled); refused != "" {
		c.refusal.fate = refused
	}
}

// caughtUp updates the figures about unsent output, after some was sent or an attempt was made. It
// also resumes commands that were waiting for the client to read.
func (c *conn) caughtUp() {
	chunks := len(c.queue)
	if !c.isEmpty() {
		chunks++
	}
	if text := int64(c.waiting()); text != c.shownText.Load() || c.joinedBytes > 0 {
		c.shownText.Store(text)
		c.countOutput(int(text))
	}
	if int64(chunks) != c.shownChunks.Load() {
		c.shownChunks.Store(int64(chunks))
	}
	if chunks == 0 && !c.forwarder.busy() {
		c.afterWrite = false
	}
	if c.slow && chunks == 0 {
		c.softSince = time.Time{}
	}
	c.unasked = min(c.unasked, c.waiting())
	if c.unread && !c.goesOn() && c.unasked <= c.l.output.limit(maxUnasked)/2 {
		c.stillWanted()
		c.look()
	}
}
