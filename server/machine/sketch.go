package machine

import "math"

// Sketch has the figures of a packed stream that lists of queues need. It fits into spare bits of
// the packedKey, so it takes no memory, and is read without unpacking the stream.
type Sketch struct {
	Entries, Groups int64
	Lag             int64 // unread entries of the group that is furthest behind
	Pending         int64 // pending entries of all groups
	Left            int64 // upper bound for the work that any one group has left
	Outlook
	// Alike counts the groups with work, if Lag and Outlook are exact for each of them: they have
	// only unread or only held entries, and no group has trouble before LaterMS. Otherwise it is 0.
	Alike int64
}

// Outlook is an upper bound for the trouble (see streams.Troubles) that queues will have if they do
// not change. Their trouble grows as their entries get older.
type Outlook struct {
	Trouble int64 // before LaterMS
	Later   int64 // from LaterMS on
	LaterMS int64
}

// At returns the trouble at nowMS, and the time at which it gets worse.
func (o Outlook) At(nowMS int64) (trouble, untilMS int64) {
	if nowMS >= o.LaterMS || o.Later == o.Trouble {
		return o.Later, Never
	}
	return o.Trouble, o.LaterMS
}

// bitField is a number in packedKey.bits: its first bit times 256, plus its width.
type bitField uint16

const (
	sizeField    bitField = 0<<8 | 11 // length of the text
	groupsField  bitField = 11<<8 | 5 // Groups plus 1; 0: the key has no sketch
	entriesField bitField = 16<<8 | 8
	lagField     bitField = 24<<8 | 8
	pendingField bitField = 32<<8 | 8
	leftField    bitField = 40<<8 | 7 // the largest value stands for all larger ones
	alikeField   bitField = 47<<8 | 2
	troubleField bitField = 49<<8 | 3
	laterField   bitField = 52<<8 | 3
	calmField    bitField = 55<<8 | 9 // seconds from usedS to LaterMS, or fewer; 0: Later applies

	// This does not compile if sizeField is too narrow. A stream from a snapshot may have
	// maxPackedBytes beside its key and its head.
	_ = uint(1<<(sizeField&63) - maxPackedBytes - maxPackedKey - 16)
)

func (f bitField) limit() int64 { return 1<<(f&63) - 1 }

func (f bitField) fits(n int64) bool { return n >= 0 && n <= f.limit() }

func (p *packedKey) get(f bitField) int64 { return int64(p.bits>>(f>>8)) & f.limit() }

// set stores n, or the nearest number that fits.
func (p *packedKey) set(f bitField, n int64) {
	p.bits = p.bits&^(uint64(f.limit())<<(f>>8)) | uint64(min(max(n, 0), f.limit()))<<(f>>8)
}

// setSketch gives p a sketch, if its figures fit.
func (p *packedKey) setSketch(s Sketch) {
	if !groupsField.fits(s.Groups+1) || !entriesField.fits(s.Entries) || !lagField.fits(s.Lag) || !pendingField.fits(s.Pending) {
		return
	}
	p.set(groupsField, s.Groups+1)
	p.set(entriesField, s.Entries)
	p.set(lagField, s.Lag)
	p.set(pendingField, s.Pending)
	p.set(leftField, s.Left)
	p.set(troubleField, s.Trouble)
	p.set(laterField, s.Later)
	calm := s.LaterMS/1000 - int64(p.usedS)
	p.set(calmField, calm)
	if alikeField.fits(s.Alike) && (s.Later == 0 || calm <= calmField.limit()) {
		p.set(alikeField, s.Alike)
	}
}

// sketch reads the sketch of p into s, and reports whether p has one.
func (p *packedKey) sketch(s *Sketch) bool {
	s.Entries, s.Groups, s.Lag, s.Pending = p.get(entriesField), p.get(groupsField)-1, p.get(lagField), p.get(pendingField)
	s.Left = p.get(leftField)
	if s.Left == leftField.limit() {
		s.Left = math.MaxInt64
	}
	s.Trouble, s.Later, s.LaterMS = p.get(troubleField), p.get(laterField), 0
	if calm := p.get(calmField); calm > 0 {
		s.LaterMS = (int64(p.usedS) + calm) * 1000
	}
	s.Alike = p.get(alikeField)
	return s.Groups >= 0
}

// use notes an access. The time in the sketch counts from the last one.
func (p *packedKey) use(nowS uint32) {
	if calm := p.get(calmField); calm > 0 {
		p.set(calmField, calm+int64(p.usedS)-int64(nowS))
	}
	p.usedS = nowS
}
