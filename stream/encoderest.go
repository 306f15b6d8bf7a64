package stream

import (
	"io"
	"slices"
)

// EncodeRest writes the encoding of WithoutEntries, with all delayed entries in it. It only reads s,
// so s may be an image.
func (s *Stream) EncodeRest(w io.Writer) error {
	rest := Stream{idmp: s.idmp, lastID: s.lastID, maxDeleted: s.maxDeleted, added: s.added}
	if s.ext != nil {
		x := *s.ext
		x.disk = nil
		rest.ext = &x
	}
	return rest.EncodeUnbundled(w)
}

// EncodeUnbundled writes the encoding of Unbundled, but never has more than a section of the
// delayed entries in memory. It only reads s.
func (s *Stream) EncodeUnbundled(w io.Writer) error {
	if !s.DelayedOnDisk() {
		return s.Unbundled().EncodeTo(w)
	}
	others, x := *s, *s.ext
	x.delayDisk = nil
	x.delayed.n = s.NumDelayed() // for the header
	others.ext = &x
	plain := others.Unbundled()
	e := encoder{w: w}
	e.begin()
	e.header(plain)
	e.producers(&plain.idmp)
	e.nodes(&plain.nodes)
	e.blocks(plain)
	e.allDelayed(s)
	e.trailer(plain)
	return e.err
}

// trailer writes the sections after those of the delayed entries.
func (e *encoder) trailer(s *Stream) {
	if s.ext.hasFields() {
		e.fields(s)
	} else if s.idmp.Dated() {
		e.item(tagEnd)
		e.endField()
	}
}

// allDelayed is delayed for the entries in memory and on disk.
func (e *encoder) allDelayed(s *Stream) {
	var before uint64
	put := func(id ID, texts []byte) bool {
		e.num(id.MS - before)
		e.num(id.Seq - PromisedSeq)
		e.buf = append(e.buf, texts...)
		before = id.MS
		if e.gathered() >= sectionDelayed {
			e.flush(nil)
		}
		return e.err == nil
	}
	var c Cursor
	var fields [][]byte
	var note, texts []byte
	inPage := func(p *delayPage, at delayPos) bool { return put(at.id, p.texts(at)) }
	s.eachDelayed(&delayWalk{}, MinID, inPage, func(d diskEntry) bool {
		l := s.ext.delayDisk
		defer l.want(d.id, MaxID, MostBundleEntries)
		fields, note = l.read(d, &c, fields[:0])
		size := textsSize(fields, note)
		texts = slices.Grow(texts[:0], size)[:size]
		putTexts(texts, fields, note)
		return put(d.id, texts)
	})
	e.endField()
}
