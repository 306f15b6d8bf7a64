package rdb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"iter"
	"slices"
)

// flushBytes is how much a Writer gathers before it writes.
const flushBytes = 64 << 10

// Writer writes an RDB file in the version of Redis 7.2. Notes carry the state that this version
// cannot represent: see filenotes.go. After an error it writes nothing more.
type Writer struct {
	to   io.Writer
	buf  []byte
	sum  uint64
	db   int
	rest []byte // see restWriter
	err  error
}

// Key is a key without its value.
type Key struct {
	DB         int
	Name       []byte
	DeadlineMS int64 // 0: never
	Blessed    bool
}

// NewWriter begins a file.
func NewWriter(to io.Writer) *Writer {
	return &Writer{to: to, buf: fmt.Appendf(nil, "REDIS%04d", version72), db: -1}
}

// Err returns the first error.
func (w *Writer) Err() error { return w.err }

func (w *Writer) flush() {
	if w.err == nil {
		w.sum = ^crc64.Update(^w.sum, sums, w.buf)
		_, w.err = w.to.Write(w.buf)
	}
	w.buf = w.buf[:0]
}

// put replaces w.buf by its argument, which is w.buf with something appended. It reports whether
// the Writer can go on.
func (w *Writer) put(buf []byte) bool {
	w.buf = buf
	if len(buf) >= flushBytes {
		w.flush()
	}
	return w.err == nil
}

// raw writes bytes of any length without copying them all at once.
func (w *Writer) raw(b []byte) {
	for piece := range slices.Chunk(b, flushBytes) {
		w.put(append(w.buf, piece...))
	}
}

// Note writes an auxiliary field.
func (w *Writer) Note(name, value string) {
	w.put(appendText(appendText(append(w.buf, markNote), []byte(name)), []byte(value)))
}

// ownNote writes a note of streamd.
func (w *Writer) ownNote(name string, value []byte) {
	b := appendText(append(w.buf, markNote), []byte(name))
	w.put(append(appendLength(b, uint64(1+len(value))), noteForm))
	w.raw(value)
}

// Library writes the code of a library of functions.
func (w *Writer) Library(code string) { w.put(appendText(append(w.buf, markFunctions), []byte(code))) }

// Policy writes the arguments of XPOLICY SET. Policies come before all keys.
func (w *Writer) Policy(words []string) {
	var value []byte
	for _, word := range words {
		value = appendText(value, []byte(word))
	}
	w.ownNote(notePolicy, value)
}

func (w *Writer) key(k Key, kind byte) {
	if k.Blessed {
		w.ownNote(noteBlessed, nil)
	}
	if k.DB != w.db {
		w.db, w.buf = k.DB, appendLength(append(w.buf, markDB), uint64(k.DB))
	}
	if k.DeadlineMS != 0 {
		w.buf = appendMS(append(w.buf, markExpiryMS), k.DeadlineMS)
	}
	w.put(appendText(append(w.buf, kind), k.Name))
}

// Text writes a string.
func (w *Writer) Text(k Key, text []byte) {
	w.key(k, typeString)
	w.put(appendLength(w.buf, uint64(len(text))))
	w.raw(text)
}

// Collection writes a list, set, sorted set or hash of n elements. parts are its payloads for
// RESTORE with JOIN. timed says that some elements have deadlines; parts is then read twice.
func (w *Writer) Collection(k Key, n int, timed bool, parts iter.Seq[[]byte]) {
	if timed {
		w.deadlines(parts)
	}
	first := true
	for part := range parts {
		if kind := part[0]; kind == typeHashTimed || kind == typeSetTimed || len(part) > most {
			v, ok := w.decode(part)
			if !ok {
				return
			}
			if v.DeadlinesMS != nil {
				part = v.withDeadlines(nil)
			}
		}
		if first {
			w.key(k, part[0])
			w.buf, first = appendLength(w.buf, uint64(n)), false
		}
		r := reader{b: part[1 : len(part)-tailBytes]}
		r.length()
		w.raw(r.b)
		if w.err != nil {
			return
		}
	}
}

// decode decodes a payload. It fails only for one that was truncated because it was too long.
func (w *Writer) decode(part []byte) (Value, bool) {
	v, err := Decode(part)
	if err != nil && w.err == nil {
		w.err = errors.New("an element of a collection has about 512 MiB, which is too long")
	}
	return v, w.err == nil
}

func (w *Writer) deadlines(parts iter.Seq[[]byte]) {
	for part := range parts {
		v, ok := w.decode(part)
		if !ok {
			return
		}
		if v.DeadlinesMS == nil {
			v.DeadlinesMS = make([]int64, v.elements())
		}
		var value []byte
		for _, ms := range v.DeadlinesMS {
			value = appendLength(value, uint64(ms))
		}
		w.ownNote(noteDeadlines, value)
	}
}

// Close ends the file, and returns the first error.
func (w *Writer) Close() error {
	w.buf = append(w.buf, markEnd)
	w.flush()
	w.buf = binary.LittleEndian.AppendUint64(w.buf, w.sum)
	w.flush()
	return w.err
}
