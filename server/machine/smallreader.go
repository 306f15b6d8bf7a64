package machine

import (
	"bytes"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/stream"
)

// smallReader reads small streams from a snapshot and leaves them packed. There may be millions, so
// it makes no objects and no garbage.
type smallReader struct {
	wanted bool // the key that is being read may stay packed
	encode []byte
	text   []byte // the stream in packed form
	value  []byte // the value for the packedKey; empty: the stream becomes an object
	loader stream.SmallLoader
	plain  groups.PlainReader
	sketch Sketch // of the stream in `value`
}

func (r *smallReader) begin(wanted bool) { r.wanted, r.value = wanted, r.value[:0] }

// stream reads a stream if it is small. ok is false if it has not read the stream.
func (r *smallReader) stream(body *chunkReader) (ok bool) {
	if !r.wanted {
		return false
	}
	if r.encode, ok = body.peek(r.encode, maxPackedBytes); ok {
		r.text, ok = r.loader.Load(r.encode)
	}
	return ok && r.loader.Stream().Idmp().Iids() == 0 // tokens need a place in the due queue
}

// groups adds the encoded groups of the stream. ok is false if they are too large or have options.
func (r *smallReader) groups(encoded []byte) (ok bool) {
	if len(r.text)+len(encoded) > maxPackedBytes {
		return false
	}
	s := r.loader.Stream()
	backlogs, ok := r.plain.Backlogs(encoded, s)
	if !ok {
		return false
	}
	r.sketch = streams().Sketch(s.Len(), backlogs)
	r.value = append(append(append(r.value[:0], 0), r.text...), encoded...)
	return true
}

// unpack returns the stream that was read last.
func (r *smallReader) unpack() *stream.Stream {
	s, _ := stream.ReadSmall(bytes.Clone(r.text))
	return s
}
