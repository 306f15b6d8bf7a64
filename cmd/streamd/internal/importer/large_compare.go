package importer

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/stream"
)

// images returns the images of keys and of their copies. It compares the entries of a large stream
// unless something else differs.
func (v *Verifier) images(db, other int, keys [][]byte) (images, copies []image, err error) {
	images, err = v.from.images(db, keys)
	if err != nil {
		return nil, nil, err
	}
	copies, err = v.to.images(other, keys)
	if err != nil {
		return nil, nil, err
	}
	if len(keys) != 1 || images[0].large == nil && copies[0].large == nil {
		return images, copies, nil
	}
	from, to := images[0].split(), copies[0].split()
	if v.difference(from, to) == "" {
		one, two := entryReader{from: from.large}, entryReader{from: to.large}
		from.large.differs = entriesDifference(&one, &two, v.from.whole)
		err = cmp.Or(one.err, two.err)
		if damaged(err) || errors.Is(err, errVanished) {
			from.refused, to.refused = one.err, two.err
			err = nil
		}
	}
	return []image{from}, []image{to}, err
}

// damaged reports whether a streamd cannot read a bundle. That concerns only one key.
func damaged(err error) bool { return connect.Code(err) == "DAMAGED" }

func entriesDifference(from, to *entryReader, withDeadlines bool) string {
	for from.next() {
		if !to.next() || !bytes.Equal(from.entry, to.entry) {
			return "a different entry " + from.cursor.ID().String()
		}
		if withDeadlines && from.deadlineMS() != to.deadlineMS() {
			return "different expiry times of entries"
		}
	}
	if to.next() {
		return "a different entry " + to.cursor.ID().String()
	}
	return ""
}

// entryReader reads a large stream entry by entry.
type entryReader struct {
	from   *largeStream
	part   *stream.Stream
	cursor stream.Cursor
	entry  []byte // the current entry, encoded
	err    error
}

// next reports whether there is another entry.
func (r *entryReader) next() bool {
	for r.part == nil || !r.cursor.Next() {
		r.part, r.err = r.from.next()
		if r.part == nil || r.err != nil {
			return false
		}
		r.cursor = r.part.Scan(stream.MinID, stream.MaxID)
	}
	r.entry = r.cursor.AppendEntry(r.entry[:0])
	return true
}

// deadlineMS returns the deadline of the current entry, 0 if it has none.
func (r *entryReader) deadlineMS() int64 {
	ms, _ := r.from.rest.Deadline(r.cursor.ID())
	return ms
}
