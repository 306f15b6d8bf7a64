package stream

import (
	"errors"
	"math"
	"unsafe"

	"github.com/streamd/streamd/internal/btrees"
)

// Errors of Append.
var (
	ErrNotAbove = errors.New("stream: id is not above the last one")
	ErrTooLarge = errors.New("stream: entry is too large")
)

// item is a sealed block in the tree, beside the key that finds it.
type item struct {
	first ID
	block *block
}

func itemLess(a, b item) bool { return a.first.Less(b.first) }

// Stream is an append-only sequence of entries with the counters that Redis keeps with it. The zero value is not ready:
// use New. Who may use it and what an image of it shares is said in the package documentation.
type Stream struct {
	tree  *btrees.Tree[item] // sealed blocks; nil until there is one
	tail  *block             // the block being written, above all of tree; nil if empty
	spare [2]*block          // blocks that left the stream, for reuse as a tail; shared with nobody
	forms ring               // forms of the tail

	nodes nodeList
	// masterForm is the offset in the tail of a form equal to the newest node's master, -1 if none is known.
	masterForm int32

	// privateEpochs is how many of the latest epochs were begun by Savepoint. No image or clone
	// shares a buffer that is at most so many epochs old.
	privateEpochs uint32
	savepoint     *Savepoint // nil: none is open

	epoch  uint64
	length int64
	packed int64 // bytes of all buffers from their start on: the size the next block's limit follows
	dead   int64 // those of them that are deleted entries
	memory int64 // of all blocks
	added  int64

	first      ID // first live entry
	lastLive   ID // last live entry
	lastID     ID // last id given out
	maxDeleted ID

	idmp Idempotency
	ext  *extension // nil until there is something in it
}

const streamBytes = int64(unsafe.Sizeof(Stream{}))

// New returns an empty stream.
func New() *Stream {
	s := empty()
	return &s
}

func empty() Stream { return Stream{masterForm: -1, idmp: newIdempotency()} }

// Len is the number of live entries.
func (s *Stream) Len() int64 { return s.length }

// LastID is the last id given out (last-generated-id), 0-0 at first.
func (s *Stream) LastID() ID { return s.lastID }

// FirstID is the id of the first live entry (recorded-first-entry-id), 0-0 when the stream is empty.
func (s *Stream) FirstID() ID { return s.first }

// LastEntryID is the id of the last live entry, 0-0 when the stream is empty.
func (s *Stream) LastEntryID() ID { return s.lastLive }

// MaxDeletedID is the largest id ever deleted; trimming does not count.
func (s *Stream) MaxDeletedID() ID { return s.maxDeleted }

// EntriesAdded counts the appends of the stream's life.
func (s *Stream) EntriesAdded() int64 { return s.added }

// Nodes is the number of radix tree nodes Redis would have.
func (s *Stream) Nodes() int64 { return s.nodes.count + s.diskSums().hidden }

// EachNode calls visit for each radix tree node that Redis would have, oldest first, until it returns false: first and last bound the
// entries of the node, which has so many.
func (s *Stream) EachNode(visit func(first, last ID, entries int64) bool) {
	s.eachNode(MinID, func(n *node) bool { return visit(n.first, n.last, int64(n.live)) })
}

// SizeBytes estimates the memory of the stream.
func (s *Stream) SizeBytes() int64 {
	size := streamBytes + s.memory + s.spareBytes() + s.idmp.memory +
		s.nodes.count*nodeBytes + s.nodes.names + int64(len(s.nodes.chunks))*(chunkBytes+8)
	if s.ext != nil {
		size += extensionBytes + s.ext.options.SizeBytes() + s.DelayedBytes() + s.ext.terms.sizeBytes() + s.ext.schedules.sizeBytes()
		size += totalsBytes(s.ext.totals) + s.ext.history.sizeBytes() + s.diskSums().memory
	}
	return size
}

// Idmp is the memory of XADD IDMP.
func (s *Stream) Idmp() *Idempotency { return &s.idmp }

// SetID overwrites the counters as XSETID does; the checks are the caller's.
func (s *Stream) SetID(last, maxDeleted ID, entriesAdded int64) {
	s.lastID, s.maxDeleted, s.added = last, maxDeleted, entriesAdded
}

// AutoID returns the id of XADD * at time ms; false when ids are exhausted.
func (s *Stream) AutoID(ms uint64) (ID, bool) {
	if ms > s.lastID.MS {
		return ID{ms, 0}, true
	}
	return s.lastID.Next()
}

// AutoSeq returns the id of XADD ms-*; false when it would not be above the last one or seq would overflow.
func (s *Stream) AutoSeq(ms uint64) (ID, bool) {
	switch {
	case ms > s.lastID.MS:
		return ID{ms, 0}, true
	case ms == s.lastID.MS && s.lastID.Seq < math.MaxUint64:
		return ID{ms, s.lastID.Seq + 1}, true
	}
	return ID{}, false
}

// Append adds an entry: fields is field, value, field, value …, at least one pair, and is copied. ErrNotAbove if id is not
// above LastID, ErrTooLarge if fields and values take more than 2^30 bytes; then nothing has changed.
func (s *Stream) Append(id ID, fields [][]byte, lim Limits) error {
	return s.AppendPacked(id, fields, nil, lim)
}

// entrySize returns the bytes of fields and values, and what they take at most in a block that has
// their form; ok is false if that is too much.
func entrySize(fields [][]byte) (size, packed int, ok bool) {
	packed = entryHead
	for i := 0; i < len(fields); i += 2 {
		size += len(fields[i]) + len(fields[i+1])
		packed += len(fields[i+1]) + maxValueHead
	}
	small := size+len(fields) < 1<<20 // far below both limits
	return size, packed, small || size <= maxNodeBytes && packed+formSize(fields) <= maxPacked
}

// AppendPacked is Append for an entry that may have been packed of the same fields, nil if not.
// Such an entry is not copied if it is so large that it has a block of its own.
func (s *Stream) AppendPacked(id ID, fields [][]byte, p *Packed, lim Limits) error {
	if !s.lastID.Less(id) {
		return ErrNotAbove
	}
	size, packed, ok := entrySize(fields)
	if !ok {
		return ErrTooLarge
	}
	b, form := s.tail, -1
	if b != nil {
		var need int
		form, need = s.formIn(b, fields, packed)
		// An id below the tail's last one is possible after XSETID, when trimming with ACKED removed the entries above it.
		if len(b.buf)+need > int(b.limit) || !b.last.Less(id) {
			s.seal()
			b = nil
		} else {
			packed = need
		}
	}
	if b == nil {
		form = -1
		packed += formSize(fields)
	}
	values := 0
	if b == nil && p.madeFrom(fields) && s.nextLimit(packed) == packed {
		b, form, values = s.takePacked(id, p, packed)
	} else {
		if b == nil {
			b = s.newTail(id, packed)
		}
		s.reserve(b, packed)
		form, values = s.put(b, id, fields, form, packed)
	}
	s.account(id, fields, form, int64(size), values, lim)

	b.last = id
	b.live++
	s.lastID, s.lastLive = id, id
	if s.length == 0 {
		s.first = id
	}
	s.length++
	s.added++
	return nil
}
