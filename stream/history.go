package stream

import (
	"slices"
	"unsafe"
)

// Event is something that has happened to an entry. The numbers are in snapshots.
type Event uint8

// Events up to Replaced are about the entry itself, the others about the entry in one group.
const (
	Added Event = iota
	Expired
	Trimmed
	TrimmedRange // all entries from Record.ID to Record.LastID were trimmed
	Deleted
	Replaced
	Delivered
	Claimed
	TimedOut
	Nacked
	Acked
	Filtered
	Buried
	Redriven
	numEvents
)

// Record is one event in a History.
type Record struct {
	MS              int64
	Event           Event
	ID, LastID      ID
	Group, Consumer []byte
	Deliveries      int64
}

// History is a log of the events of a stream's entries, for the option TRACE. Records are appended
// to chunks without pointers, and leave with their chunk. Written bytes never change, so images
// and searches share them.
type History struct {
	sealed  []chunk
	shared  bool // a copy refers to the array of sealed
	tail    chunk
	pen     recordWriter
	sinceMS int64
}

// chunk has records (historychunk.go), and the bounds of their ids and times.
type chunk struct {
	buf       []byte
	low, high ID
	lastMS    int64
}

const (
	chunkRoom = 32 << 10
	// MostHistoryBytes bounds the history of a stream.
	MostHistoryBytes = 64 << 20
)

// History returns the history of the stream, nil if it keeps none.
func (s *Stream) History() *History {
	if s.ext == nil {
		return nil
	}
	return s.ext.history
}

// BeginHistory makes the stream keep a history from nowMS on, unless it has one.
func (s *Stream) BeginHistory(nowMS int64) {
	if s.extend().history == nil {
		s.ext.history = &History{sinceMS: max(nowMS, 0)}
	}
}

// EndHistory drops the history.
func (s *Stream) EndHistory() {
	if s.ext != nil {
		s.ext.history = nil
	}
}

func (h *History) fork() *History {
	if h == nil {
		return nil
	}
	h.shared = true
	c := *h
	c.tail.buf = slices.Clip(c.tail.buf)
	return &c
}

// SinceMS returns the time from which h has all events.
func (h *History) SinceMS() int64 { return h.sinceMS }

// DataBytes returns the size of the records of h, which may be nil.
func (h *History) DataBytes() int64 {
	if h == nil {
		return 0
	}
	return int64(len(h.sealed)*chunkRoom + len(h.tail.buf))
}

func (h *History) sizeBytes() int64 {
	if h == nil {
		return 0
	}
	return int64(int(unsafe.Sizeof(*h)) + len(h.sealed)*(chunkRoom+int(unsafe.Sizeof(chunk{}))) + cap(h.tail.buf))
}

// Append adds a record. If the history is full, its oldest records leave.
func (h *History) Append(r *Record) {
	if len(h.tail.buf) > chunkRoom-maxRecordBytes {
		h.seal()
		h.tail.buf = make([]byte, 0, chunkRoom)
	}
	h.tail.cover(r, len(h.tail.buf) == 0)
	h.tail.buf = h.pen.write(h.tail.buf, r)
}

// seal moves the tail to the sealed chunks.
func (h *History) seal() {
	h.own()
	h.sealed = append(h.sealed, h.tail)
	if len(h.sealed) >= MostHistoryBytes/chunkRoom {
		h.dropOldest()
	}
	h.tail, h.pen = chunk{}, recordWriter{}
}

func (h *History) own() {
	if h.shared {
		h.sealed, h.shared = slices.Clone(h.sealed), false
	}
}

// cover widens the bounds of c to include a record.
func (c *chunk) cover(r *Record, first bool) {
	last := r.ID
	if r.Event == TrimmedRange {
		last = r.LastID
	}
	if first || r.ID.Less(c.low) {
		c.low = r.ID
	}
	if c.high.Less(last) {
		c.high = last
	}
	c.lastMS = max(c.lastMS, r.MS)
}

func (h *History) oldest() *chunk {
	if len(h.sealed) > 0 {
		return &h.sealed[0]
	}
	return &h.tail
}

func (h *History) dropOldest() {
	h.own()
	h.sinceMS = max(h.sinceMS, h.oldest().lastMS+1)
	*h.oldest() = (chunk{})
	if len(h.sealed) > 0 {
		h.sealed = h.sealed[1:]
	} else {
		h.pen = recordWriter{}
	}
}

// OldestMS returns the earliest time for which ForgetUpTo frees memory. ok is false if h is empty.
func (h *History) OldestMS() (ms int64, ok bool) { return h.oldest().lastMS, len(h.oldest().buf) > 0 }

// ForgetUpTo removes the oldest chunks that have no record after a time. It reports whether there
// were any.
func (h *History) ForgetUpTo(ms int64) (changed bool) {
	for oldest, ok := h.OldestMS(); ok && oldest <= ms; oldest, ok = h.OldestMS() {
		h.dropOldest()
		changed = true
	}
	return changed
}

// SpareBytes returns how much Shed can free. h may be nil.
func (h *History) SpareBytes() int64 {
	if h == nil {
		return 0
	}
	return int64(len(h.sealed)) * chunkRoom
}

// Shed removes the oldest chunks until it has freed bytes, but never the newest chunk. It reports
// whether it has removed any. h may be nil.
func (h *History) Shed(bytes int64) (changed bool) {
	for ; bytes > 0 && h.SpareBytes() > 0; bytes -= chunkRoom {
		h.dropOldest()
		changed = true
	}
	return changed
}

// HistorySearch finds the records of one entry, in the history as it was when the search began.
type HistorySearch struct {
	id     ID
	fromMS int64
	bufs   [][]byte // chunks that are left
}

// Search begins a search for the records of the entry id, from a time on.
func (h *History) Search(id ID, fromMS int64) HistorySearch {
	s := HistorySearch{id: id, fromMS: fromMS}
	for _, c := range append(slices.Clip(h.sealed), h.tail) {
		if len(c.buf) > 0 && !id.Less(c.low) && !c.high.Less(id) && c.lastMS >= fromMS {
			s.bufs = append(s.bufs, c.buf)
		}
	}
	return s
}

// Left returns how often Next can be called. Each call takes a few hundred microseconds at most.
func (s *HistorySearch) Left() int { return len(s.bufs) }

// Next visits more records of the entry, in the order of the events.
func (s *HistorySearch) Next(visit func(*Record)) {
	var r Record
	for in := (recordReader{payload: payload{buf: s.bufs[0]}}); in.next(&r); {
		if r.MS >= s.fromMS && (r.ID == s.id || r.Event == TrimmedRange && r.ID.Less(s.id) && !r.LastID.Less(s.id)) {
			r.Group, r.Consumer = in.names(r.Event)
			visit(&r)
		}
	}
	s.bufs = s.bufs[1:]
}
