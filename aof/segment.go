package aof

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// A segment is a file `<first index, 20 digits>.log`: this header, then frames, then zeros.
//
//	0             8         10         12      16       24       32
//	┌─────────────┬─────────┬──────────┬───────┬────────┬────────┐
//	│ "STREAMDL"  │ version │ reserved │  crc  │  salt  │  size  │
//	│   8 bytes   │   u16   │  u16, 0  │  u32  │  u64   │  u64   │
//	└─────────────┴─────────┴──────────┴───────┴────────┴────────┘
//
// crc is the CRC-32C of bytes 0–11 and 16–31. The salt is random, new in each life of a recycled
// file. The header, and zeros up to size, are synced before the file gets its name: a segment with
// a bad header is damaged, never torn. One that is shorter than size has lost its end, be it by a
// copy or a repair of the file system (short.go).
const (
	segmentHeaderSize = 32
	segmentMagic      = "STREAMDL"

	segmentSuffix  = ".log"
	snapshotSuffix = ".snap"
	tempSuffix     = ".tmp"     // removed at every start
	droppedSuffix  = ".dropped" // kept by Repair, never read
	lockName       = "lock"
)

func putSegmentHeader(b []byte, salt uint64, size int64) {
	le := binary.LittleEndian
	copy(b, segmentMagic)
	le.PutUint16(b[8:], formatVersion)
	le.PutUint16(b[10:], 0)
	le.PutUint64(b[16:], salt)
	le.PutUint64(b[24:], uint64(size))
	le.PutUint32(b[12:], segmentHeaderCRC(b))
}

func segmentHeaderCRC(b []byte) uint32 {
	return checksum(checksum(0, b[:12]), b[16:segmentHeaderSize])
}

// parseSegmentHeader returns the salt of a file with this header, and the length that it was made
// with, or why there is none: a reason if it is damaged.
func parseSegmentHeader(b []byte) (salt uint64, made int64, reason string, err error) {
	le := binary.LittleEndian
	switch {
	case string(b[:8]) != segmentMagic:
		return 0, 0, "not a log segment: bad magic", nil
	case segmentHeaderCRC(b) != le.Uint32(b[12:]):
		return 0, 0, "segment header fails its checksum", nil
	case le.Uint16(b[8:]) > formatVersion:
		return 0, 0, "", fmt.Errorf("%w (segment format %d, this one knows %d)", ErrVersion, le.Uint16(b[8:]), formatVersion)
	case le.Uint16(b[8:]) != formatVersion || le.Uint16(b[10:]) != 0:
		return 0, 0, "segment header has an impossible version", nil
	case le.Uint64(b[24:]) > math.MaxInt64:
		return 0, 0, "segment header has an impossible size", nil
	}
	return le.Uint64(b[16:]), int64(le.Uint64(b[24:])), "", nil
}

func segmentName(first uint64) string { return fmt.Sprintf("%020d%s", first, segmentSuffix) }

// SnapshotName is what the file of a snapshot is called.
func SnapshotName(index, term uint64) string {
	return fmt.Sprintf("%020d-%d%s", index, term, snapshotSuffix)
}

// parseSegmentName accepts exactly what segmentName makes.
func parseSegmentName(name string) (first uint64, ok bool) {
	base, ok := strings.CutSuffix(name, segmentSuffix)
	if !ok {
		return 0, false
	}
	first, err := strconv.ParseUint(base, 10, 64)
	return first, err == nil && first > 0 && segmentName(first) == name
}

// ParseSnapshotName accepts exactly what SnapshotName makes.
func ParseSnapshotName(name string) (index, term uint64, ok bool) {
	base, ok := strings.CutSuffix(name, snapshotSuffix)
	if !ok {
		return 0, 0, false
	}
	a, b, _ := strings.Cut(base, "-")
	index, err1 := strconv.ParseUint(a, 10, 64)
	term, err2 := strconv.ParseUint(b, 10, 64)
	return index, term, err1 == nil && err2 == nil && SnapshotName(index, term) == name
}

// segment is one file of the log. Guarded by Log.mu.
type segment struct {
	name   string
	first  uint64 // index of its first frame, written or to come
	file   File   // nil once closed: older segments, fully synced
	read   File   // for Shared.Read; nil until it is asked for
	seed   uint32 // saltSeed of its salt
	chain  uint32 // crc of the chained frame before its first
	tail   int64  // where the next frame goes
	size   int64  // bytes allocated; a frame may go beyond when no spare is ready
	sealed bool   // the segment before this one, if there is one, says that this one holds something synced
	cold   bool   // what is behind the tail is not in the kernel's cache

	replaced bool // its name belonged to a copy when the next one began
}

// coldPage returns the page in which a write at the tail will end, if it has to be filled with zeros before: in a cold segment the kernel would
// else read it from the disk, for what is behind the write.
func (s *segment) coldPage(end int64) (page int64, cold bool) {
	page = end / pageBytes * pageBytes
	return page, s.cold && page >= s.tail && page < end && page < s.size
}

// zeroWindow is how much is zero-filled at a time, and synced: a sync of the log on the same disk may have to wait for that.
const zeroWindow = 256 << 10

var zeros [zeroWindow]byte

// pacer is told how long a window took, may rest, and returns true to have the filling given up.
type pacer func(took time.Duration) (stop bool)

func atOnce(time.Duration) bool { return false }

// zeroFill overwrites [from, to) with zeros. It gives up without an error when the pacer says so.
func zeroFill(f File, from, to int64, pace pacer) error {
	return inWindows(f, from, to, pace, func(from, to int64) error {
		_, err := f.WriteAt(zeros[:to-from], from)
		return err
	})
}

// zeroCold is zeroFill past the kernel's cache, from the start of a file. It returns how far that can be done: to the last whole page, or
// nowhere.
func zeroCold(f File, to int64, pace pacer) (done int64, err error) {
	z, ok := f.(zeroer)
	if !ok {
		return 0, nil
	}
	to = to / pageBytes * pageBytes
	if err := inWindows(f, 0, to, pace, z.Zero); errors.Is(err, errors.ErrUnsupported) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	return to, nil
}

// inWindows has fill write [from, to) of a file a window at a time, and syncs each.
func inWindows(f File, from, to int64, pace pacer, fill func(from, to int64) error) error {
	for stop := false; from < to && !stop; from += zeroWindow {
		began := time.Now()
		if err := fill(from, min(from+zeroWindow, to)); err != nil {
			return err
		}
		if err := f.Sync(); err != nil {
			return err
		}
		stop = pace(time.Since(began))
	}
	return nil
}

// leadingZeros returns how many bytes of b are zero before the first that is not.
func leadingZeros(b []byte) int {
	n := 0
	for n+8 <= len(b) && binary.LittleEndian.Uint64(b[n:]) == 0 {
		n += 8
	}
	for n < len(b) && b[n] == 0 {
		n++
	}
	return n
}
