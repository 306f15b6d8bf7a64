package stream

// Savepoint is a Clone that is used only if the changes since then are undone. Nobody reads it
// meanwhile, so the stream may flag entries as deleted in the buffers that the two share.
type Savepoint struct {
	live, saved *Stream
	flagged     []ID // entries that live has flagged in shared buffers
}

// maxFlagged bounds Savepoint.flagged. Further deletions copy their blocks.
const maxFlagged = 1 << 10

// Savepoint returns a copy of s, which must not be used before p.Rollback. Call p.Rollback or
// p.Release before the next Savepoint of s.
func (s *Stream) Savepoint() (saved *Stream, p *Savepoint) {
	private := s.privateEpochs
	saved = s.fork()
	s.privateEpochs = private + 1
	s.savepoint = &Savepoint{live: s, saved: saved}
	return saved, s.savepoint
}

// Release gives up the copy.
func (p *Savepoint) Release() { p.live.savepoint = nil }

// Rollback makes the copy a Clone of the stream as it was at the savepoint.
func (p *Savepoint) Rollback() {
	p.Release()
	p.live.privateEpochs = 0
	for _, id := range p.flagged {
		if b := p.saved.floor(id); !b.last.Less(id) { // otherwise the entry was appended later
			off, _ := b.seek(id)
			p.saved.ownBytes(b).buf[off] &^= flagDeleted // a later image may need the flag
		}
	}
}

// ownFlag returns the block for setting flagDeleted of its entry id.
func (s *Stream) ownFlag(b *block, id ID) *block {
	age, p := s.epoch-b.bufEpoch, s.savepoint
	if age > uint64(s.privateEpochs) || p != nil && len(p.flagged) == maxFlagged {
		return s.ownBytes(b)
	}
	if age > 0 && p != nil {
		p.flagged = append(p.flagged, id)
	}
	return s.own(b)
}
