package aof

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path/filepath"
)

// logFixes collects the corrections that a repair writes. With them, a replay can continue past
// damage that has destroyed no data: the rest of the files must prove what the damaged bytes were.
type logFixes struct {
	list  []fix
	seals []seal
}

// seal is a mark frame that says that a later segment has synced frames. If a repair removes that
// segment, it has to correct the mark.
type seal struct {
	file   string
	offset int64
	seed   uint32
	header Header
}

// noteSeal records a frame that was read, if it is a seal.
func (m *logFixes) noteSeal(r *segmentReader, off int64, h *Header) {
	if m != nil && h.Synced > h.Index {
		m.seals = append(m.seals, seal{r.name, off, r.seed, *h})
	}
}

// unseal corrects all seals that promise entries after last, the end of the repaired log.
func (m *logFixes) unseal(last uint64) {
	for _, s := range m.seals {
		if s.header.Synced <= last {
			continue
		}
		b := make([]byte, HeaderSize)
		s.header.Synced = s.header.Index
		s.header.put(b, s.seed)
		m.add(fix{file: s.file, offset: s.offset, bytes: b})
	}
}

// fix restores the original bytes at one offset of a file.
type fix struct {
	file     string
	offset   int64
	what     string
	bytes    []byte // bytes that are written at offset
	snapshot []byte // new header of a snapshot file; nil: write the field bytes instead
}

func (m *logFixes) add(one fix) { m.list = append(m.list, one) }

// correct changes one byte in a copy of b so that valid accepts the copy, and returns the copy. It
// returns nil if there is no such copy, or more than one.
func correct(b []byte, valid func([]byte) bool) (found []byte) {
	try := bytes.Clone(b)
	for i := range try {
		for range 255 {
			try[i]++
			if !valid(try) {
				continue
			}
			if found != nil {
				return nil
			}
			found = bytes.Clone(try)
		}
		try[i]++ // back to the original value
	}
	return found
}

// snapshotHeader restores a snapshot header in which one byte is wrong. The checksums of the chunks
// and the digest in the trailer prove that the restored header is right.
func (m *logFixes) snapshotHeader(p *replay, snap snapshotFile, damage error) (*SnapshotReader, error) {
	f, err := p.fs.Open(filepath.Join(p.dir, snap.name), false)
	if err != nil {
		return nil, err
	}
	give := func(err error) (*SnapshotReader, error) {
		_ = f.Close() // nothing was written
		return nil, err
	}
	size, err := f.Size()
	if err != nil || size < snapshotHeaderSize {
		return give(damage)
	}
	b := make([]byte, snapshotHeaderSize)
	if n, err := f.ReadAt(b, 0); n < len(b) {
		return give(fmt.Errorf("read snapshot %s: %w", snap.name, err))
	}
	header := correct(b, func(b []byte) bool {
		return snapshotHeaderCRC(b) == binary.LittleEndian.Uint32(b[12:]) && string(b[:8]) == snapshotMagic &&
			SnapshotName(binary.LittleEndian.Uint64(b[16:]), binary.LittleEndian.Uint64(b[24:])) == snap.name
	})
	if header == nil {
		return give(damage)
	}
	r := newSnapshotReader(f, snap.name)
	r.info.Size, r.off = size, snapshotHeaderSize
	if err := r.useHeader(header); err != nil {
		return give(damage)
	}
	m.add(fix{file: snap.name, what: "one byte of the snapshot's header was wrong; its data is intact", snapshot: header})
	return r, nil
}

// segmentHeader finds the seed of a segment whose header is damaged: the first frame has the right
// checksum only with that seed. The seed is proven right if this frame is the next one in the log
// and its payload matches its header.
func (m *logFixes) segmentHeader(p *replay, i int, damage error) (*segmentReader, error) {
	f, err := p.fs.Open(filepath.Join(p.dir, p.live[i].name), false)
	if err != nil {
		return nil, err
	}
	r := &segmentReader{name: p.live[i].name, file: f}
	if err := r.measure(); err != nil {
		r.close()
		return nil, err
	}
	if !r.findSeed(p) {
		r.close()
		return nil, damage
	}
	r.made = r.size
	header := make([]byte, segmentHeaderSize)
	putSegmentHeader(header, saltOf(r.seed), r.size)
	m.add(fix{file: r.name, what: "the segment's header is rewritten; its frames are intact", bytes: header})
	return r, nil
}

func (r *segmentReader) findSeed(p *replay) bool {
	if r.size < segmentHeaderSize+HeaderSize {
		return false
	}
	b, err := r.bytes(segmentHeaderSize, HeaderSize)
	if err != nil {
		return false
	}
	r.seed = rewind(binary.LittleEndian.Uint32(b[40:]), b[:40])
	h, payload, reason, err := r.frame(segmentHeaderSize)
	if err != nil || h.Type == 0 || reason != "" || p.check(&h) != "" {
		return false
	}
	if p.chained {
		return true
	}
	next, _, reason, err := r.frame(segmentHeaderSize + HeaderSize + int64(len(payload)))
	return err == nil && next.Type != 0 && reason == ""
}

// rewind returns the seed with which b has the checksum sum.
func rewind(sum uint32, b []byte) (seed uint32) {
	table, from := castagnoli, highBytes()
	crc := ^sum
	for i := len(b) - 1; i >= 0; i-- {
		at := from[crc>>24]
		crc = (crc^table[at])<<8 | uint32(at^b[i])
	}
	return ^crc
}

// highBytes maps the highest byte of each entry in the CRC table to the index of that entry. No two
// entries have the same highest byte.
func highBytes() (from [256]byte) {
	for i, entry := range castagnoli {
		from[entry>>24] = byte(i)
	}
	return from
}

// wrongByte finds the single wrong byte of b that would explain a bad checksum. diff is the
// checksum of b xor the right checksum. The original byte is b[at] xor by. Random damage is
// mistaken for one wrong byte with a probability of 255 * len(b) / 2^32.
func wrongByte(b []byte, diff uint32) (at int, by byte, ok bool) {
	table, from := castagnoli, highBytes()
	for i := len(b) - 1; i >= 0; i-- {
		t := from[diff>>24]
		if table[t] == diff {
			if ok {
				return 0, 0, false
			}
			at, by, ok = i, t, true
		}
		diff = (diff^table[t])<<8 | uint32(t)
	}
	return at, by, ok
}

// certain reports whether one wrong byte in a text of that length explains a bad checksum beyond
// doubt. Over 4 KiB, only a single wrong bit is certain enough. Over 128 KiB, no correction is.
func certain(length int, by byte) bool {
	return length <= 4<<10 || length <= 128<<10 && by&(by-1) == 0
}

// saltOf returns a salt from which saltSeed makes seed.
func saltOf(seed uint32) uint64 {
	var b [8]byte
	binary.LittleEndian.PutUint32(b[4:], rewind(seed, b[:4])^checksum(0, b[:4]))
	return binary.LittleEndian.Uint64(b[:])
}

// frame restores the damaged bytes at off if no data is lost. It can restore a frame with one wrong
// byte, and mark frames, which carry no data.
func (m *logFixes) frame(p *replay, r *segmentReader, off int64) (mended bool, err error) {
	if m == nil || !p.chained || r.size-off < HeaderSize || r.mended[off] != nil {
		return false, nil
	}
	b, err := r.bytes(off, HeaderSize)
	if err != nil {
		return false, err
	}
	header := correct(b, func(b []byte) bool {
		h, ok := parseHeader(b, r.seed)
		return ok && h.Version == formatVersion && h.Type.known() && p.check(&h) == ""
	})
	if header != nil {
		r.mend(off, header)
		if h, _, reason, err := r.frame(off); err == nil && h.Type != 0 && reason == "" {
			m.add(fix{file: r.name, offset: off, what: "one byte of a frame's header was wrong", bytes: header})
			return true, nil
		}
		delete(r.mended, off)
	}
	if mended, err := m.payload(p, r, off); mended || err != nil {
		return mended, err
	}
	var rest remains
	at, found, err := r.find(off+1, &rest)
	if err != nil || !found || (at-off)%HeaderSize != 0 {
		return false, err
	}
	h, _, reason, err := r.frame(at)
	if err != nil || reason != "" || p.check(&h) != "" {
		return false, err
	}
	mark := Header{Type: FrameMark, Version: formatVersion, Index: p.next - 1, Synced: min(p.marked, p.next-1), Prev: p.chain}
	for ; off < at; off += HeaderSize {
		b := make([]byte, HeaderSize)
		mark.put(b, r.seed)
		r.mend(off, b)
		m.add(fix{file: r.name, offset: off, what: "a mark frame is rewritten; it holds no data", bytes: b})
	}
	return true, nil
}

// payload restores a payload with one wrong byte, if the frame's header has the right checksum.
func (m *logFixes) payload(p *replay, r *segmentReader, off int64) (mended bool, err error) {
	h, _, reason, err := r.frame(off)
	if err != nil || reason != badPayload || p.check(&h) != "" {
		return false, err
	}
	from := off + HeaderSize
	b, err := r.bytes(from, int(h.Length))
	if err != nil {
		return false, err
	}
	at, by, ok := wrongByte(b, checksum(0, b)^h.Sum)
	if !ok || !certain(len(b), by) {
		return false, nil
	}
	b = bytes.Clone(b)
	b[at] ^= by
	r.mend(from, b)
	m.add(fix{file: r.name, offset: from + int64(at), what: "one byte of a frame was wrong", bytes: b[at : at+1]})
	return true, nil
}

func (r *segmentReader) mend(off int64, b []byte) {
	if r.mended == nil {
		r.mended = map[int64][]byte{}
	}
	r.mended[off] = b
}
