package loop

import (
	"bytes"
	"math/bits"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/session"
)

// releasePoint: the bytes of out before end may be sent once the log entries that they report are
// settled.
type releasePoint struct {
	end     int
	index   uint64
	answers int             // number of replies since the previous release point
	shard   int             // place in the Topology of the shard that index refers to
	also    []executor.Wait // further log entries that this output waits for
	changes bool            // the command may have changed the shards listed in `also`
}

// fate combines the results of executor.Executor.Settled for all log entries that a release point
// waits for.
func (m *releasePoint) fate(settled func(executor.Wait) (bool, error)) (known bool, fate error) {
	first := executor.Wait{Shard: m.shard, Index: m.index}
	if len(m.also) == 0 {
		return settled(first)
	}
	return executor.Combine(settled, append([]executor.Wait{first}, m.also...), m.changes)
}

// addReleasePoint adds a release point, or extends the last one if both wait for the same entry.
func (k *chunk) addReleasePoint(m releasePoint) {
	if n := len(k.releasePoints) - 1; n >= 0 && len(m.also) == 0 && k.releasePoints[n].joins(&m) {
		k.releasePoints[n].end = m.end
		k.releasePoints[n].answers += m.answers
		return
	}
	k.releasePoints = append(k.releasePoints, m)
}

func (m *releasePoint) joins(o *releasePoint) bool {
	return m.index == o.index && m.shard == o.shard && len(m.also) == 0
}

// behind removes and returns the pushes that follow an unfinished reply in the session's writer and
// depend on other shards. They have to be added to the output later, because otherwise they would
// be sent without a release point.
func (c *conn) behind() (rest []byte, spans []session.ReplySpan) {
	w, all := &c.s.W, c.s.ReplySpans
	at := slices.IndexFunc(all, func(r session.ReplySpan) bool { return r.End >= w.Gaps[0].At })
	if at < 0 || at == len(all)-1 {
		return nil, nil
	}
	end := all[at].End
	rest, spans = bytes.Clone(w.Buf[end:]), slices.Clone(all[at+1:])
	for i := range spans {
		spans[i].End -= end
	}
	w.Buf, c.s.ReplySpans = w.Buf[:end], all[:at+1]
	return rest, spans
}

// Seal implements executor.Sealed.
func (c *conn) Seal(index uint64) {
	c.foreign = false
	if !c.closed {
		c.l.executor.Seal(c.s, index)
	}
}

// addSpans adds a release point for each span of the replies that begin at out[from].
func (k *chunk) addSpans(from int, spans []session.ReplySpan) {
	for i := range spans {
		r := &spans[i]
		// The end of an unfinished reply is not in out.
		m := releasePoint{end: min(from+r.End, len(k.out)), answers: r.Answers, index: r.Index, changes: r.Changes}
		if r.Shards != 0 {
			m.shard = bits.TrailingZeros64(r.Shards)
		}
		left := r.Shards & (r.Shards - 1)
		for _, index := range r.More {
			m.also = append(m.also, executor.Wait{Shard: bits.TrailingZeros64(left), Index: index})
			left &= left - 1
		}
		if r.Since > 0 {
			m.also = append(m.also, executor.Wait{Shard: m.shard, Index: r.Since})
		}
		k.addReleasePoint(m)
	}
	if n := len(k.releasePoints); k.releasePoints[n-1].end < len(k.out) { // the rest depends on no shard
		k.addReleasePoint(releasePoint{end: len(k.out)})
	}
}

// release replaces lost replies with errors, and then lets the settled output be sent. If any of
// these errors make clients resend their commands, it returns the last such error.
func (k *chunk) release(settled func(executor.Wait) (bool, error)) (refused resp.Error) {
	n := 0
	for ; n < len(k.releasePoints); n++ {
		known, fate := k.releasePoints[n].fate(settled)
		if !known {
			break
		}
		if fate != nil {
			if err, ok := fate.(resp.Error); ok && executor.SentAgain(err) {
				refused = err
			}
			k.replace(n, fate)
		}
		k.free = k.releasePoints[n].end
	}
	left := k.releasePoints[n:]
	if k.releasePoints = k.releasePoints[:0]; len(left) > 0 {
		k.releasePoints = append(k.releasePoints, left...)
	}
	return refused
}

// replace replaces each reply of release point n with an error. n must be the first release point
// that is not released yet.
func (k *chunk) replace(n int, fate error) {
	if n == len(k.releasePoints)-1 {
		k.dropLater() // the last reply is unfinished
	}
	end := k.releasePoints[n].end
	w := resp.Writer{Buf: append([]byte(nil), k.out[:k.free]...)}
	for range k.releasePoints[n].answers {
		w.Error(fate)
	}
	grown := len(w.Buf) - end
	k.out, k.shared = append(w.Buf, k.out[end:]...), false
	for i := range k.releasePoints[n:] {
		k.releasePoints[n+i].end += grown
	}
}
