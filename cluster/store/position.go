package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

// Position says which log entries a state contains: all entries up to Index, except those that
// Chain.Counts skips.
type Position struct {
	Index uint64
	Chain Chain // the newest entry up to Index that was not skipped
}

// The state in a snapshot of a group begins with its position. The position can be above the index
// that Raft gives the snapshot, because the leader carries out commands before they are in the log.
//
//	0            8       16         24     32      36
//	┌────────────┬───────┬──────────┬──────┬───────┬───────┐
//	│ "STREAMDG" │ index │ proposer │ last │  crc  │ state │
//	│  8 bytes   │  u64  │   u64    │ u64  │  u32  │   …   │
//	└────────────┴───────┴──────────┴──────┴───────┴───────┘
//
// crc is the CRC-32C of the bytes before it. The state has its own digest. The position needs a
// checksum too, because a replica with a wrong position would skip entries.
const (
	positionMagic   = "STREAMDG"
	positionCovered = 32
	positionSize    = positionCovered + 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Encode returns the bytes that come before the state.
func (p Position) Encode() []byte {
	b := append(make([]byte, 0, positionSize), positionMagic...)
	b = binary.LittleEndian.AppendUint64(b, p.Index)
	b = binary.LittleEndian.AppendUint64(b, p.Chain.Proposer)
	b = binary.LittleEndian.AppendUint64(b, p.Chain.Last)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// ReadPosition reads a position that Encode made. The state follows in r.
func ReadPosition(r io.Reader) (Position, error) {
	var b [positionSize]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return Position{}, fmt.Errorf("read the head of the snapshot: %w", err)
	}
	if string(b[:8]) != positionMagic {
		return Position{}, errors.New("the file is not a cluster snapshot: bad magic")
	}
	le := binary.LittleEndian
	if crc32.Checksum(b[:positionCovered], castagnoli) != le.Uint32(b[positionCovered:]) {
		return Position{}, errors.New("the head of the snapshot fails its checksum")
	}
	return Position{le.Uint64(b[8:]), Chain{le.Uint64(b[16:]), le.Uint64(b[24:])}}, nil
}
