package aof

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/streamd/streamd/internal/journal"
)

// Shared is a log that several groups write to: records of a group in frames with its number and a term, in one order, in one
// set of files, made durable by one sync. It has no snapshots: the groups have, and say from where on they need the log. A
// record is read back from its place. All methods may be called from any goroutine.
type Shared struct {
	log            *Log
	appends, syncs waiters
}

// Place is where a frame is. It is valid until the frame is dropped.
type Place struct {
	Segment uint64 // index of the segment's first frame
	Offset  int64
	Size    int64 // of the frame
}

// baseEvery is how old the base of a log may get while the log grows: what was synced since is not known from elsewhere should
// the end of the last segment be lost.
const baseEvery = 10 * time.Second

// maxKeptBatch is how large a batch's buffer may be to be kept for the next.
const maxKeptBatch = 4 << 20

// OpenShared opens a shared log, or begins one; visit is called for each frame that is still there, in order. What Open says of
// the end of the log and of damage holds; the policy is always Always. payload is valid during the call only.
func OpenShared(o Options, visit func(h Header, payload []byte, at Place) error) (*Shared, Report, error) {
	o.Policy = Always
	l, report, err := open(o, &replay{visit: visit}, true)
	if err != nil {
		return nil, report, err
	}
	return &Shared{log: l}, report, nil
}

// Batch is a number of records that are written together.
type Batch struct {
	buf    []byte // frames, without their headers' content
	frames []batchFrame
	place  Place // of the first frame
}

type batchFrame struct {
	group uint16
	term  uint64
	size  int64  // header included
	text  []byte // the end of the frame, if it is not in Batch.buf
}

// Reset empties the batch.
func (b *Batch) Reset() {
	if cap(b.buf) > maxKeptBatch {
		b.buf = nil
	}
	clear(b.frames)
	b.buf, b.frames = b.buf[:0], b.frames[:0]
}

// Len is how many records there are.
func (b *Batch) Len() int { return len(b.frames) }

// Add adds a record made of parts. ErrTooLarge means that nothing was added.
func (b *Batch) Add(group uint16, term uint64, parts ...[]byte) error {
	size := 0
	for _, p := range parts {
		if size += len(p); size > MaxPayload {
			return journal.ErrTooLarge
		}
	}
	if size == 0 {
		return journal.ErrTooLarge
	}
	at := len(b.buf)
	b.buf = slices.Grow(b.buf, HeaderSize+size)[:at+HeaderSize]
	for _, p := range parts {
		b.buf = append(b.buf, p...)
	}
	b.frames = append(b.frames, batchFrame{group: group, term: term, size: int64(HeaderSize + size)})
	return nil
}

// maxCopiedText is the size above which Borrow makes no copy.
const maxCopiedText = 1 << 20

// Borrow is Add for a record that ends with text. That text must not change before Reset.
func (b *Batch) Borrow(group uint16, term uint64, head, middle, text []byte) error {
	if len(text) <= maxCopiedText || len(head) == 0 || len(head)+len(middle)+len(text) > MaxPayload {
		return b.Add(group, term, head, middle, text)
	}
	if err := b.Add(group, term, head, middle); err != nil {
		return err
	}
	f := &b.frames[len(b.frames)-1]
	f.size += int64(len(text))
	f.text = text
	return nil
}

func (b *Batch) sizeBytes() (n int64) {
	for i := range b.frames {
		n += b.frames[i].size
	}
	return n
}

// Places calls f with the place of each record, in order, once Append has written them.
func (b *Batch) Places(f func(Place)) {
	at := b.place
	for _, frame := range b.frames {
		at.Size = frame.size
		f(at)
		at.Offset += frame.size
	}
}

// Append writes a batch into one segment, with a single write unless it has borrowed texts. It
// returns the index of the last record, which Sync wants. An error is final; of the batch a crash
// may leave the first few records.
func (s *Shared) Append(b *Batch) (index uint64, err error) {
	s.appends.enter()
	defer s.appends.leave()
	l := s.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return 0, err
	}
	if len(b.frames) == 0 {
		return l.written.Load(), nil
	}
	if last := l.last(); last.tail+b.sizeBytes() > last.size {
		if err := l.rotate(); err != nil {
			return 0, err
		}
	}
	last := l.last()
	h := Header{Type: FrameGroup, Version: formatVersion, Index: l.written.Load(), Synced: l.synced.Load(), CRC: l.chain}
	b.place = Place{Segment: last.first, Offset: last.tail}
	written, at := 0, 0 // in b.buf
	for i, f := range b.frames {
		frame := b.buf[at : at+int(f.size)-len(f.text)]
		h.Length, h.Group, h.Term, h.Prev = uint32(f.size-HeaderSize), f.group, f.term, h.CRC
		h.Index++
		h.Sum = checksum(0, frame[HeaderSize:])
		if f.text != nil {
			h.Sum = checksum(h.Sum, f.text)
		}
		h.put(frame, last.seed)
		at += len(frame)
		if f.text == nil && i < len(b.frames)-1 {
			continue
		}
		err := l.write(last, b.buf[written:at])
		if err == nil && f.text != nil {
			err = l.write(last, f.text)
		}
		if err != nil {
			return 0, l.fail(err) // a node that cannot store what Raft counts on ends, and others go on
		}
		written = at
	}
	l.chain = h.CRC
	l.marked = max(l.marked, h.Synced)
	l.taken.Store(h.Index)
	l.written.Store(h.Index)
	return h.Index, nil
}

// Sync returns once everything up to index is durable. Whoever finds that another's sync has done it returns at once.
func (s *Shared) Sync(index uint64) error {
	l := s.log
	if l.synced.Load() >= index {
		return nil
	}
	s.syncs.enter()
	defer s.syncs.leave()
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	if l.synced.Load() >= index { // while it waited
		return nil
	}
	return l.sync()
}

// Read returns the frame at a place; payload is in buf if there is room in it. The error is a *DamageError if that frame is no
// longer what was written, ErrDropped if its segment was dropped.
func (s *Shared) Read(at Place, buf []byte) (h Header, payload []byte, err error) {
	l := s.log
	seg, f, err := l.reader(at.Segment)
	if err != nil {
		return Header{}, nil, err
	}
	if int64(cap(buf)) < at.Size {
		buf = make([]byte, at.Size)
	}
	buf = buf[:at.Size]
	if err := readInPieces(f, buf, at.Offset); err != nil {
		if !l.holds(seg) {
			return Header{}, nil, ErrDropped
		}
		return Header{}, nil, fmt.Errorf("read %s at offset %d: %w", seg.name, at.Offset, err)
	}
	h, ok := parseHeader(buf, seg.seed)
	reason := ""
	switch {
	case !ok:
		reason = "frame header fails its checksum"
	case h.Type != FrameGroup || int64(h.Length) != at.Size-HeaderSize:
		reason = "not the frame that was written here"
	case checksum(0, buf[HeaderSize:]) != h.Sum:
		reason = "frame payload fails its checksum"
	}
	if reason == "" {
		return h, buf[HeaderSize:], nil
	}
	if !l.holds(seg) {
		return Header{}, nil, ErrDropped // and used again
	}
	return Header{}, nil, &DamageError{File: seg.name, Offset: at.Offset, LastGood: seg.first - 1, Reason: reason}
}

// readInPieces fills buf. The kernel cannot reclaim the cache of a read that is under way, and a
// container pays for it.
func readInPieces(f File, buf []byte, offset int64) error {
	for piece := range slices.Chunk(buf, 1<<20) {
		if n, err := f.ReadAt(piece, offset); n < len(piece) {
			return err
		}
		offset += int64(len(piece))
	}
	return nil
}

// ReadHeader returns the header of the frame at a place. If ok is false, Read tells why.
func (s *Shared) ReadHeader(at Place) (h Header, ok bool) {
	seg, f, err := s.log.reader(at.Segment)
	var buf [HeaderSize]byte
	if err != nil || readInPieces(f, buf[:], at.Offset) != nil {
		return Header{}, false
	}
	h, ok = parseHeader(buf[:], seg.seed)
	return h, ok && h.Type == FrameGroup && int64(h.Length) == at.Size-HeaderSize
}

// reader returns a segment and a file of it to read from, which stays open until the segment is dropped.
func (l *Log) reader(first uint64) (*segment, File, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return nil, nil, err
	}
	for _, s := range slices.Backward(l.segments) {
		if s.first != first {
			continue
		}
		if s.read == nil {
			f, err := l.fs.Open(l.path(s.name), false)
			if err != nil {
				return nil, nil, fmt.Errorf("open segment: %w", err)
			}
			s.read = f
		}
		return s, s.read, nil
	}
	return nil, nil, ErrDropped
}

func (l *Log) holds(s *segment) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Contains(l.segments, s)
}

func (s *segment) closeRead() {
	if s.read != nil {
		_ = s.read.Close() // it was only read
		s.read = nil
	}
}

// SegmentSize is how many bytes of a segment are written, and the index of its first frame.
type SegmentSize struct {
	First uint64
	Size  int64
}

// Droppable returns the segments that Drop would drop, oldest first.
func (s *Shared) Droppable(index uint64) []SegmentSize {
	l := s.log
	l.mu.Lock()
	defer l.mu.Unlock()
	var list []SegmentSize
	for _, seg := range l.segments[:l.droppable(index)] {
		list = append(list, SegmentSize{seg.first, seg.tail})
	}
	return list
}

// droppable is how many segments hold nothing from index on. The last one stays. Called with mu held.
func (l *Log) droppable(index uint64) (n int) {
	for n+1 < len(l.segments) && l.segments[n+1].first <= index {
		n++
	}
	return n
}

// Drop drops the segments that hold nothing from index on. That this much is gone is durable before anything is.
func (s *Shared) Drop(index uint64) error {
	l := s.log
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	l.mu.Lock()
	n := l.droppable(index)
	kept := l.segments[n]
	l.mu.Unlock()
	if n == 0 {
		return nil
	}
	// Everything before what is kept is then known to be synced, and the name of what is kept is.
	if err := l.sync(); err != nil {
		return err
	}
	err := l.saveBase(base{index: kept.first - 1, synced: l.synced.Load(), chain: kept.chain})
	l.mu.Lock()
	if err != nil {
		defer l.mu.Unlock()
		return l.fail(err)
	}
	dropped := l.drop(kept.first - 1)
	l.mu.Unlock()
	if err := l.recycle(dropped); err != nil {
		l.opts.Logger.Warn("segments that nothing needs any more stay until the next start", "err", err)
	}
	return nil
}

// Mark notes on disk what is synced: in a mark if nothing waits, and in the base if that is old. To be called about once a second.
func (s *Shared) Mark() error {
	l := s.log
	if err := l.Mark(); err != nil {
		return err
	}
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	synced := l.synced.Load()
	if l.base.synced == synced || l.opts.Now().Sub(l.baseAt) < baseEvery {
		return nil
	}
	if err := l.saveBase(base{index: l.base.index, synced: synced, chain: l.base.chain}); err != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.fail(err)
	}
	return nil
}

// Written is the index of the last record appended, Synced the one up to which all is on disk, and Size the bytes that all take.
func (s *Shared) Written() uint64 { return s.log.Written() }
func (s *Shared) Synced() uint64  { return s.log.Synced() }
func (s *Shared) Size() int64     { return s.log.Size() }

// Syncs tells how long syncs take.
func (s *Shared) Syncs() TimingStats { return s.log.Syncs() }

// Err is the reason why the log takes no more records, or nil; Ready also tells of a disk that is about to be full.
func (s *Shared) Err() error   { return s.log.Err() }
func (s *Shared) Ready() error { return s.log.Ready() }

// Close syncs and releases the directory. It may be called twice.
func (s *Shared) Close() error { return s.log.Close() }

// IsDamage reports whether an error says that a file is not what was written.
func IsDamage(err error) bool {
	var damage *DamageError
	return errors.As(err, &damage)
}
