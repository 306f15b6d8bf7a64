package groups

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// The encoding of a set is canonical: it depends on the content alone. Numbers are varints of encoding/binary in their
// shortest form (v unsigned, z zigzag), names are length v and bytes.
//
//	set      1 byte version · v groups · groups in bytewise order of the names
//	group    name · v last.ms · v last.seq · z entries read
//	         v consumers · consumers in bytewise order of the names
//	         v pending · pending entries in id order
//	         NACKed entries in zone order: v ms · v seq each
//	consumer name · z seen ms · z active ms · v pending
//	pending  v owner: 0 NACKed, else the consumer's place in the list above, from 1
//	         v ms, less the ms before (0 at first)
//	         v seq, less the seq before if the ms is the same
//	         z since ms, less the since before (0 at first, wrapping around); absent when NACKed
//	         v count
//
// That is version 1. Version 2 is written only if there is something that version 1 has no place for:
//
//	set        as above, then its marks: v ms · v seq each
//	group      as above, then its extension
//	pending    as above, but the owner is doubled, plus 1 for a retry, whose since is its due time (of a stuck one, see stuck.go); it has one also when it is nobody's
//	extension  options as policy.Values.Append writes them
//	           z asked ms · z idle ms · began: v ms · v seq · z retried · z timeouts · z dead letters · z lost
//	           v restarts: z at ms · z extra ms each
//	           v ids passed over, in order: v ms · v seq each
//
// Version 3 is written only if a group has a start. Its extensions end with it: v ms · v seq.
//
// Version 4 is written only if a group has a tagged field (codec_fields.go). Each group ends with
// its tagged fields.
//
// Version 5 has the layout of 4. It is written only if a group has returned entries (ReturnedMS).
//
// Version 6 is written only if the set has a Keeping. Its fields follow the marks, in their order.
const codecVersion = 6

// ErrCorrupt says that bytes are no encoding of a set.
var ErrCorrupt = errors.New("groups: corrupt encoding")

// encodeChunk is how much EncodeTo gathers before it writes.
const encodeChunk = 64 << 10

// Encode appends the set to dst.
func (x *Set) Encode(dst []byte) []byte {
	e := encoder{buf: dst}
	e.set(x)
	return e.buf
}

// EncodeTo writes the set to w, in pieces.
func (x *Set) EncodeTo(w io.Writer) error {
	e := encoder{buf: make([]byte, 0, encodeChunk+encodeChunk/8), w: w}
	e.set(x)
	e.flush(0)
	return e.err
}

type encoder struct {
	buf     []byte
	w       io.Writer // nil: keep all in buf
	err     error
	version byte
}

func (e *encoder) uint(n uint64) { e.buf = binary.AppendUvarint(e.buf, n) }
func (e *encoder) int(n int64)   { e.buf = binary.AppendVarint(e.buf, n) }

func (e *encoder) name(name []byte) {
	e.uint(uint64(len(name)))
	e.buf = append(e.buf, name...)
}

func (e *encoder) id(id stream.ID) {
	e.uint(id.MS)
	e.uint(id.Seq)
}

// flush writes what is gathered if it is more than most bytes.
func (e *encoder) flush(most int) {
	if e.w == nil || len(e.buf) <= most {
		return
	}
	if e.err == nil {
		_, e.err = e.w.Write(e.buf)
	}
	e.buf = e.buf[:0]
}

func (e *encoder) set(x *Set) {
	e.version = x.version()
	e.buf = append(e.buf, e.version)
	e.uint(uint64(x.Len()))
	x.Ascend(func(g *Group) bool {
		e.group(g, x.notedMS(g), x.Counted(g))
		return e.err == nil
	})
	if e.version >= 2 {
		e.id(x.Marks.HeldTo)
		e.id(x.Marks.Review)
	}
	if e.version >= 6 {
		e.keeping(x.Keeping())
	}
}

func (e *encoder) group(g *Group, askedMS int64, counted Counters) {
	e.name(g.name)
	e.id(g.last)
	e.int(g.entriesRead)
	e.uint(uint64(g.NumConsumers()))
	place := make([]uint32, g.numbers()+1)
	n := uint32(0)
	g.Ascend(func(c *Consumer) bool {
		n++
		place[c.number] = n
		e.name(c.name)
		e.int(c.SeenMS)
		e.int(c.ActiveMS)
		e.uint(uint64(c.pending))
		e.flush(encodeChunk)
		return true
	})
	e.uint(uint64(g.pending))
	var p, before entry
	for seg := g.firstSegment(); seg != nil; seg = g.segmentAfter(seg) {
		for i := range seg.live {
			seg.read(i, &p)
			e.pending(&p, place[p.owner], &before)
		}
		e.flush(encodeChunk)
	}
	if g.zone != nil {
		btrees.MapOf(g.zone).Scan(func(_ uint64, id stream.ID) bool {
			e.id(id)
			e.flush(encodeChunk)
			return true
		})
	}
	if e.version >= 2 {
		e.extension(g.ext, askedMS, counted)
	}
	if e.version >= 4 {
		e.fields(g, counted)
	}
}

// pending encodes p relative to the entry before, and makes p the entry before.
func (e *encoder) pending(p *entry, owner uint32, before *entry) {
	if e.version >= 2 {
		e.uint(uint64(owner)<<1 | uint64(p.kind))
	} else {
		e.uint(uint64(owner))
	}
	e.uint(p.id.MS - before.id.MS)
	if p.id.MS == before.id.MS {
		e.uint(p.id.Seq - before.id.Seq)
	} else {
		e.uint(p.id.Seq)
	}
	if !p.isNacked() {
		e.int(p.since - before.since)
		before.since = p.since
	}
	e.uint(uint64(p.count))
	before.id = p.id
}

// Decode reads a set from the front of src and returns what follows. It accepts exactly what Encode writes: any other
// bytes are ErrCorrupt, those of a later version or with options of a later streamd stream.ErrNewer. The set keeps no
// reference to src.
func Decode(src []byte) (x *Set, rest []byte, err error) {
	x = New()
	if rest, err = x.Decode(src); err != nil {
		return nil, nil, err
	}
	return x, rest, nil
}

// Decode is the function of that name for a set that is empty, and of no use after an error.
func (x *Set) Decode(src []byte) (rest []byte, err error) {
	d := decoder{src: src}
	d.set(x)
	return d.src, d.err
}

// decoder reads from the front of src. After a failure it reads zeros, and the first error stays.
type decoder struct {
	src     []byte
	err     error
	version byte
}

func (d *decoder) fail(what string) {
	if d.err == nil {
		d.err = fmt.Errorf("%w: %s", ErrCorrupt, what)
	}
	d.src = nil
}

func (d *decoder) uint() uint64 {
	n, size := binary.Uvarint(d.src)
	if size <= 0 || size > 1 && d.src[size-1] == 0 {
		d.fail("bad number")
		return 0
	}
	d.src = d.src[size:]
	return n
}

func (d *decoder) int() int64 {
	n := d.uint()
	return int64(n>>1) ^ -int64(n&1)
}

// count reads a number of things that take at least size bytes each.
func (d *decoder) count(size int) uint64 {
	n := d.uint()
	if n > uint64(len(d.src)/size) {
		d.fail("count beyond the end")
		return 0
	}
	return n
}

func (d *decoder) name() []byte {
	n := d.count(1)
	name := d.src[:n]
	d.src = d.src[n:]
	return name
}

func (d *decoder) id() stream.ID {
	ms := d.uint()
	return stream.ID{MS: ms, Seq: d.uint()}
}

// set reads the version and leaves the rest to the reader of that version.
func (d *decoder) set(x *Set) {
	if len(d.src) == 0 {
		d.fail("no version")
		return
	}
	d.version = d.src[0]
	d.src = d.src[1:]
	switch {
	case d.version == 0:
		d.fail("version 0")
	case d.version > codecVersion:
		d.err = fmt.Errorf("%w: groups of version %d, this streamd reads %d", stream.ErrNewer, d.version, codecVersion)
	default:
		d.groups(x)
		if d.version >= 2 {
			x.Marks = Marks{HeldTo: d.id(), Review: d.id()}
		}
		if d.version >= 6 {
			x.SetKeeping(d.keeping())
		}
		if d.err == nil && d.version != x.version() {
			d.fail("nothing needs this version")
		}
	}
}

func (d *decoder) groups(x *Set) {
	var before []byte
	for n := d.count(6); n > 0 && d.err == nil; n-- {
		name := d.name()
		if x.Len() > 0 && string(name) <= string(before) {
			d.fail("group names out of order")
			return
		}
		before = name
		last, read := d.id(), d.int() // any number: counters of a stream can be set so high that they overflow, as in Redis
		if d.err == nil {
			d.group(x.Create(name, last, read))
		}
	}
}

func (d *decoder) group(g *Group) {
	claimed := d.consumers(g)
	n := d.count(4)
	unowned := uint64(0)
	before := entry{}
	for i := range n {
		e := d.pending(uint64(g.NumConsumers()), before, i == 0)
		if d.err != nil {
			return
		}
		if e.owner != 0 {
			g.consumer(e.owner).gain(e.id)
		}
		g.countRetry(&e, 1)
		g.put(&e)
		before.id = e.id
		if e.isNacked() {
			unowned++
		} else {
			before.since = e.since
		}
	}
	for c := range g.peekAll {
		if uint64(c.pending) != claimed[c.number] {
			d.fail("pending counts disagree")
			return
		}
	}
	for ; unowned > 0 && d.err == nil; unowned-- {
		if id := d.id(); d.err == nil && !g.enterZone(id) {
			d.fail("bad zone")
		}
	}
	if d.version >= 2 {
		d.extension(g)
	}
	if d.version >= 4 {
		d.fields(g)
	}
}

// consumers reads the consumers and returns the pending counts they are said to have, by number.
func (d *decoder) consumers(g *Group) []uint64 {
	claimed := []uint64{0}
	var before []byte
	for n := d.count(4); n > 0 && d.err == nil; n-- {
		name := d.name()
		if len(claimed) > 1 && string(name) <= string(before) {
			d.fail("consumer names out of order")
			break
		}
		before = name
		c := g.AddConsumer(name, d.int())
		c.ActiveMS = d.int()
		claimed = append(claimed, d.uint())
	}
	return claimed
}

// pending reads one entry. The since of a NACKed one is 0 until it gets its place in the zone.
func (d *decoder) pending(consumers uint64, before entry, isFirst bool) entry {
	owner := d.uint()
	ms, seq := d.uint(), d.uint()
	e := entry{id: stream.ID{MS: before.id.MS + ms, Seq: seq}}
	if d.version >= 2 {
		e.kind = kind(owner & 1)
		owner >>= 1
	}
	if ms == 0 {
		e.id.Seq += before.id.Seq
	}
	if !isFirst && !before.id.Less(e.id) || e.id.MS < before.id.MS || ms == 0 && e.id.Seq < seq {
		d.fail("pending entries out of order")
	}
	if owner > consumers {
		d.fail("unknown owner")
		return e
	}
	if e.owner = uint32(owner); !e.isNacked() {
		if e.since = before.since + d.int(); e.since == noSince {
			d.fail("bad time")
		}
	}
	count := d.uint()
	if count > math.MaxInt64 {
		d.fail("bad count")
	}
	e.count = int64(count)
	return e
}

// enterZone gives a NACKed entry that has none yet the next place in the zone; false if there is no such entry.
func (g *Group) enterZone(id stream.ID) bool {
	seg, i, found := g.locate(id)
	if !found {
		return false
	}
	e := seg.load(i)
	if !e.isNacked() || e.since != 0 {
		return false
	}
	seg.release(i)
	seg.unowned--
	e.since = g.appendZone(id)
	g.store(seg, i, &e)
	return true
}
