package stream

import "io"

// EncodeRest writes the encoding of WithoutEntries, with all delayed entries in it. It only reads s,
// so s may be an image.
func (s *Stream) EncodeRest(w io.Writer) error {
	rest := Stream{idmp: s.idmp, lastID: s.lastID, maxDeleted: s.maxDeleted, added: s.added}
	if s.ext != nil {
		rest.ext = s.withDelayedInMemory()
		rest.ext.disk = nil
	}
	return rest.EncodeTo(w)
}
