package machine

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/stream"
)

// A snapshot (docs/internals/format/state.md):
//
//	"STRMSNAP" | version | [bundles] | databases | last ms | ops | 4 parameters | [policies] | [limits] | [source] | [libraries] | [slots] | XXH3-64 of all this, u64 LE
//	per key:  type u8 | db | key | deadline | value
//	per mark of BLESS:  255 u8 | db | key
//	end:      0 u8 | number of keys | digest 20 bytes
//
// Version 2 has the policies, behind the length of their encoding, version 3 also the limits of
// packed values that are not the usual ones: their number, and names and values as texts, version 4
// the source of the keys and the marks, version 5 the libraries of functions, version 6 the names of
// bundles, version 7 the slot rules. Each is written only if there are some. Numbers are varints.
//
// The value of a string is its form u8 and its bytes; that of a stream is the encoding of
// the stream, then that of its groups, that of any other type its encoding, each in chunks of at
// most 64 KiB behind their length, a chunk of length 0 at the end.
const (
	snapshotMagic   = "STRMSNAP"
	snapshotVersion = 7
	chunkBytes      = 64 << 10
)

// ErrBadSnapshot is what Restore wraps for anything that is not a snapshot, whole and undamaged; for those of a later version it wraps
// ErrNewer.
var ErrBadSnapshot = errors.New("bad snapshot")

// Encoder writes an image. It belongs to one goroutine and needs no lock.
type Encoder struct {
	w   *bufio.Writer
	out objectWriter
	sum digest
	err error

	blessed []blessedImage
	header  *header // nil once it is written
	bundles []stream.BundleName
}

// NewEncoder begins the snapshot of img.
func NewEncoder(w io.Writer, img *Image) *Encoder {
	e := &Encoder{w: bufio.NewWriterSize(w, chunkBytes), sum: digest{params: img.header.params, policies: img.header.policies}}
	e.out = objectWriter{w: e.w, h: xxh3.New()}
	e.blessed, e.sum.libraries = img.blessed, img.header.libraries
	e.header = &img.header
	return e
}

// begin writes the header, unless that was done. keys are the first keys of the image.
func (e *Encoder) begin(keys *Taken) {
	h := e.header
	if h == nil {
		return
	}
	e.header, e.bundles = nil, keys.bundleNames()
	version, limits := byte(1), h.params.Packed.names()
	switch {
	case h.slots.rules:
		version = slottedVersion
	case len(e.bundles) > 0:
		version = bundledVersion
	case h.libraries != "":
		version = 5
	case h.source != Source{} || len(e.blessed) > 0 || len(h.imports.notes) > 0:
		version = 4
	case len(limits) > 0:
		version = 3
	case h.policies != "":
		version = 2
	}
	b := append([]byte(snapshotMagic), version)
	if version >= bundledVersion {
		b = appendBundleList(b, e.bundles)
	}
	b = binary.AppendUvarint(b, uint64(h.databases))
	b = binary.AppendVarint(b, h.lastMS)
	b = binary.AppendUvarint(b, h.ops)
	for _, n := range h.params.list() {
		b = binary.AppendVarint(b, n)
	}
	if version >= 2 {
		b = appendBytes(b, []byte(h.policies))
	}
	if version >= 3 {
		b = binary.AppendUvarint(b, uint64(len(limits)))
		for _, text := range limits {
			b = appendBytes(b, text)
		}
	}
	if version >= 4 {
		b = appendSource(b, &h.source, &h.imports)
	}
	if version >= 5 {
		b = appendBytes(b, []byte(h.libraries))
	}
	if version >= slottedVersion {
		b = appendBytes(b, []byte(h.slots.own.String()))
	}
	_, e.err = e.w.Write(binary.LittleEndian.AppendUint64(b, xxh3.Hash(b)))
}

// Objects writes keys that Take gave.
func (e *Encoder) Objects(keys *Taken) error {
	if len(keys.encoded)+len(keys.frozen) > 0 {
		e.begin(keys)
	}
	if e.err == nil {
		_, e.err = e.w.Write(keys.encoded)
		e.sum.join(keys.sums)
	}
	for i := range keys.frozen {
		if e.err != nil {
			break
		}
		e.sum.add(e.out.object(&keys.frozen[i]))
		if e.err = e.out.err; e.out.drains {
			keys.frozen[i] = Frozen{stream: keys.frozen[i].stream} // the drained image keeps its bundles' files
		}
	}
	return e.err
}

// Drain is Objects for keys that are not used afterwards. It gives up each value once that is
// written, and streams and lists piece by piece, so that the snapshot keeps little deleted data.
func (e *Encoder) Drain(keys *Taken) error {
	e.out.drains = true
	defer func() { e.out.drains = false }()
	return e.Objects(keys)
}

// Close writes the end of the snapshot.
func (e *Encoder) Close() error {
	if e.begin(&Taken{}); e.err != nil {
		return e.err
	}
	if e.out.blessed(e.blessed, &e.sum); e.out.err != nil {
		return e.out.err
	}
	sum := e.sum.total()
	b := binary.AppendUvarint([]byte{0}, e.sum.n)
	if _, e.err = e.w.Write(append(b, sum[:]...)); e.err == nil {
		e.err = e.w.Flush()
	}
	return e.err
}

// objectWriter writes keys to w and hashes them with h, unless these are nil.
type objectWriter struct {
	w     io.Writer
	h     *xxh3.Hasher
	buf   []byte
	chunk []byte
	small []byte // groups of which there is little, encoded
	err   error

	drains bool // the values are images that are not used afterwards
}

// drainer is a value whose image can give up its parts while it is encoded.
type drainer interface{ DrainTo(io.Writer) error }

// encoded writes the encoding of a stream or collection as chunks.
func (x *objectWriter) encoded(v interface{ EncodeTo(io.Writer) error }) {
	if d, ok := v.(drainer); ok && x.drains {
		x.chunks(d.DrainTo)
		return
	}
	x.chunks(v.EncodeTo)
}

// object writes a key with its value and returns the hash of both.
func (x *objectWriter) object(f *Frozen) xxh3.Uint128 {
	x.h.Reset()
	x.write(f)
	return x.h.Sum128()
}

// write writes a key with its value.
func (x *objectWriter) write(f *Frozen) {
	x.buf = append(x.buf[:0], byte(f.kind))
	x.buf = binary.AppendUvarint(x.buf, uint64(f.db))
	x.buf = binary.AppendUvarint(x.buf, uint64(len(f.key)))
	x.buf = append(x.buf, f.key...)
	x.buf = binary.AppendVarint(x.buf, f.deadlineMS)
	x.put(x.buf)
	x.value(f)
}

// value writes the value alone.
func (x *objectWriter) value(f *Frozen) { valueTypes[f.kind].write(x, f) }

func (x *objectWriter) string(f *Frozen) {
	x.put(binary.AppendUvarint(append(x.buf[:0], byte(f.form)), uint64(len(f.str))))
	x.put(f.str)
}

func (x *objectWriter) stream(f *Frozen) {
	if f.packed != nil {
		x.packedStream(f.packed)
		return
	}
	x.encoded(f.stream)
	if f.groups.SizeBytes() < chunkBytes {
		x.small = f.groups.Encode(x.small[:0])
		x.chunkOf(x.small)
		return
	}
	x.chunks(f.groups.EncodeTo)
}

func (x *objectWriter) put(b []byte) {
	if x.h != nil {
		_, _ = x.h.Write(b) // a hash never fails
	}
	if x.w != nil && x.err == nil {
		_, x.err = x.w.Write(b)
	}
}

// chunks writes what encode writes as chunks.
func (x *objectWriter) chunks(encode func(io.Writer) error) {
	if x.chunk == nil {
		x.chunk = make([]byte, 0, chunkBytes)
	}
	if err := encode(chunker{x}); err != nil && x.err == nil {
		x.err = err
	}
	x.flush()
	x.put([]byte{0})
}

// chunkOf writes b as chunks.
func (x *objectWriter) chunkOf(b []byte) {
	x.chunks(func(w io.Writer) error {
		_, err := w.Write(b)
		return err
	})
}

func (x *objectWriter) flush() {
	if len(x.chunk) > 0 {
		x.put(binary.AppendUvarint(x.buf[:0], uint64(len(x.chunk))))
		x.put(x.chunk)
		x.chunk = x.chunk[:0]
	}
}

// chunker gathers what is written into chunks, which are full but for the last, however it was written.
type chunker struct{ x *objectWriter }

func (c chunker) Write(p []byte) (int, error) {
	x, n := c.x, len(p)
	for len(p) > 0 {
		room := min(chunkBytes-len(x.chunk), len(p))
		x.chunk = append(x.chunk, p[:room]...)
		p = p[room:]
		if len(x.chunk) == chunkBytes {
			x.flush()
		}
	}
	return n, x.err
}

// digest sums up a state; the order of its keys makes no difference.
type digest struct {
	params    Params
	policies  string // encoded, "" none
	libraries string // encoded, "" none
	sums
}

// sums are those of the hashes of n keys.
type sums struct{ n, lo, hi uint64 }

func (s *sums) add(h xxh3.Uint128) { s.join(sums{1, h.Lo, h.Hi}) }

func (s *sums) join(more sums) {
	s.n += more.n
	s.lo += more.lo
	s.hi += more.hi
}

// total returns zeros for a state without keys, policies and libraries, as DEBUG DIGEST does.
func (d *digest) total() (sum [20]byte) {
	if d.n == 0 && d.policies == "" && d.libraries == "" {
		return sum
	}
	rest := binary.AppendUvarint(nil, d.n)
	for _, n := range d.params.list() {
		rest = binary.AppendVarint(rest, n)
	}
	rest = append(rest, d.policies...)
	for _, text := range d.params.Packed.names() {
		rest = appendBytes(rest, text)
	}
	rest = append(rest, d.libraries...)
	binary.BigEndian.PutUint64(sum[0:], d.hi)
	binary.BigEndian.PutUint64(sum[8:], d.lo)
	binary.BigEndian.PutUint32(sum[16:], uint32(xxh3.Hash(rest)))
	return sum
}

// Digest returns a checksum of the whole state but for the time and number of ops: equal for live, replayed and restored
// machines, whatever their hash seeds. It encodes everything once.
func (m *Machine) Digest() [20]byte { return DigestAll(m) }

// DigestAll is the Digest of one machine with the keys of all, which have no key in common.
func DigestAll(machines ...*Machine) [20]byte { return DigestAllWith(func() {}, machines...) }

// DigestAllWith is DigestAll for a full process, see RollbackWith.
func DigestAllWith(pace func(), machines ...*Machine) [20]byte {
	sum := digest{params: machines[0].params, policies: machines[0].encodePolicies(), libraries: machines[0].encodeLibraries()}
	out := objectWriter{h: xxh3.New()}
	var f Frozen // one for all keys: that much garbage would outrun the collector of a full process
	for _, m := range machines {
		m.rollOutAll()
		for i, d := range m.dbs {
			d.keys.each(func(o *Object) {
				pace()
				f = o.view(i)
				sum.add(out.object(&f))
			})
		}
		out.blessed(m.freezeBlessed(), &sum)
	}
	return sum.total()
}

// DigestOf returns a checksum of a key's value alone: copies have the same. Zeros when there is no such key.
func (m *Machine) DigestOf(db int, key []byte) (sum [20]byte) {
	o := m.Find(db, key)
	if o == nil {
		return sum
	}
	out := objectWriter{h: xxh3.New()}
	f := o.view(db)
	out.value(&f)
	h := out.h.Sum128()
	binary.BigEndian.PutUint64(sum[0:], h.Hi)
	binary.BigEndian.PutUint64(sum[8:], h.Lo)
	sum[16] = byte(o.kind)
	return sum
}

// view is freeze for use at once: nothing is shared beyond the call.
func (o *Object) view(db int) Frozen {
	f := Frozen{db: db, key: o.key, deadlineMS: o.deadlineMS, kind: o.kind, form: o.form, str: o.str, items: o.Items}
	if o.StreamBody != nil {
		f.stream, f.groups = o.Stream, o.Groups
	}
	return f
}

func badSnapshot(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrBadSnapshot, fmt.Sprintf(format, args...))
}
