package aof

import (
	"fmt"

	"github.com/streamd/streamd/internal/journal"
)

// SplitFrame is a frame whose large texts are kept apart, so that they need not be copied.
type SplitFrame struct {
	Frame []byte // the frame as for AppendFrame, but without the large texts
	Large []LargeText
}

// LargeText is a large part of a frame's payload.
type LargeText struct {
	At   int // index in SplitFrame.Frame of the byte that follows the text
	Text []byte
}

// size returns the size of the whole frame.
func (f *SplitFrame) size() int {
	n := len(f.Frame)
	for i := range f.Large {
		n += len(f.Large[i].Text)
	}
	return n
}

// Staged is a frame whose large texts are written to disk before the frame has its place in the
// log. The texts go to a file that becomes the next segment, with this frame as its first frame. So
// AppendStaged only has to write the small remainder.
type Staged struct {
	log  *Log
	file File
	name string
	seed uint32
	size int64
	at   []stagedText
}

type stagedText struct {
	at, size int // as At and len(Text) of a LargeText
	sum      uint32
}

// stagedPiece is how many bytes are written and checksummed at a time. The garbage collector may
// have to wait for the end of a piece, and the whole process waits with it.
const stagedPiece = 1 << 20

// Stage writes and syncs the large texts of a frame, for a later call of AppendStaged. It may be
// called from any goroutine.
func (l *Log) Stage(f SplitFrame) (*Staged, error) {
	if f.size() > HeaderSize+MaxPayload {
		return nil, journal.ErrTooLarge
	}
	l.mu.Lock()
	l.spare.serial++
	s := &Staged{log: l, name: fmt.Sprintf("staged-%d%s", l.spare.serial, tempSuffix), size: int64(segmentHeaderSize + f.size())}
	err := l.usable()
	l.mu.Unlock()
	if err != nil {
		return nil, err
	}
	if s.file, err = l.fs.Create(l.path(s.name)); err != nil {
		return nil, err
	}
	if err := s.write(f); err != nil {
		s.Drop()
		return nil, fmt.Errorf("write a large frame ahead: %w", err)
	}
	return s, nil
}

func (s *Staged) write(f SplitFrame) error {
	seed, _, err := formatSegment(s.file, s.size, false, nil)
	if err != nil {
		return err
	}
	s.seed = seed
	before := segmentHeaderSize
	for _, large := range f.Large {
		sum, at := uint32(0), int64(before+large.At)
		for from := 0; from < len(large.Text); from += stagedPiece {
			piece := large.Text[from:min(from+stagedPiece, len(large.Text))]
			sum = checksum(sum, piece)
			if _, err := s.file.WriteAt(piece, at+int64(from)); err != nil {
				return err
			}
		}
		s.at = append(s.at, stagedText{large.At, len(large.Text), sum})
		before += len(large.Text)
	}
	return s.file.Sync()
}

// Fits reports whether AppendStaged can take the frame now. It cannot follow an empty segment.
func (s *Staged) Fits() bool {
	s.log.mu.Lock()
	defer s.log.mu.Unlock()
	return s.log.takesStaged()
}

// takesStaged is Staged.Fits for a caller that holds mu.
func (l *Log) takesStaged() bool {
	return len(l.owed.frames) == 0 && l.last().first != l.taken.Load()+1
}

// Drop removes the file of a staged frame that is not needed.
func (s *Staged) Drop() {
	_ = s.file.Close()
	_ = s.log.fs.Remove(s.log.path(s.name)) // if it stays, the next start removes it
}

// matches reports whether f has large texts of the same sizes at the same offsets as the staged
// frame. It assumes that their contents are the same.
func (s *Staged) matches(f SplitFrame) bool {
	if len(f.Large) != len(s.at) || int64(segmentHeaderSize+f.size()) != s.size {
		return false
	}
	for i := range f.Large {
		if f.Large[i].At != s.at[i].at || len(f.Large[i].Text) != s.at[i].size {
			return false
		}
	}
	return true
}

// AppendStaged appends a frame whose large texts were staged. If ok is false the frame was not
// appended, because f differs too much from the staged frame or the log cannot begin a segment now.
// In any case s must not be used again.
func (l *Log) AppendStaged(s *Staged, f SplitFrame) (index uint64, ok bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		s.Drop()
		return 0, true, err
	}
	first := l.taken.Load() + 1
	if !l.takesStaged() || !s.matches(f) {
		s.Drop()
		return 0, false, nil
	}
	h := Header{
		Length: uint32(f.size() - HeaderSize), Type: FrameOps, Version: formatVersion,
		Index: first, Synced: l.synced.Load(), Prev: l.chain, Sum: s.sum(f),
	}
	h.put(f.Frame, s.seed)
	if err := s.writeSmall(f); err != nil {
		s.Drop()
		return 0, false, nil
	}
	next := &segment{name: segmentName(first), first: first, file: s.file, seed: s.seed, chain: l.chain, tail: s.size, size: s.size}
	if err := l.fs.Rename(l.path(s.name), l.path(next.name)); isTemporary(err) {
		s.Drop()
		return 0, false, nil
	} else if err != nil {
		return 0, true, l.fail(fmt.Errorf("begin segment %s: %w", next.name, err))
	}
	l.follow(next)
	l.size.Add(int64(f.size()))
	l.chain = h.CRC
	l.taken.Store(first)
	l.marked = max(l.marked, h.Synced)
	l.written.Store(first)
	return first, true, nil
}

// sum returns the checksum of the payload.
func (s *Staged) sum(f SplitFrame) uint32 {
	sum, from := uint32(0), HeaderSize
	for _, text := range s.at {
		sum = joinSums(checksum(sum, f.Frame[from:text.at]), text.sum, text.size)
		from = text.at
	}
	return checksum(sum, f.Frame[from:])
}

// writeSmall writes everything but the large texts.
func (s *Staged) writeSmall(f SplitFrame) error {
	from, before := 0, segmentHeaderSize
	for _, text := range append(s.at, stagedText{at: len(f.Frame)}) {
		if from < text.at {
			if _, err := s.file.WriteAt(f.Frame[from:text.at], int64(before+from)); err != nil {
				return err
			}
		}
		from, before = text.at, before+text.size
	}
	return nil
}

// joinSums returns the checksum of the concatenation of two texts with the checksums a and b; the
// second text has size bytes. The result is a * x^(8*size) + b, in the field of the checksum's
// polynomial.
func joinSums(a, b uint32, size int) uint32 {
	power := uint32(1) << (31 - 8) // x⁸: lower powers are in higher bits
	for ; size > 0; size >>= 1 {
		if size&1 != 0 {
			a = multiplySums(a, power)
		}
		power = multiplySums(power, power)
	}
	return a ^ b
}

// multiplySums multiplies two polynomials modulo the checksum's polynomial.
func multiplySums(a, b uint32) (product uint32) {
	const polynomial = 0x82f63b78 // crc32.Castagnoli
	for bit := uint32(1) << 31; bit != 0; bit >>= 1 {
		if a&bit != 0 {
			product ^= b
		}
		if b&1 != 0 {
			b = b>>1 ^ polynomial
		} else {
			b >>= 1
		}
	}
	return product
}
