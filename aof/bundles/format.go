package bundles

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/stream"
)

// The file of a bundle; docs/internals/format/bundle-file.md shows the same bytes.
//
//	0            8         10         12    16       20          24
//	┌────────────┬─────────┬──────────┬─────┬────────┬───────────┬───────┬───────────┬─────┬─────────┐
//	│ "STREAMDU" │ version │ reserved │ crc │ blocks │ directory │ rows… │ directory │ crc │ blocks… │
//	│  8 bytes   │   u16   │  u16, 0  │ u32 │  u32   │ bytes u32 │       │           │ u32 │         │
//	└────────────┴─────────┴──────────┴─────┴────────┴───────────┴───────┴───────────┴─────┴─────────┘
//
//	row = stored bytes u32 | crc of the stored bytes u32 | compression u8
//
// The two checksums before the blocks cover all bytes before them. The first one tells a newer
// version from a flipped bit.
const (
	// Magic is how the file of a bundle begins.
	Magic = "STREAMDU"

	formatVersion = 1
	headerBytes   = 24
	rowBytes      = 9
	crcBytes      = 4
	// firstReadBytes is enough for the head of most files, so that it takes one read.
	firstReadBytes = 32 << 10
)

var (
	castagnoli  = crc32.MakeTable(crc32.Castagnoli)
	le          = binary.LittleEndian
	errChecksum = errors.New("it fails its checksum")
	errShort    = errors.New("the file ends too early")
)

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// row says where a block lies in one file. Files of the same bundle may have different rows.
type row struct {
	from, to    int64
	crc         uint32
	compression Compression
}

// rowMemoryBytes is the size of a row in the cache.
const rowMemoryBytes = 24

// head is the part of a file before its blocks.
type head struct {
	directory *stream.Directory
	rows      []row // nil if the directory came from a pending bundle
}

func (h head) fileBytes() int64 { return h.rows[len(h.rows)-1].to }

// encode writes the file of a bundle and returns its size.
func encode(w io.WriterAt, b *stream.Bundle, c Compression, cpu *codec) (int64, error) {
	front := le.AppendUint32([]byte(Magic), formatVersion)
	front = le.AppendUint32(front, checksum(front))
	front = le.AppendUint32(front, uint32(len(b.Blocks)))
	front = le.AppendUint32(front, uint32(len(b.Encoded)))

	end := int64(headerBytes + rowBytes*len(b.Blocks) + len(b.Encoded) + crcBytes)
	var err error
	write := func(p []byte) {
		if err == nil && len(p) > 0 {
			_, err = w.WriteAt(p, end)
			end += int64(len(p))
		}
	}
	buf, giveBack := borrow(pooledBytes)
	defer giveBack()
	buf = buf[:0]
	for _, raw := range b.Blocks {
		at, smaller := len(buf), false
		cpu.compute(len(raw), func() { buf, smaller = cpu.compress(c, buf, raw) })
		stored, as := buf[at:], c
		if !smaller {
			stored, as = raw, Uncompressed
		}
		front = le.AppendUint32(front, uint32(len(stored)))
		front = append(le.AppendUint32(front, checksum(stored)), byte(as))
		if !smaller || len(buf) > pooledBytes/2 {
			write(buf)
			buf = buf[:0]
		}
		if !smaller {
			write(raw)
		}
		if err != nil {
			return 0, err
		}
	}
	write(buf)
	if err != nil {
		return 0, err
	}
	front = append(front, b.Encoded...)
	_, err = w.WriteAt(le.AppendUint32(front, checksum(front)), 0)
	return end, err
}

// reader reads the file of one bundle.
type reader struct {
	from io.ReaderAt
	size int64
}

func (r reader) fill(p []byte, at int64) error {
	switch n, err := r.from.ReadAt(p, at); {
	case n == len(p):
		return nil
	case err == nil || errors.Is(err, io.EOF):
		return errShort
	default:
		return err
	}
}

// head reads and verifies the part before the blocks.
func (r reader) head(name Name) (head, error) {
	if r.size < headerBytes {
		return head{}, errShort
	}
	b := make([]byte, min(r.size, firstReadBytes))
	if err := r.fill(b, 0); err != nil {
		return head{}, err
	}
	switch version := le.Uint16(b[8:]); {
	case string(b[:8]) != Magic:
		return head{}, errors.New("it does not begin as a bundle does")
	case checksum(b[:12]) != le.Uint32(b[12:]):
		return head{}, errChecksum
	case version > formatVersion:
		return head{}, fmt.Errorf("%w (format %d, this one knows %d)",
			aof.ErrVersion, version, formatVersion)
	case le.Uint32(b[8:]) != formatVersion:
		return head{}, errors.New("it has an impossible version")
	}
	rowsEnd := headerBytes + rowBytes*int64(le.Uint32(b[16:]))
	crcAt := rowsEnd + int64(le.Uint32(b[20:]))
	end := crcAt + crcBytes
	if end > r.size {
		return head{}, errShort
	}
	if have := int64(len(b)); end > have {
		b = append(b, make([]byte, end-have)...)
		if err := r.fill(b[have:], have); err != nil {
			return head{}, err
		}
	}
	if checksum(b[:crcAt]) != le.Uint32(b[crcAt:]) {
		return head{}, errChecksum
	}
	d, err := stream.ParseDirectory(name, b[rowsEnd:crcAt])
	if err != nil {
		return head{}, err
	}
	rows, err := parseRows(b[headerBytes:rowsEnd], end, d)
	return head{d, rows}, err
}

// parseRows reads the rows of a file whose first block begins at the offset at.
func parseRows(b []byte, at int64, d *stream.Directory) ([]row, error) {
	if len(b) == 0 || len(b) != rowBytes*d.Len() {
		return nil, fmt.Errorf("it has %d rows for %d blocks", len(b)/rowBytes, d.Len())
	}
	rows := make([]row, d.Len())
	for n := range rows {
		stored, c := int64(le.Uint32(b)), Compression(b[8])
		if stored == 0 || stored > int64(d.BlockBytes(n)) || c > Uncompressed {
			return nil, fmt.Errorf("the row of block %d is impossible", n)
		}
		rows[n] = row{at, at + stored, le.Uint32(b[4:]), c}
		at, b = at+stored, b[rowBytes:]
	}
	return rows, nil
}

// blocks reads the blocks first to last and verifies their checksums. It calls `each` for every
// block, with the stored bytes or with an error. The bytes are valid during the call.
func (r reader) blocks(h head, first, last int, each func(n int, stored []byte, err error)) {
	for first <= last {
		end := first
		for end < last && h.rows[end+1].to-h.rows[first].from <= pooledBytes {
			end++
		}
		r.blocksAtOnce(h, first, end, each)
		first = end + 1
	}
}

func (r reader) blocksAtOnce(h head, first, last int, each func(int, []byte, error)) {
	from, to := h.rows[first].from, h.rows[last].to
	var buf []byte
	err := errShort
	if to <= r.size {
		var giveBack func()
		buf, giveBack = borrow(to - from)
		defer giveBack()
		err = r.fill(buf, from)
	}
	for n := first; n <= last; n++ {
		switch at := h.rows[n]; {
		case err != nil && first < last:
			r.blocksAtOnce(h, n, n, each) // one bad sector must not fail the other blocks
		case err != nil:
			each(n, nil, err)
		case checksum(buf[at.from-from:at.to-from]) != at.crc:
			each(n, nil, errChecksum)
		default:
			each(n, buf[at.from-from:at.to-from], nil)
		}
	}
}

// fault is the reason why a part of a file cannot be read.
type fault struct {
	block int // block number, or Head
	err   error
}

// depth says how thoroughly a file is verified.
type depth bool

const (
	checksums depth = false // finds every change of a file that was once good
	hashes    depth = true  // also proves that the blocks are those that the name stands for
)

// verify reads the whole file, and returns its head and its bad parts.
func (r reader) verify(name Name, how depth, cpu *codec) (h head, faults []fault) {
	h, err := r.head(name)
	if err != nil {
		return h, []fault{{Head, err}}
	}
	r.blocks(h, 0, len(h.rows)-1, func(n int, stored []byte, err error) {
		if err == nil && how == hashes {
			cpu.compute(h.directory.BlockBytes(n), func() {
				var raw []byte
				if raw, err = cpu.expand(h, n, stored); err == nil {
					err = h.directory.VerifyBlock(n, raw)
				}
			})
		}
		if err != nil {
			faults = append(faults, fault{n, err})
		}
	})
	return h, faults
}
