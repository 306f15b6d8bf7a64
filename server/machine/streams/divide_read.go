package streams

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// An XREADGROUP in pieces reads one stream after the other; each piece has a COUNT of its own. From
// each stream it delivers at most as many entries as were available when it started on that stream.
// So it ends even if clients add entries faster than it reads.

// readProgress is the progress of an XREADGROUP that is divided into pieces.
type readProgress struct {
	open    bool         // reading of the stream at index Pieces.At has begun
	again   bool         // a stream was read with an id instead of `>`, which turns CLAIM off
	left    int64        // entries that this stream may still deliver
	after   stream.ID    // last entry read from the consumer's history
	beganMS int64        // when the command began
	streams []fromStream // streams that delivered something

	textBytes int // of the replies of all pieces
}

// fromStream is the part of the reply for one stream.
type fromStream struct {
	at      int // index of the stream in the command
	n       int64
	entries resp.Joined
}

// SizeBytes implements machine.Found.
func (d *readProgress) SizeBytes() int { return d.textBytes }

// progress returns how far an XREADGROUP in pieces has got.
func progress(p *machine.Pieces) *readProgress {
	d, _ := p.Progress.(*readProgress)
	if d == nil {
		d = &readProgress{}
		p.Progress = d
	}
	return d
}

// manyDelivered reports whether an XREADGROUP delivers so many entries that it is divided. An
// XREADGROUP with MAXSIZE is not divided: Bound limits it. An XREADGROUP is also divided while a
// filter has many entries to examine.
func manyDelivered(m *machine.Machine, op *machine.Op, limit int64) bool {
	few := op.N[machine.ReadCount] > 0 && op.N[machine.ReadCount] <= limit/int64(len(op.Args)) ||
		op.N[machine.ReadMaxCount] > 0 && op.N[machine.ReadMaxCount] <= limit
	searches := filtersBacklog(m, op)
	if few && !searches || op.N[machine.ReadMaxBytes] > 0 {
		return false
	}
	all := int64(0)
	for i := range op.Args {
		n, ok := backlog(m, op, i)
		if !ok {
			return false // the command will be refused and deliver nothing
		}
		all += n
	}
	return all > limit || searches
}

// filtersBacklog reports whether the group of an XREADGROUP has a filter that has not examined all
// entries of a stream.
func filtersBacklog(m *machine.Machine, op *machine.Op) bool {
	for _, key := range op.Args {
		if o := m.StreamAt(op.DB, key); o != nil && o.Groups.Filters() {
			if g := o.Groups.Get(op.Group); g != nil && g.Filters() && g.Unexamined(o.Stream) {
				return true
			}
		}
	}
	return false
}

// backlog returns how many entries XREADGROUP has to deliver from stream i of op, or a few more. ok
// is false if the stream or its group does not exist.
func backlog(m *machine.Machine, op *machine.Op, i int) (n int64, ok bool) {
	o := m.StreamAt(op.DB, op.Args[i])
	if o == nil {
		return 0, false
	}
	g := o.Groups.Get(op.Group)
	if g == nil {
		return 0, false
	}
	if op.IDs[i] != stream.MaxID {
		if c := g.Consumer(op.Consumer); c != nil {
			n = c.Pending()
		}
	} else {
		n = supplyOf(g, op.N[machine.ReadClaimMS]).atMost(o, g)
	}
	if op.N[machine.ReadCount] > 0 {
		n = min(n, op.N[machine.ReadCount])
	}
	return n, true
}

// nextDelivery makes the next piece of an XREADGROUP, for the current stream or the next one.
func nextDelivery(p *machine.Pieces, m *machine.Machine, nowMS int64) bool {
	d, whole, op := progress(p), p.Whole(), &p.Piece
	if !p.Begun() {
		d.beganMS = nowMS
	}
	if !d.open {
		d.open, d.after = true, whole.IDs[p.At]
		d.again = d.again || d.after != stream.MaxID
		d.left, _ = backlog(m, whole, p.At)
		d.left = max(d.left, 1) // even an empty read must mark the consumer as seen
	}
	scratchOf(m).searching = false
	op.Args, op.IDs = whole.Args[p.At:p.At+1], []stream.ID{d.after}
	op.N = [4]int64{machine.ReadCount: min(d.left, p.Size), machine.ReadClaimMS: whole.N[machine.ReadClaimMS]}
	if whole.N[machine.ReadMaxCount] > 0 {
		op.N[machine.ReadCount] = min(op.N[machine.ReadCount], whole.N[machine.ReadMaxCount]-p.N)
	}
	if d.again {
		op.N[machine.ReadClaimMS] = -1
	} else if p.Begun() && whole.N[machine.ReadClaimMS] >= 0 {
		// Entries that an earlier piece has claimed are not claimed again.
		op.N[machine.ReadClaimMS] = max(whole.N[machine.ReadClaimMS], 1) + max(nowMS-d.beganMS, 0)
	}
	return true
}

func tookDelivery(p *machine.Pieces, m *machine.Machine, w *resp.Writer, res machine.Result) {
	d, n := progress(p), int64(0)
	if res&machine.Empty == 0 {
		_, at := w.HeadAt(0)
		if !w.RESP3 {
			_, at = w.HeadAt(at)
		}
		size, at := w.HeadAt(at) // skips the key
		n, at = w.HeadAt(at + int(size) + len("\r\n"))
		if last := len(d.streams) - 1; last < 0 || d.streams[last].at != p.At {
			d.streams = append(d.streams, fromStream{at: p.At})
		}
		from := &d.streams[len(d.streams)-1]
		from.n += n
		d.textBytes += w.Len()
		from.entries.Take(w, at)
	}
	p.N += n
	d.left -= n
	if p.Whole().IDs[p.At] != stream.MaxID {
		d.after = scratchOf(m).lastRead
	}
	// With COUNT, a filter continues its search only while nothing has been delivered.
	searches := scratchOf(m).searching && (p.N == 0 || p.Whole().N[machine.ReadCount] <= 0)
	if n < p.Piece.N[machine.ReadCount] && !searches || d.left <= 0 {
		p.At, d.open = p.At+1, false
	}
	p.Ended = p.At == len(p.Whole().Args) || p.Whole().N[machine.ReadMaxCount] > 0 && p.N >= p.Whole().N[machine.ReadMaxCount]
}

// answerDelivery writes the reply that an undivided XREADGROUP would give.
func answerDelivery(p *machine.Pieces, w *resp.Writer) machine.Result {
	d := progress(p)
	if len(d.streams) == 0 {
		return machine.Empty
	}
	top := w.Begin()
	for i := range d.streams {
		from := &d.streams[i]
		head := beginKey(w, p.Whole().Args[from.at], from.n)
		from.entries.WriteTo(w)
		w.End(head, int(from.n))
	}
	endKeys(w, top, len(d.streams))
	return 0
}
