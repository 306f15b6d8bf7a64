package rdb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
)

// Marks are the opcodes between keys. Marks are numbered from 255 down, and value types from 0 up.
const (
	markFirst      = 128 // lower numbers are value types
	markNoEviction = 241 // the next key stays when memory is full
	markTemplate   = 242 // names of fields, which hashes refer to
	markKeyData    = 243 // what modules keep about the next key
	markSlot       = 244 // a slot, and how many keys it has
	markFunctions  = 245
	markEarlyFuncs = 246 // release candidates of 7.0
	markModule     = 247 // what a module keeps outside of keys
	markIdle       = 248
	markFreq       = 249
	markNote       = 250
	markSizes      = 251
	markExpiryMS   = 252
	markExpiryS    = 253
	markDB         = 254
	markEnd        = 255

	markUseInRAM = 107 // when the next key was used; Redis Enterprise with flash storage writes it

	markCommandValkey = 242
	markImportValkey  = 243
)

// mark reads the data after the byte kind: the operands of a mark, or a key and its value. It
// reports whether Next has something to return.
func (f *File) mark(kind byte) bool {
	in := &f.in
	switch kind {
	case markExpiryMS:
		f.part.DeadlineMS = in.ms()
	case markExpiryS:
		f.part.DeadlineMS = int64(binary.LittleEndian.Uint32(in.take(4))) * 1000
	case markIdle:
		f.part.IdleS = int64(in.length())
	case markUseInRAM:
		in.length()
	case markFreq:
		f.part.Freq = int64(in.byte())
	case markDB:
		db := in.length()
		if db > math.MaxInt32 {
			in.fail()
		}
		f.db = int(db)
	case markNote:
		name := string(in.text(nil))
		f.note(name, in.text(nil))
	case markSizes:
		f.part.Expected = int64(in.length())
		in.length()
	case markFunctions:
		f.libraries = append(f.libraries, in.text(nil))
	case markEnd:
		f.end()
		return true
	default:
		if kind < markFirst {
			if in.err == nil {
				f.value(kind)
			}
			return true
		}
		f.rareMark(kind)
	}
	return false
}

func (f *File) rareMark(kind byte) {
	in := &f.in
	redis := f.version < valkey
	switch {
	case kind == markSlot:
		in.length()
		in.length()
		in.length()
	case kind == markModule:
		in.length() // name and version of the module
		in.passModule()
	case kind == markEarlyFuncs:
		name, engine := in.text(nil), in.text(nil)
		if in.length() == 1 {
			in.passText()
		}
		f.libraries = append(f.libraries, fmt.Appendf(nil, "#!%s name=%s\n%s", engine, name, in.text(nil)))
	case redis && kind == markNoEviction:
		f.part.Blessed = true
	case redis && kind == markTemplate:
		f.template()
	case redis && kind == markKeyData:
		for n := in.length(); n > 0 && in.err == nil; n-- {
			in.pass(4) // name, version and flags
			in.passModule()
		}
	case !redis && kind == markCommandValkey:
		f.err = FormError("the snapshot has commands between its keys, which cannot be read: " +
			"set forkless-policy to require-fork at the server that writes it")
	case !redis && kind == markImportValkey:
		f.err = errors.New("the server was taking over slots of its cluster when it wrote the snapshot, " +
			"so some keys are missing: try again when it has them all")
	default:
		f.err = fmt.Errorf("RDB file, byte %d: %w", in.before+int64(in.at), UnknownError{kind, f.version})
	}
}

// template reads a list of field names that later hashes refer to.
func (f *File) template() {
	in := &f.in
	id, n := in.length(), in.length()
	names := appendLength(nil, n)
	for ; n > 0 && in.err == nil; n-- {
		names = appendText(names, in.text(nil))
	}
	if f.templates == nil {
		f.templates = map[uint64][]byte{}
	}
	f.templates[id] = names
}

// end verifies the checksum after the last key.
func (f *File) end() {
	const summed = 5 // the first version with a checksum
	if f.version >= summed {
		f.in.commitRead()
		sum := f.in.sum
		if want := binary.LittleEndian.Uint64(f.in.take(8)); want != 0 && want != sum {
			f.err = errors.New("the RDB file is damaged: its checksum is wrong")
			return
		}
	}
	if f.in.err == nil {
		f.err = io.EOF
	}
}
