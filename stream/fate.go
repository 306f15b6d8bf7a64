package stream

// Fate says what a stream knows about an id that is not in the stream.
type Fate uint8

// Values of Fate.
const (
	Never   Fate = iota // no entry ever had this id
	Removed             // the entry was deleted or trimmed
	Unclear             // entries near this id were removed, and perhaps one with this id
)

// Fate returns what happened to the entry id, which is neither in the stream nor delayed.
func (s *Stream) Fate(id ID) Fate {
	promised := s.ext != nil && id.Seq >= PromisedSeq && id.Seq-PromisedSeq < s.ext.delayed.promised
	switch {
	case s.lastID.Less(id) && promised:
		return Removed // cancelled before it was due
	case s.lastID.Less(id), s.added <= s.length && s.maxDeleted.IsZero() && !promised:
		return Never
	case id == s.maxDeleted:
		return Removed
	}
	if b := s.floor(id); b != nil {
		if off, before := b.seek(id); off < len(b.buf) {
			flags, body, _ := b.head(off)
			if at, _ := b.idAt(flags, body, before); at == id {
				return Removed // the block still has the entry, marked as deleted
			}
		}
	}
	return Unclear
}
