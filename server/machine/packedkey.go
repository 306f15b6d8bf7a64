package machine

import (
	"encoding/binary"
	"math/bits"
	"strings"
	"unsafe"
)

// packedKey is a key with a small value that has not been used lately. It is stored as one text
// that contains no pointers. So it takes half as much memory as an object with its parts, and the
// garbage collector has nothing to scan.
//
//	kind u8 | length of the key u8 | key | deadline u64 | epoch u32 | value
//
// The first byte also has Object.form<<3 and the bits below. The value is written by AppendPacked
// of its type.
//
// Only a key that expires has a deadline. The epoch is the object's epoch. It is stored only while
// the walk of an image has not reached the key yet, and it keeps the image from showing later
// changes.
//
// An op that may change the key turns it into an object (Machine.unpack). packIdle packs the object
// again after many other keys have been used. A query gets a temporary object. The text never
// changes, so images and long replies may refer to parts of it.
//
// smallstream.go describes how packed streams differ.
type packedKey struct {
	upper uint32 // upper half of the hash
	usedS uint32 // time of the last use, as in Object
	// first is the start of the text. A slice would add 8 bytes to each key. A string would not do,
	// because unpacked values share these bytes as slices.
	first *byte
	bits  uint64 // the length of the text, and the sketch of a stream (sketch.go)
}

const (
	// maxPackedKey and maxPackedBytes bound the length of a key and of its whole text. Packing a
	// larger key would save little, and the first change after each idle period would have to copy
	// it.
	maxPackedKey   = 255
	maxPackedBytes = 1 << 10

	// Bits of the first byte.
	hasDeadline = 1 << 6
	hasEpoch    = 1 << 7

	// The first byte has three bits for the type. This does not compile if lastType needs more.
	_ = 7 - lastType
)

// maxRecent and maxRecentStreams are how many of the most recently used keys and streams stay
// unpacked. Unpacking a stream takes as long as an XADD, so streams used in the last
// packStreamsAfterS seconds stay unpacked too, up to maxUsedStreams. Tests set other limits.
var (
	maxRecent         = 1 << 8
	maxRecentStreams  = 1 << 13
	packStreamsAfterS = uint32(10)
)

const (
	maxUsedStreams = 1 << 17
	packedAtOnce   = 64 // maximum number of idle streams packed after one op
	packedInRest   = 1000
	// packPauseOps is for how many ops packIdle pauses after it has found a stream in use. Each
	// check costs a cache miss.
	packPauseOps = 8
)

func (p *packedKey) hash() uint64 { return uint64(p.upper) << 32 }

func (p *packedKey) size() int { return int(p.bits & (1<<(sizeField&63) - 1)) }

func (p *packedKey) text() []byte { return unsafe.Slice(p.first, p.size()) }

// key returns the key without a copy. No slice that is handed out covers its bytes.
func (p *packedKey) key() string {
	text := p.text()
	key := text[2 : 2+int(text[1])]
	return unsafe.String(unsafe.SliceData(key), len(key))
}

// deadlineMS returns when the key expires, 0 for never.
func (p *packedKey) deadlineMS() int64 {
	if *p.first&hasDeadline == 0 {
		return 0
	}
	text := p.text()
	return int64(binary.LittleEndian.Uint64(text[2+int(text[1]):]))
}

// unpack returns the key as an object that is in no table.
func (p *packedKey) unpack() *Object {
	o := new(Object)
	p.unpackTo(o)
	return o
}

// unpackTo unpacks the key and its value into o.
func (p *packedKey) unpackTo(o *Object) {
	value := p.unpackHead(o)
	valueTypes[o.kind].unpack(o, value)
}

// unpackHead unpacks the key into o, but not its value. It returns the value in packed form.
func (p *packedKey) unpackHead(o *Object) (value []byte) {
	head := *p.first
	*o = Object{key: p.key(), kind: ValueType(head & 7), form: head >> 3 & 7, usedS: p.usedS}
	b := p.text()[2+len(o.key):]
	if head&hasDeadline != 0 {
		o.deadlineMS, b = p.deadlineMS(), b[8:]
	}
	if head&hasEpoch != 0 {
		o.epoch, b = binary.LittleEndian.Uint32(b), b[4:]
	}
	return b
}

func (p *packedKey) kind() ValueType { return ValueType(*p.first & 7) }

// value returns the value in packed form.
func (p *packedKey) value() []byte {
	at := 2 + int(p.text()[1])
	if *p.first&hasDeadline != 0 {
		at += 8
	}
	if *p.first&hasEpoch != 0 {
		at += 4
	}
	return p.text()[at:]
}

// packedBytes returns the length that o would have as a packedKey. It returns 0 if o has to stay an
// object, and for streams, whose length takes longer to find out.
func (o *Object) packedBytes() int {
	if o.kind == TypeStream || len(o.key) > maxPackedKey {
		return 0
	}
	n := 2 + len(o.key)
	if o.deadlineMS != 0 {
		n += 8
	}
	if o.kind == TypeString {
		n += len(o.str)
	} else {
		size := o.Items.PackedBytes()
		if size == 0 {
			return 0
		}
		n += size
	}
	if n > maxPackedBytes {
		return 0
	}
	return n
}

// allocated returns how much Go's allocator takes for n bytes. It is right for up to a few hundred
// bytes.
func allocated(n int) int {
	step := max(16, 1<<bits.Len(uint(n-1))>>4)
	return (n + step - 1) &^ (step - 1)
}

// packed returns o as a packedKey.
func (m *Machine) packed(hash uint64, o *Object) packedKey {
	b := m.packHead(hash, o)
	switch o.kind {
	case TypeString:
		b = append(b, o.str...)
	case TypeStream:
		b = o.appendPacked(b)
	default:
		b = o.Items.AppendPacked(b)
	}
	return m.packedWith(hash, o, b)
}

// packedWith returns o as a packedKey with the given text. The text must begin with the result of
// packHead. If the text is too long, only the size of the result is of use: it is too large.
func (m *Machine) packedWith(hash uint64, o *Object, text []byte) packedKey {
	m.packBuf = text
	own := make([]byte, len(text))
	copy(own, text)
	return packedKey{uint32(hash >> 32), o.usedS, &own[0], uint64(min(int64(len(own)), sizeField.limit()))}
}

// packHead returns the part of o's packed text that comes before the value.
func (m *Machine) packHead(hash uint64, o *Object) []byte {
	b := append(m.packBuf[:0], byte(o.kind)|byte(o.form)<<3, byte(len(o.key)))
	b = append(b, o.key...)
	if o.deadlineMS != 0 {
		b[0] |= hasDeadline
		b = binary.LittleEndian.AppendUint64(b, uint64(o.deadlineMS))
	}
	if m.image != nil && o.epoch == m.epoch && !m.image.passed(o.home, hash) {
		b[0] |= hasEpoch
		b = binary.LittleEndian.AppendUint32(b, o.epoch)
	}
	return b
}

// addPacked puts the value in m.packing at a key that does not exist, as a packed key. It reports
// whether it did so. It packs only small values, and only if there are many keys.
func (m *Machine) addPacked(db int, key []byte) bool {
	o, d := &m.packing, m.dbs[db]
	// o.key borrows the caller's bytes, so each way out clears o.
	o.key, o.home, o.epoch = unsafe.String(unsafe.SliceData(key), len(key)), d, m.epoch
	if len(m.recent) < maxRecent || m.saved.on || o.packedBytes() == 0 {
		*o = Object{}
		return false
	}
	hash := m.hash(o.key)
	p := m.packed(hash, o)
	b := d.keys.grow(hash)
	b.packed = add(b.packed, p)
	if d.slots != nil {
		b = d.slots.table(o.key).grow(hash)
		b.packed = add(b.packed, p)
	}
	d.bytes += o.sizeBytes()
	if o.deadlineMS != 0 {
		d.keys.expires(hash, o.deadlineMS)
	}
	*o = Object{}
	m.Event(db, 'n', "new", key)
	return true
}

// findPacked returns the packedKey of key, nil if there is none.
func findPacked[K string | []byte](b *bucket, hash uint64, key K) *packedKey {
	for i := range b.packed {
		if p := &b.packed[i]; p.upper == uint32(hash>>32) && p.key() == string(key) {
			return p
		}
	}
	return nil
}

// unpack turns a packed key of bucket b into an object, for an op.
func (m *Machine) unpack(d *database, b *bucket, p *packedKey) *Object {
	o, hash := p.unpack(), p.hash()
	o.home = d
	if o.kind == TypeStream {
		m.governUnpacked(o, hash)
		o.summed = d.summaries != nil
		d.bytes += o.sizeBytes() - p.sizeBytes()
	}
	o.counted = o.sizeBytes()
	if m.image == nil || m.image.passed(d, hash) {
		o.epoch = m.epoch
	}
	b.unpack(hash, o)
	if d.slots != nil {
		d.slots.table(o.key).bucket(hash).unpack(hash, o)
	}
	m.noteRecent(o)
	return o
}

// unpack replaces the packed key of o with o.
func (b *bucket) unpack(hash uint64, o *Object) {
	p, last := findPacked(b, hash, o.key), len(b.packed)-1
	*p, b.packed[last] = b.packed[last], packedKey{}
	b.packed = b.packed[:last]
	b.entries = add(b.entries, entry{hash, o})
}

// pack replaces o with p, its packed key.
func (b *bucket) pack(o *Object, p packedKey) {
	b.cut(o)
	b.packed = add(b.packed, p)
}

// noteRecent lists o as used, so that packIdle looks at it later.
func (m *Machine) noteRecent(o *Object) {
	o.recent = true
	if o.kind == TypeStream {
		m.recentStreams = append(m.recentStreams, o)
	} else {
		m.recent = append(m.recent, o)
	}
}

// packIdle packs keys that have not been used lately. It is called between ops.
func (m *Machine) packIdle() {
	if len(m.recent) > maxRecent || len(m.recentStreams) > maxRecentStreams {
		m.packExcess()
	}
}

func (m *Machine) packExcess() {
	if len(m.recent) > maxRecent {
		m.packOldest(&m.recent, maxRecent)
	}
	if len(m.recentStreams) > maxRecentStreams && !m.saved.on { // packing would invalidate marks
		m.packPause--
		if m.packPause > 0 && len(m.recentStreams) <= maxUsedStreams {
			return
		}
		before := len(m.recentStreams)
		m.packStreams(packedAtOnce)
		if len(m.recentStreams) == before {
			m.packPause = packPauseOps
		}
	}
}

// Rest packs small streams that have not been used for a while. The executor calls it from time to
// time. One call takes some milliseconds at most.
func (m *Machine) Rest(nowMS int64) {
	if m.splitting {
		return
	}
	m.nowS = uint32(nowMS / 1000)
	m.packStreams(packedInRest)
}

func (m *Machine) packStreams(limit int) {
	for ; limit > 0 && len(m.recentStreams) > maxRecentStreams && !m.keepsOldest(); limit-- {
		m.packOldest(&m.recentStreams, len(m.recentStreams)-1)
	}
}

// keepsOldest reports whether the first stream in m.recentStreams is still in use. If so, it moves
// that stream to the end of the list.
func (m *Machine) keepsOldest() bool {
	o := m.recentStreams[0]
	if o.home == nil || m.nowS-o.usedS >= packStreamsAfterS || len(m.recentStreams) > maxUsedStreams {
		return false
	}
	m.recentStreams[0] = nil
	m.recentStreams = append(m.recentStreams[1:], o)
	return true
}

// packOldest packs the oldest keys of the list `recent` until limit are left.
func (m *Machine) packOldest(recent *[]*Object, limit int) {
	for len(*recent) > limit {
		o := (*recent)[0]
		(*recent)[0] = nil
		*recent = (*recent)[1:]
		o.recent = false
		if o.home == nil {
			continue
		}
		if !o.mayPack() { // the value has become too large
			o.key = strings.Clone(o.key) // the key may be part of a long text that can now be freed
			continue
		}
		hash := m.hash(o.key)
		if o.kind == TypeStream && (o.Rejected > 0 || o.seen != o.home.walk.seenAt(hash)) {
			m.rollout.unpacked++
			continue // wait until StreamDue has counted o.Rejected and RollOut has reached o
		}
		p := m.packed(hash, o)
		if o.kind == TypeStream {
			if p.size() > maxPackedBytes {
				continue
			}
			p.setSketch(m.sketchOf(o))
			o.home.bytes += p.sizeBytes() - o.counted
		}
		if m.last == o {
			m.last = nil
		}
		o.home.keys.bucket(hash).pack(o, p)
		if o.home.slots != nil {
			o.home.slots.table(o.key).bucket(hash).pack(o, p)
		}
	}
}
