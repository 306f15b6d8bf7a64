package rdb

import "encoding/binary"

// shortestBound is the size of the smallest element that can have a short back length.
const shortestBound = 1<<14 - 1

// Widen converts a payload of Redis 8.8 to 8.10 or Valkey 9.1 so that Decode reads it. These write
// the back length of an element of 2^14-1, 2^21-1 or 2^28-1 bytes with one byte less than others.
// Decode itself cannot learn that form, because a payload in a log must keep its meaning.
//
// Widen returns any other payload unchanged, also one with a wrong checksum. It decompresses the
// listpacks that it changes, so it is only for payloads whose decompressed size is bounded.
func Widen(payload []byte) []byte {
	end := len(payload) - tailBytes
	if end < 1 {
		return payload
	}
	w := widener{reader: reader{b: payload[1:end]}, from: payload[:end]}
	w.value(payload[0])
	if w.bad || w.to == nil {
		return payload
	}
	want := binary.LittleEndian.Uint64(payload[end+2:])
	if want == 0 {
		return append(w.to, payload[w.copied:]...)
	}
	if want != sum(payload[:end+2]) {
		return payload
	}
	version := binary.LittleEndian.Uint16(payload[end:])
	return seal(append(w.to, w.from[w.copied:]...), 0, version)
}

// widener reads a value, and copies it from the first listpack that needs a change.
type widener struct {
	reader
	from   []byte
	to     []byte
	copied int // bytes of from that have their place in to
}

func (w *widener) value(kind byte) {
	switch {
	case isStream(kind):
		for n := w.count(1); n > 0 && !w.bad; n-- {
			w.text() // the first id
			w.listpack()
		}
	case kind == typeListNodes:
		for n := w.count(1); n > 0 && !w.bad; n-- {
			if w.length() == nodePacked {
				w.listpack()
			} else {
				w.longText()
			}
		}
	case kind == typeHashPackTimed:
		w.ms()
		w.listpack()
	case kind == typeHashListpack, kind == typeSetListpack, kind == typeZSetListpack:
		w.listpack()
	}
}

func (w *widener) listpack() {
	start := len(w.from) - len(w.b)
	pack := w.longText()
	if wide := widenPack(pack); len(wide) != len(pack) {
		w.to = appendText(append(w.to, w.from[w.copied:start]...), wide)
		w.copied = len(w.from) - len(w.b)
	}
}

// longText reads a text, but does not decompress one that is too short for an element at a bound.
func (w *widener) longText() []byte {
	if ahead := w.reader; ahead.byte() == squeezed {
		packed := ahead.length()
		if ahead.length() < shortestBound {
			ahead.take(packed)
			w.reader = ahead
			return nil
		}
	}
	return w.text()
}

// widenPack puts the missing byte before each short back length of a listpack. It returns a
// malformed listpack unchanged.
func widenPack(pack []byte) []byte {
	if len(pack) < shortestBound {
		return pack
	}
	var wide []byte
	copied := 0
	u := unpack(pack)
	for !u.bad && len(u.b) > 0 {
		_, _, size := u.element()
		back := backLength(size)
		if u.atShortLength(size) {
			at := len(pack) - 1 - len(u.b)
			wide = append(append(wide, pack[copied:at]...), 0, 0xff)
			copied = at + 1
			back--
		}
		u.take(uint64(back))
	}
	if u.bad || wide == nil {
		return pack
	}
	wide = append(wide, pack[copied:]...)
	binary.LittleEndian.PutUint32(wide, uint32(len(wide)))
	return wide
}

// atShortLength reports whether a short back length follows an element of size bytes. It begins
// with 7f, where the usual one has 00 ff.
func (u *unpacker) atShortLength(size int) bool {
	return size >= shortestBound && size == 1<<(7*(backLength(size)-1))-1 && len(u.b) > 0 && u.b[0] == 0x7f
}
