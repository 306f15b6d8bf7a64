package machine

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"unsafe"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/stream"
)

// Restore replaces the whole state by the snapshot in r, which it reads to the end. It is all or nothing: after an error the
// machine is as it was. Observers are not told.
func (m *Machine) Restore(r io.Reader) error { return m.RestoreWith(r, nil) }

// RestoreWith is Restore, with the same outcome, that has tasks of checking carried out by run. All have ended when it returns.
func (m *Machine) RestoreWith(r io.Reader, run stream.Runner) error {
	next := &Machine{seed: m.seed, epoch: m.epoch, slotted: m.slotted}
	next.Meter = &budget.Meter{}
	next.disk = diskPart{source: m.disk.source, allLarge: m.disk.allLarge}
	in := newSnapshotReader(r, run)
	if err := in.restore(next, len(m.dbs)); err != nil {
		return err
	}
	m.state, m.trace.whole, m.holds.restored = next.state, false, next.ops
	m.tookStreams(next)
	return nil
}

// headBytes is the room for what stands between the chunks of values: those are read past it, without a copy more.
const headBytes = 4 << 10

// snapshotReader reads a snapshot, hashing what belongs to a key. After the first error all reads return zeros.
type snapshotReader struct {
	r      *bufio.Reader
	run    stream.Runner
	hashed hashed
	name   []byte // of the key that is being read
	body   []byte
	object Object // the key that is being read
	small  smallReader
	fill   map[int]*filler // of databases with many keys
	err    error

	bundles []stream.BundleName // as the head lists them
	files   stream.Source       // of these bundles; nil without any
}

func newSnapshotReader(r io.Reader, run stream.Runner) *snapshotReader {
	return &snapshotReader{
		r: bufio.NewReaderSize(r, headBytes), run: run,
		hashed: hashed{head: make([]byte, 0, headBytes), h: xxh3.New()}, fill: map[int]*filler{},
	}
}

// hashed is what was read since the last reset, to be hashed. Little is kept until the hash is
// asked for: to hash it at once is quicker.
type hashed struct {
	head []byte
	h    *xxh3.Hasher // of what did not fit, which comes before head
	more bool         // h has something
}

func (x *hashed) reset() {
	if x.head = x.head[:0]; x.more {
		x.h.Reset()
		x.more = false
	}
}

func (x *hashed) add(b []byte) {
	if len(x.head)+len(b) > cap(x.head) {
		x.move()
		_, _ = x.h.Write(b) // likewise
		return
	}
	x.head = append(x.head, b...)
}

func (x *hashed) sum() xxh3.Uint128 {
	if !x.more {
		return xxh3.Hash128(x.head)
	}
	x.move()
	return x.h.Sum128()
}

func (x *hashed) sum64() uint64 {
	if !x.more {
		return xxh3.Hash(x.head)
	}
	x.move()
	return x.h.Sum64()
}

// move hashes what was kept.
func (x *hashed) move() {
	_, _ = x.h.Write(x.head) // a hash never fails
	x.head, x.more = x.head[:0], true
}

// restore reads the version of the snapshot and leaves the rest to the reader of that version.
func (in *snapshotReader) restore(m *Machine, databases int) error {
	m.clear(databases)
	version, err := in.head()
	if err != nil {
		return err
	}
	if len(in.bundles) > 0 {
		in.files = m.BundleSource()
	}
	return in.state(m, version)
}

// head reads the version of the snapshot, and the names of its bundles.
func (in *snapshotReader) head() (version byte, err error) {
	var magic [len(snapshotMagic)]byte
	in.full(magic[:])
	if in.err == nil && string(magic[:]) != snapshotMagic {
		return 0, badSnapshot("it does not begin as one")
	}
	version = in.byte()
	switch {
	case in.err != nil:
		return 0, in.failed()
	case version > snapshotVersion:
		return 0, newer("a snapshot of version %d, this streamd reads %d", version, snapshotVersion)
	case version >= bundledVersion:
		return version, in.bundleNames()
	case version >= 1:
		return version, nil
	}
	return 0, badSnapshot("version %d", version)
}

// state reads what follows the head.
func (in *snapshotReader) state(m *Machine, version byte) error {
	if err := in.header(m, version); err != nil {
		return err
	}
	sum := digest{params: m.params, policies: m.encodePolicies(), libraries: m.encodeLibraries()}
	for in.err == nil {
		in.hashed.reset()
		kind := in.byte()
		if kind == 0 {
			break
		}
		if kind == blessedRecord && version >= 4 {
			if err := in.blessed(m); err != nil {
				return err
			}
		} else if err := in.key(m, ValueType(kind)); err != nil {
			return err
		}
		sum.add(in.hashed.sum())
	}
	if err := in.end(&sum); err != nil {
		return err
	}
	for _, f := range in.fill {
		if key := f.finish(); key != "" {
			return badSnapshot("key %q comes twice", key)
		}
	}
	if !slices.Equal(in.bundles, m.BundleNames()) {
		return badSnapshot("its streams have other bundles than it lists")
	}
	return m.checkBlessed()
}

func (in *snapshotReader) header(m *Machine, version byte) error {
	in.uvarint() // databases then: those that have keys are made
	m.lastMS = in.varint()
	m.ops = in.uvarint()
	m.nowS = uint32(m.lastMS / 1000) // when all keys count as used last
	p := &m.params
	for _, n := range []*int64{&p.NodeMaxBytes, &p.NodeMaxEntries, &p.IdmpDuration, &p.IdmpMaxsize} {
		*n = in.varint()
	}
	var policies []byte
	if version >= 2 {
		policies = bytes.Clone(in.bytes())
	}
	p.Packed = DefaultPacked()
	if version >= 3 {
		in.packedLimits(&p.Packed)
	}
	if version >= 4 {
		m.source, m.imports = in.source()
	}
	if version >= 5 {
		var err error
		if encoded := in.bytes(); len(encoded) > 0 || version == 5 {
			m.libraries, err = library.Read(encoded)
		}
		if err != nil && in.err == nil {
			return badSnapshot("%v", err)
		}
	}
	if version >= slottedVersion {
		m.slots = in.slotState()
	}
	want := in.hashed.sum64()
	var sum [8]byte
	in.full(sum[:])
	if in.err != nil {
		return in.failed()
	}
	if binary.LittleEndian.Uint64(sum[:]) != want {
		return badSnapshot("the checksum of its header is wrong")
	}
	if len(policies) > 0 || version == 2 {
		return in.policies(m, policies)
	}
	return nil
}

func (in *snapshotReader) packedLimits(l *PackedLimits) {
	var list [][]byte
	for n := in.uvarint(); n > 0 && in.err == nil && len(list) <= 2*len(packedNames); n-- {
		list = append(list, bytes.Clone(in.bytes()))
	}
	if limits, ok := readPacked(list); ok {
		*l = limits
	} else if in.err == nil {
		in.fail(newer("a snapshot has limits of packed values that this streamd does not know"))
	}
}

func (in *snapshotReader) policies(m *Machine, encoded []byte) error {
	list, err := ReadPolicies(encoded)
	switch {
	case errors.Is(err, policy.ErrUnknownOption):
		return newer("the policies have %v", err)
	case err != nil:
		return badSnapshot("its policies are damaged")
	}
	if m.imports.suspending {
		m.imports.suspended = list
	} else {
		m.policies = list
	}
	return nil
}

// failed returns the error of reading; that the data ended is damage.
func (in *snapshotReader) failed() error {
	if errors.Is(in.err, io.ErrUnexpectedEOF) {
		return badSnapshot("it ends too early")
	}
	return in.err
}

// key reads one key and puts it into m.
func (in *snapshotReader) key(m *Machine, kind ValueType) error {
	db := in.uvarint()
	in.object.key = "" // it borrows the bytes of in.name, which change now
	in.name = append(in.name[:0], in.bytes()...)
	deadline := in.varint()
	if in.err != nil {
		return in.failed()
	}
	if db >= maxOpDB {
		return badSnapshot("key %q is in database %d", in.name, db)
	}
	m.reach(int64(db))
	o, d := &in.object, m.dbs[db]
	in.small.begin(d.keys.n >= minFilled && len(in.name) <= maxPackedKey && m.policies.Len() == 0)
	*o = Object{key: unsafe.String(unsafe.SliceData(in.name), len(in.name)), kind: kind, deadlineMS: deadline, usedS: m.nowS}
	if kind > lastType || valueTypes[kind].read == nil {
		return newer("key %q has type %d, which this streamd does not know", in.name, kind)
	}
	if err := valueTypes[kind].read(in, o); err != nil {
		return err
	}
	if in.err != nil {
		return in.failed()
	}
	if d.keys.n >= minFilled && o.packedBytes() != 0 {
		in.filler(d, int(db)).add(m.packed(m.hash(o.key), o))
		d.bytes += o.sizeBytes()
		return nil
	}
	if len(in.small.value) > 0 {
		hash := m.hash(o.key)
		p := m.packedWith(hash, o, append(m.packHead(hash, o), in.small.value...))
		p.setSketch(in.small.sketch)
		in.filler(d, int(db)).add(p)
		d.bytes += p.sizeBytes()
		return nil
	}
	if m.Has(int(db), in.name) {
		return badSnapshot("key %q comes twice", in.name)
	}
	kept := *o
	kept.key = string(in.name)
	if len(o.str) > longText && cap(o.str)-len(o.str) < len(o.str)/64 {
		in.body = nil // the value takes the buffer, because a copy may not fit
	} else {
		kept.str = bytes.Clone(o.str)
	}
	m.insert(int(db), &kept)
	m.settle()
	m.packIdle()
	return nil
}

func (in *snapshotReader) filler(d *database, db int) *filler {
	f := in.fill[db]
	if f == nil {
		f = &filler{d: d}
		in.fill[db] = f
	}
	return f
}

// string reads a string, whose text is valid until the next key is read.
func (in *snapshotReader) string(o *Object, lastForm uint8) error {
	o.form = in.byte()
	o.str = in.bytes()
	if o.form > lastForm {
		return newer("string %q has form %d, which this streamd does not know", o.key, o.form)
	}
	return nil
}

func (in *snapshotReader) streamBody(o *Object) error {
	body := chunkReader{in: in}
	var s *stream.Stream
	var err error
	small := in.small.stream(&body)
	if !small {
		if s, err = stream.DecodeBundled(&body, in.run, in.files); err == nil {
			err = body.end()
		}
	}
	if err != nil {
		return in.damaged("stream", o.key, err)
	}
	body = chunkReader{in: in}
	if in.body, err = body.appendAll(in.body[:0]); err != nil {
		return in.damaged("groups", o.key, err)
	}
	if small {
		if in.small.groups(in.body) {
			return nil
		}
		s = in.small.unpack()
	}
	g, rest, err := groups.Decode(in.body) // which keeps nothing of it
	if err == nil && len(rest) > 0 {
		err = errLeftOver
	}
	if err != nil {
		return in.damaged("groups", o.key, err)
	}
	o.StreamBody = &StreamBody{Stream: s, Groups: g}
	return nil
}

var (
	errLeftOver   = errors.New("bytes left over")
	errNoElements = errors.New("it is empty")
	errReading    = errors.New("the reader failed") // which the decoder of a value met: the cause is the reader's error
)

// damaged is the error for a value that does not decode; if that is because the reader failed, the error is the reader's. The
// reader may also have failed behind what is damaged.
func (in *snapshotReader) damaged(what, key string, err error) error {
	if errors.Is(err, errReading) {
		return in.failed()
	}
	if errors.Is(err, ErrNewer) {
		return fmt.Errorf("%s of key %q: %w", what, key, err)
	}
	return badSnapshot("%s of key %q: %v", what, key, err)
}

// end reads the trailer and compares.
func (in *snapshotReader) end(sum *digest) error {
	n := in.uvarint()
	var want [20]byte
	in.full(want[:])
	switch {
	case in.err != nil:
		return in.failed()
	case n != sum.n:
		return badSnapshot("%d keys instead of %d", sum.n, n)
	case want != sum.total():
		return badSnapshot("its digest does not match")
	}
	if _, err := in.r.ReadByte(); err == nil {
		return badSnapshot("bytes left over")
	} else if !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

func (in *snapshotReader) fail(err error) {
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	if in.err == nil {
		in.err = err
	}
}

// ReadByte makes in the source of binary.ReadUvarint.
func (in *snapshotReader) ReadByte() (byte, error) {
	if in.err != nil {
		return 0, in.err
	}
	b, err := in.r.ReadByte()
	if err != nil {
		in.fail(err)
		return 0, in.err
	}
	if x := &in.hashed; len(x.head) < cap(x.head) {
		x.head = append(x.head, b)
	} else {
		x.add([]byte{b})
	}
	return b, nil
}

func (in *snapshotReader) byte() byte {
	b, _ := in.ReadByte()
	return b
}

func (in *snapshotReader) uvarint() uint64 {
	n, err := binary.ReadUvarint(in)
	if err != nil {
		in.fail(badSnapshot("a number is too large"))
		return 0
	}
	return n
}

func (in *snapshotReader) varint() int64 {
	n := in.uvarint()
	return int64(n>>1) ^ -int64(n&1)
}

func (in *snapshotReader) full(b []byte) {
	if in.err != nil {
		return
	}
	if _, err := io.ReadFull(in.r, b); err != nil {
		in.fail(err)
		clear(b)
		return
	}
	in.hashed.add(b)
}

// grow reads n more bytes behind body, in steps, so that a hostile length costs no more memory than there is data.
func (in *snapshotReader) grow(body []byte, n uint64) []byte {
	for n > 0 && in.err == nil {
		step := int(min(n, 1<<20))
		old := len(body)
		if rest := int(n); old >= 1<<20 && rest <= 16*old { // enough has arrived to believe the length
			body = slices.Grow(body, rest)
		}
		body = append(body, make([]byte, step)...)
		in.full(body[old:])
		n -= uint64(step)
	}
	return body
}

// bytes reads a byte string; it is valid until the next one is read.
func (in *snapshotReader) bytes() []byte {
	n := in.uvarint()
	if n > maxOpBytes {
		in.fail(badSnapshot("a string of %d bytes", n))
	}
	in.body = in.grow(in.body[:0], n)
	if in.err != nil {
		return nil
	}
	return in.body
}

// chunkReader reads the bytes of one value's chunks.
type chunkReader struct {
	in    *snapshotReader
	ahead []byte // what peek has read
	left  uint64 // of the chunk under way
	over  bool
}

// next begins the next chunk.
func (c *chunkReader) next() error {
	c.left = c.in.uvarint()
	c.over = c.left == 0
	if c.left > chunkBytes {
		c.in.fail(badSnapshot("a chunk of %d bytes", c.left))
	}
	if c.in.err != nil {
		return errReading
	}
	return nil
}

// peek returns the whole value if it has at most `most` bytes in one chunk. They are in buf, and will
// be read all the same.
func (c *chunkReader) peek(buf []byte, most int) (whole []byte, ok bool) {
	if c.next() != nil || c.left > uint64(most) {
		return buf, false
	}
	buf = c.in.grow(buf[:0], c.left)
	if c.in.err != nil {
		return buf, false
	}
	c.ahead = buf
	return buf, c.next() == nil && c.over
}

func (c *chunkReader) Read(p []byte) (int, error) {
	if len(c.ahead) > 0 {
		n := copy(p, c.ahead)
		c.ahead = c.ahead[n:]
		return n, nil
	}
	for c.left == 0 {
		if c.over {
			return 0, io.EOF
		}
		if err := c.next(); err != nil {
			return 0, err
		}
	}
	n := int(min(c.left, uint64(len(p))))
	if c.in.full(p[:n]); c.in.err != nil {
		return 0, errReading
	}
	c.left -= uint64(n)
	return n, nil
}

// appendAll reads all that is left.
func (c *chunkReader) appendAll(dst []byte) ([]byte, error) {
	for {
		dst = slices.Grow(dst, 512)
		n, err := c.Read(dst[len(dst):cap(dst)])
		dst = dst[:len(dst)+n]
		if err == io.EOF {
			return dst, nil
		} else if err != nil {
			return dst, err
		}
	}
}

// end reads the empty chunk behind the last.
func (c *chunkReader) end() error {
	switch {
	case len(c.ahead) > 0 || c.left > 0 || !c.over && c.in.uvarint() > 0:
		return errLeftOver
	case c.in.err != nil:
		return errReading
	}
	return nil
}
