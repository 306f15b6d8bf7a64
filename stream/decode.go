package stream

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"slices"

	"github.com/streamd/streamd/internal/btrees"
)

// ErrDamaged is what every error of Decode wraps, but for those of the reader and ErrNewer.
var ErrDamaged = errors.New("stream: encoded stream is damaged")

// ErrNewer is what errors wrap that are about data which a later release wrote, in a way that this one does not know: of this
// package, and of those that keep streams.
var ErrNewer = errors.New("written by a newer streamd")

const (
	maxSection = math.MaxUint32
	// readStep is how much of a section is read before more room is made, so that a wrong length costs no memory.
	readStep = 1 << 20
)

// Runner carries out a task, at once or beside its caller. What it returns is called once, and returns when the task is done.
type Runner func(task func()) (wait func())

// Decode reads one encoded stream from the start of src and returns what follows it. Nothing aliases src.
func Decode(src []byte) (*Stream, []byte, error) {
	d := decoder{src: src}
	s, err := d.stream()
	return s, d.src, err
}

// DecodeFrom reads one encoded stream from r, and no byte more than it must: of a damaged stream some blocks more. The blocks
// are checked by run, or by the caller if it is nil, with the same outcome; no task is left when DecodeFrom returns.
func DecodeFrom(r io.Reader, run Runner) (*Stream, error) {
	d := decoder{r: r, run: run}
	return d.stream()
}

// decoder reads sections, from r or from src.
type decoder struct {
	r   io.Reader
	src []byte
	buf []byte
	run Runner // nil: the tasks are done where they come up

	small *smallParts // of the stream whose text src is; nil: src or r has an encoded stream

	bundled bool // the stream may have bundles
	source  Source
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrDamaged}, args...)...)
}

// section is one as it was read.
type section struct {
	sum  uint32
	body []byte
}

// section returns the payload of the next section, valid until the next call.
func (d *decoder) section() (payload, error) {
	if d.small != nil {
		return d.smallSection()
	}
	size, sum, err := d.head()
	if err != nil {
		return payload{}, err
	}
	x := section{sum: sum, body: d.buf}
	err = d.read(&x, size)
	if d.r != nil {
		d.buf = x.body
	}
	if err != nil {
		return payload{}, err
	}
	return x.payload()
}

// head reads the head of a section.
func (d *decoder) head() (size int, sum uint32, err error) {
	var head [sectionHead]byte
	if err := d.fill(head[:]); err != nil {
		return 0, 0, err
	}
	return int(binary.LittleEndian.Uint32(head[:])), binary.LittleEndian.Uint32(head[4:]), nil
}

// read fills the body of a section: its room is used again, or it aliases src.
func (d *decoder) read(x *section, size int) error {
	if d.r == nil {
		if size > len(d.src) {
			return damaged("section cut off")
		}
		x.body, d.src = d.src[:size], d.src[size:]
		return nil
	}
	x.body = x.body[:0]
	for len(x.body) < size {
		from := len(x.body)
		step := min(size-from, readStep)
		x.body = slices.Grow(x.body, step)[:from+step]
		if err := d.fill(x.body[from:]); err != nil {
			return err
		}
	}
	return nil
}

func (x *section) payload() (payload, error) {
	if crc32.Checksum(x.body, castagnoli) != x.sum {
		return payload{}, damaged("checksum of a section is wrong")
	}
	return payload{buf: x.body}, nil
}

// fill reads exactly len(p) bytes.
func (d *decoder) fill(p []byte) error {
	if d.r != nil {
		_, err := io.ReadFull(d.r, p)
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			return damaged("section cut off")
		}
		return err
	}
	if len(d.src) < len(p) {
		return damaged("section cut off")
	}
	d.src = d.src[copy(p, d.src):]
	return nil
}

// payload is a cursor over untrusted bytes: after the first fault it is bad and yields zeros.
type payload struct {
	buf []byte
	p   int
	bad bool
}

func (r *payload) num() uint64 {
	v, n := binary.Uvarint(r.buf[r.p:])
	if n <= 0 {
		r.bad = true
		r.p = len(r.buf)
		return 0
	}
	r.p += n
	return v
}

// count reads a number that must be at most limit.
func (r *payload) count(limit uint64) uint64 {
	n := r.num()
	if n > limit {
		r.bad = true
		return 0
	}
	return n
}

func (r *payload) id() ID {
	ms := r.num()
	return ID{ms, r.num()}
}

// take returns the next n bytes.
func (r *payload) take(n uint64) []byte {
	if n > uint64(len(r.buf)-r.p) {
		r.bad = true
		r.p = len(r.buf)
		return nil
	}
	from := r.p
	r.p += int(n)
	return r.buf[from:r.p]
}

func (r *payload) bytes() []byte { return r.take(r.num()) }

func (r *payload) done() bool { return !r.bad && r.p == len(r.buf) }

// stream reads the header's version and leaves the rest to the reader of versions 2 to 6.
func (d *decoder) stream() (*Stream, error) {
	h, err := d.section()
	if err != nil {
		return nil, err
	}
	switch version := h.num(); {
	case version >= 2 && version <= codecVersion:
		return d.body(&h, version)
	case version > codecVersion:
		return nil, fmt.Errorf("%w: a stream of version %d, this streamd reads %d", ErrNewer, version, codecVersion)
	default:
		return nil, damaged("version %d", version) // 1 never left development
	}
}

func (d *decoder) body(h *payload, version uint64) (*Stream, error) {
	var s *Stream
	if d.small == nil {
		s = New()
	} else {
		s = &d.small.stream
		*s = empty()
		s.epoch = 1 // so that all buffers seem to be shared
	}
	s.length = int64(h.count(math.MaxInt64))
	s.lastID = h.id()
	s.maxDeleted = h.id()
	s.added = int64(h.num())
	s.idmp.seconds = int32(h.count(math.MaxInt32))
	s.idmp.maxSize = int32(h.count(math.MaxInt32))
	s.idmp.added = int64(h.num())
	s.idmp.duplicates = int64(h.num())
	producers, nodes, blocks := h.num(), h.num(), h.num()
	hasTail := h.count(1) == 1
	delayed := uint64(0)
	if version >= 3 {
		var err error
		if delayed, err = h.extension(s.extend()); err != nil {
			return nil, err
		}
	}
	if !h.done() || s.idmp.maxSize < 1 || blocks == 0 && hasTail {
		return nil, damaged("header")
	}
	for ; producers > 0; producers-- {
		if err := d.producer(&s.idmp, version); err != nil {
			return nil, err
		}
	}
	if version == 6 && !s.idmp.Dated() {
		return nil, damaged("no iid has a time")
	}
	if err := d.nodes(&s.nodes, nodes, s.epoch); err != nil {
		return nil, err
	}
	var err error
	if d.small == nil {
		err = d.blocks(s, blocks, hasTail)
	} else {
		err = d.smallBlocks(s, blocks, hasTail)
	}
	if err != nil {
		return nil, err
	}
	if delayed > 0 {
		if err := d.delayed(&s.ext.delayed, delayed); err != nil {
			return nil, err
		}
	}
	if version >= 4 {
		if err := d.fields(s); err != nil {
			return nil, err
		}
	}
	if version < 6 && s.Bundled() != (version == 5) || s.HasBundles() && !d.bundled {
		return nil, damaged("bundles are not expected here")
	}
	if s.oldest() != nil || s.Bundled() {
		s.first, s.lastLive = s.firstLive(), s.findLastLive()
	}
	if d.small != nil && !d.small.checks {
		return s, nil
	}
	if err := s.check(d.run); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return s, nil
}

func (d *decoder) producer(x *Idempotency, version uint64) error {
	r, err := d.section()
	if err != nil {
		return err
	}
	pid := r.bytes()
	n := r.num()
	if r.bad || n == 0 || n > uint64(x.maxSize) || x.producer(pid) != nil {
		return damaged("producer")
	}
	if x.byPID != nil {
		if p, _ := btrees.Of(x.byPID).Max(); string(p.pid) > string(pid) {
			return damaged("producers are out of order")
		}
	}
	added := x.added
	for ; n > 0; n-- {
		iid, id := r.bytes(), r.id()
		record := Recorded{IID: string(iid), ID: id}
		if version >= 6 {
			record.AtMS = r.num()
		}
		if r.bad {
			return damaged("producer")
		}
		if _, known := x.Lookup(pid, iid); known {
			return damaged("iid is there twice")
		}
		x.Put(pid, record)
	}
	x.added = added
	if !r.done() {
		return damaged("producer")
	}
	return nil
}

func (d *decoder) nodes(l *nodeList, n, epoch uint64) error {
	var fields *master
	for n > 0 {
		r, err := d.section()
		if err != nil {
			return err
		}
		for k := min(n, sectionNodes); k > 0; k-- {
			rec := node{first: r.id(), last: r.id(), live: uint32(r.count(math.MaxUint32)), total: uint32(r.count(math.MaxUint32))}
			rec.bytes = r.count(math.MaxInt64 / 2)
			if names := r.bytes(); len(names) > 0 {
				fields = d.master(names)
			}
			if r.bad || fields == nil || !fields.sound() {
				return damaged("node")
			}
			rec.master = fields
			if d.small != nil && l.count == 0 {
				d.small.first(l, rec, epoch)
			} else {
				l.push(rec, epoch)
			}
			n--
		}
		if !r.done() {
			return damaged("nodes")
		}
	}
	return nil
}

// master returns the names of fields, as they were read.
func (d *decoder) master(names []byte) *master {
	if d.small == nil {
		return &master{bytes.Clone(names)}
	}
	m := &d.small.master
	if m.names != nil {
		m = new(master)
	}
	m.names = slices.Clip(names)
	return m
}

// sound tells whether the names are whole.
func (m *master) sound() bool {
	r := payload{buf: m.names}
	for !r.bad && r.p < len(r.buf) {
		r.bytes()
	}
	return !r.bad
}

// formNames appends the names of the form at p, each with nil for its value.
func formNames(dst [][]byte, buf []byte, p int) [][]byte {
	n, p, _ := formAt(buf, p)
	for ; n > 0; n-- {
		size, q := uvarint(buf, p)
		q += 3 + sizeDigits(int(size))
		p = q + int(size) + 2
		dst = append(dst, buf[q:p-2], nil)
	}
	return dst
}
