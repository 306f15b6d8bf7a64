package backup

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/klauspost/compress/s2"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/machine"
)

// An object of changes, little-endian; v is a uvarint:
//
//	block… │ trailer, a record │ length of the trailer u32 │ CRC-32C of all before u32
//	block:   length u32 │ changes, compressed with S2
//	change:  index − the last v │ link[0] xor the last v │ link[1] v │ length v │ ops
//
// A change may go on in the next block.
const (
	blockBytes = 256 << 10
	// An object ends with the change that takes it over one of these sizes.
	fullPackedBytes = 8 << 20
	fullRawBytes    = 256 << 20
)

var errMalformed = errors.New("its changes are malformed")

type changesTrailer struct {
	After journal.Position `json:"after"`
	Last  journal.Position `json:"last"`
	// LastMS is the time of one of the last frames, 0 if it is unknown.
	LastMS int64 `json:"last_ms"`
	// PackedMS is a time at which all these changes were committed. No frame counts as later than
	// this.
	PackedMS int64  `json:"packed_ms"`
	RawBytes int64  `json:"raw_bytes"`
	Split    *split `json:"split,omitempty"` // the last change, if that is a split
}

// split describes the entry that divides a shard.
type split struct {
	Index uint64    `json:"index"`
	AtMS  int64     `json:"at_ms"`
	Child uint16    `json:"child"` // group of the child
	Keep  slots.Set `json:"keep"`
	Give  slots.Set `json:"give"`
}

// Changes is a stretch of a shard's log in its stored form.
type Changes struct {
	changesTrailer
	Data   []byte
	blocks []byte // the front of Data
}

// Packer makes Changes. It keeps its buffers, so a result is valid until the next Begin.
type Packer struct {
	trailer  changesTrailer
	upTo     uint64
	raw, out []byte
}

// Begin starts an object with the changes after a position. upTo is the highest index that may be
// added.
func (p *Packer) Begin(after journal.Position, upTo uint64) {
	p.trailer, p.upTo = changesTrailer{After: after, Last: after}, upTo
	p.raw, p.out = p.raw[:0], p.out[:0]
}

// timedFrames is how many of the last changes are decoded to find their time. Some changes have no
// ops, and so no time.
const timedFrames = 8

// Add adds the next change, and reports whether there is room for more.
func (p *Packer) Add(c journal.Change) bool {
	t := &p.trailer
	p.raw = binary.AppendUvarint(p.raw, c.At.Index-t.Last.Index)
	p.raw = binary.AppendUvarint(p.raw, c.At.Link[0]^t.Last.Link[0])
	p.raw = binary.AppendUvarint(p.raw, c.At.Link[1])
	p.raw = binary.AppendUvarint(p.raw, uint64(len(c.Ops)))
	ops := c.Ops
	for len(p.raw)+len(ops) >= blockBytes {
		n := max(blockBytes-len(p.raw), 0)
		p.raw, ops = append(p.raw, ops[:n]...), ops[n:]
		p.endBlock()
	}
	p.raw = append(p.raw, ops...)
	t.Last, t.RawBytes = c.At, t.RawBytes+int64(len(c.Ops))
	if s := c.Split; s != nil {
		t.Split, t.LastMS = &split{c.At.Index, c.SplitMS, uint16(s.Child + 1), s.Keep, s.Give}, c.SplitMS
		return false
	}
	full := len(p.out) >= fullPackedBytes || t.RawBytes >= fullRawBytes
	if full || c.At.Index+timedFrames > p.upTo {
		t.LastMS = max(t.LastMS, frameMS(c.Ops, new(machine.Op)))
	}
	return !full
}

func (p *Packer) endBlock() {
	at, maxBytes := len(p.out), 4+s2.MaxEncodedLen(len(p.raw))
	if cap(p.out)-at < maxBytes {
		p.out = slices.Grow(p.out, max(maxBytes, min(at, fullPackedBytes/4)))
	}
	n := len(s2.Encode(p.out[at+4:at+maxBytes], p.raw)) //nolint:staticcheck // S2 is part of the format
	p.out, p.raw = binary.LittleEndian.AppendUint32(p.out, uint32(n))[:at+4+n], p.raw[:0]
}

// End returns the changes that were added.
func (p *Packer) End(nowMS int64) *Changes {
	p.endBlock()
	p.trailer.PackedMS, p.trailer.LastMS = nowMS, min(p.trailer.LastMS, nowMS)
	blocks, trailer := len(p.out), encodeRecord(&p.trailer)
	p.out = binary.LittleEndian.AppendUint32(append(p.out, trailer...), uint32(len(trailer)))
	p.out = binary.LittleEndian.AppendUint32(p.out, crc32.Checksum(p.out, castagnoli))
	c := &Changes{p.trailer, p.out, p.out[:blocks]}
	if cap(p.out) > 2*fullPackedBytes {
		p.out = nil
	}
	return c
}

// frameMS returns the time of a frame: the leader's clock at its latest op. All its commands had
// arrived by then, and none was answered yet.
func frameMS(ops []byte, op *machine.Op) (ms int64) {
	for len(ops) > 0 {
		var err error
		if ops, err = machine.DecodeOp(ops, op); err != nil {
			break // the replay reports it
		}
		if op.Kind != machine.Check { // a Check has the time of the ids, which may be ahead
			ms = max(ms, op.ClockMS())
		}
	}
	return ms
}

// ParseChanges verifies stored changes.
func ParseChanges(data []byte) (*Changes, error) {
	end := len(data) - 8
	if end < 0 || crc32.Checksum(data[:end+4], castagnoli) != binary.LittleEndian.Uint32(data[end+4:]) {
		return nil, errChecksum
	}
	blocks := int64(end) - int64(binary.LittleEndian.Uint32(data[end:]))
	if blocks < 0 {
		return nil, errMalformed
	}
	c := &Changes{Data: data, blocks: data[:blocks]}
	return c, decodeRecord(data[blocks:end], &c.changesTrailer)
}

// Continues reports whether c has the changes after a position, and comes from the same log.
func (c *Changes) Continues(from journal.Position) bool {
	at := c.After
	err := c.each(func(next journal.Position, _ []byte) bool {
		if next.Index <= from.Index {
			at = next
		}
		return next.Index < from.Index
	})
	return err == nil && at.Index <= from.Index && from.Index < c.Last.Index && at.Link == from.Link
}

// each visits the changes until visit returns false.
func (c *Changes) each(visit func(at journal.Position, ops []byte) bool) error {
	u := unpacker{blocks: c.blocks}
	for at := c.After; at != c.Last; {
		u.fill(4 * binary.MaxVarintLen64)
		var numbers [4]uint64
		for i := range numbers {
			n := 0
			if numbers[i], n = binary.Uvarint(u.raw); n <= 0 {
				return errMalformed
			}
			u.raw = u.raw[n:]
		}
		size := numbers[3]
		if !u.fill(size) {
			return errMalformed
		}
		at = journal.Position{Index: at.Index + numbers[0], Link: [2]uint64{at.Link[0] ^ numbers[1], numbers[2]}}
		if !visit(at, u.raw[:size:size]) {
			break
		}
		u.raw = u.raw[size:]
	}
	return nil
}

// unpacker decompresses blocks as they are needed.
type unpacker struct {
	blocks []byte
	buf    []byte
	raw    []byte // the unread end of buf
}

// fill decompresses blocks until raw has the given number of bytes, and reports whether it could.
func (u *unpacker) fill(size uint64) bool {
	if uint64(len(u.raw)) >= size {
		return true
	}
	u.buf = append(u.buf[:0], u.raw...)
	for uint64(len(u.buf)) < size && len(u.blocks) >= 4 {
		end := 4 + int64(binary.LittleEndian.Uint32(u.blocks))
		block := u.blocks[4:min(end, int64(len(u.blocks)))]
		n, err := s2.DecodedLen(block)
		if err != nil || n > 2*blockBytes {
			break
		}
		at := len(u.buf)
		u.buf = slices.Grow(u.buf, n)
		if _, err := s2.Decode(u.buf[at:at+n], block); err != nil {
			break
		}
		u.buf, u.blocks = u.buf[:at+n], u.blocks[4+len(block):]
	}
	u.raw = u.buf
	return uint64(len(u.raw)) >= size
}
