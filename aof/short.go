package aof

import (
	"errors"
	"fmt"
	"path/filepath"
)

// Short is a segment file that was truncated in the part that contained no frames yet. The cause is
// an incomplete copy, or a file system that lost the end of the file.
type Short struct {
	File string
	Size int64
	Made int64 // size of the segment when it was created
}

func (s Short) String() string {
	return fmt.Sprintf("%s has %d of its %d bytes", s.File, s.Size, s.Made)
}

func (r *segmentReader) short() bool { return r.size < r.made }

// shortness returns a prefix for the message that refuses a segment. It returns "" if the segment
// is not short.
func (r *segmentReader) shortness() string {
	if !r.short() {
		return ""
	}
	return fmt.Sprintf("the file ends at %d of %d bytes, ", r.size, r.made)
}

// unwritten reports whether the remainder of a short file proves that no frame was written after
// off, the end of the last frame. Frames have no gaps between them, so zeros where the next frame
// would begin are proof enough.
func (r *segmentReader) unwritten(off int64) bool { return r.size-off > minHeaderLead }

func (p *replay) noteShort(r *segmentReader) {
	if r.short() {
		p.short = append(p.short, Short{File: r.name, Size: r.size, Made: r.made})
	}
}

// lengthen gives the file its original length. After a crash the file has its old length or the
// original one.
func (s Short) lengthen(fs FS, dir string) error {
	f, err := fs.Open(filepath.Join(dir, s.File), true)
	if err != nil {
		return fmt.Errorf("lengthen a segment: %w", err)
	}
	if err = f.Allocate(s.Made); err == nil {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err != nil {
		return fmt.Errorf("lengthen %s from %d to %d bytes: %w", s.File, s.Size, s.Made, err)
	}
	return nil
}
