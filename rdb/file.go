package rdb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
)

// File reads a whole RDB file: opcodes, here called marks, and keys with their values.
//
//	REDIS0011 or VALKEY080 | mark … | type u8, key, value | mark … | 255 | CRC-64, or 0 for none
//
// File finds the end of a value without decoding it, so most payloads contain the file's bytes
// unchanged. File never buffers more than 4 MiB of a value, unless a single element is larger, or a
// note of streamd.
type File struct {
	// WithoutShortLengths makes Next fail where 0.8.0 does, see DecodeWithoutShortLengths.
	WithoutShortLengths bool

	in        input
	version   uint16
	db        int
	notes     map[string]string
	libraries [][]byte
	policies  [][][]byte
	about     keyNotes
	templates map[uint64][]byte // field names that hashes share, encoded as a count and the names
	key       []byte
	part      Part
	next      func() (more bool) // makes the next part of a large value; nil: a key is next
	largest   int                // size in bytes of the largest value that is not split
	portion   int                // approximate size of a part, in bytes
	err       error
}

// Sizes for input.size, File.largest and File.portion.
const (
	inputBytes   = 256 << 10
	largestWhole = 4 << 20
	portionBytes = 1 << 20
	noLimit      = math.MaxInt32 // for values that are not split; only a damaged value is larger
)

// Part is a key, or a part of a large one. It is valid until the next call of Next.
type Part struct {
	DB         int
	Key        []byte
	Payload    []byte // the value as RESTORE takes it, without a checksum
	DeadlineMS int64  // when the key expires, set in all its parts; 0: never
	IdleS      int64  // seconds since the key was last used; -1: unknown
	Freq       int64  // how often the key is used, as Redis counts it for LFU; -1: unknown
	Expected   int64  // in the first key of a database: how many keys the file announces for it
	Blessed    bool   // the key is marked with BLESS NO-EVICT; set in all its parts
	Joins      bool   // Payload is to be added to the earlier parts of the key
	More       bool   // another part of the key follows
	Skipped    string // why the key is skipped, such as "an array"; Payload is then nil
	// Rest is set in the last part of a large stream from streamd. XIMPORT PLACE completes the
	// joined parts with it.
	Rest []byte
}

// FormError says that a file has an unsupported format. Retrying does not help: the source server
// writes the same format until its settings are changed.
type FormError string

func (e FormError) Error() string { return string(e) }

// NewFile reads the first bytes of an RDB file. It refuses any other kind of file.
func NewFile(r io.Reader) (*File, error) { return newFile(r, inputBytes, largestWhole, portionBytes) }

func newFile(r io.Reader, size, largest, portion int) (*File, error) {
	f := &File{in: newInput(r, size), notes: map[string]string{}, largest: largest, portion: portion}
	head := string(f.in.take(len("REDIS0011")))
	if f.in.err != nil {
		return nil, fmt.Errorf("read the beginning of the RDB file: %w", f.in.err)
	}
	digits, redis := strings.CutPrefix(head, "REDIS")
	if !redis {
		digits, _ = strings.CutPrefix(head, "VALKEY")
	}
	version, err := strconv.ParseUint(digits, 10, 16)
	switch {
	case strings.HasPrefix(head, "VCS"):
		return nil, FormError("the RDB file is compressed as a whole, which is not supported: " +
			"switch the compression off at the server that writes it")
	case err == nil && redis && version >= valkey:
		return nil, FormError(fmt.Sprintf("the RDB file has version %d, which no known Redis writes", version))
	case err != nil || version == 0 || redis == (version >= valkey):
		return nil, fmt.Errorf("this is no RDB file: it begins with %q", head)
	}
	f.version = uint16(version)
	return f, nil
}

// Notes returns the file's auxiliary fields, such as redis-ver, repl-id and repl-offset. All notes
// are known when Next has returned io.EOF.
func (f *File) Notes() map[string]string { return f.notes }

// Libraries returns the code of each library of functions. All are known when Next has returned
// io.EOF.
func (f *File) Libraries() [][]byte { return f.libraries }

// Rest returns a reader of what follows the file. Call it only after Next has returned io.EOF.
func (f *File) Rest() io.Reader {
	return io.MultiReader(strings.NewReader(string(f.in.buf[f.in.at:f.in.end])), f.in.src)
}

// Next returns the next key, or the next part of a large one. At the end of the file it compares
// the checksum and returns io.EOF.
func (f *File) Next() (*Part, error) {
	if f.err != nil {
		return nil, f.err
	}
	if f.next != nil {
		f.part.Joins = true
		f.nextPart()
	} else {
		f.part, f.about = Part{IdleS: -1, Freq: -1}, keyNotes{}
		for f.err == nil && f.in.err == nil && !f.mark(f.in.byte()) {
		}
	}
	if f.about.deadlines != nil && f.err == nil && f.in.err == nil {
		f.addDeadlines()
	}
	if f.err == nil && f.in.err != nil {
		f.err = fmt.Errorf("RDB file, near byte %d: %w", f.in.before+int64(f.in.at), f.in.err)
	}
	if f.err != nil {
		return nil, f.err
	}
	return &f.part, nil
}

func (f *File) nextPart() {
	f.part.More = f.next()
	if !f.part.More {
		f.next = nil
	}
}

// value reads a key and its value.
func (f *File) value(kind byte) {
	in := &f.in
	f.key = in.text(f.key[:0])
	f.part.DB, f.part.Key = f.db, f.key
	fields := layout(kind, f.version)
	switch {
	case in.err != nil:
	case kind == typeModule:
		f.part.Skipped = moduleValue(in.length())
		in.passModule()
	case kind == typeModuleEarly:
		f.err = FormError(fmt.Sprintf("key '%.100s' has a module's value in a form "+
			"of release candidates of Redis 4.0, which cannot be passed over", f.key))
	case f.version < valkey && (kind == typeHashRefPack || kind == typeHashRef):
		f.sharedNames(kind)
	case fields == nil:
		f.err = fmt.Errorf("key '%.100s' cannot be read or passed over: %w", f.key, UnknownError{kind, f.version})
	case otherType(kind, f.version) != "":
		in.passFields(fields)
		f.part.Skipped = otherType(kind, f.version)
	case f.about.stream != nil:
		f.wholeStream(kind, fields)
	default:
		in.keep(f.largest, kind)
		in.passFields(fields)
		if !errors.Is(in.err, errLarge) {
			f.payload(in.kept())
			return
		}
		in.rewind(1)
		f.next = f.parts(kind, fields)
		f.nextPart()
	}
}

// payload completes a payload that consists of a type and a value.
func (f *File) payload(b []byte) {
	b = binary.LittleEndian.AppendUint16(b, f.version)
	f.part.Payload = binary.LittleEndian.AppendUint64(b, 0)
}

// sharedNames reads a hash whose field names come from a template. It puts the names into the
// payload, as DUMP does.
func (f *File) sharedNames(kind byte) {
	in := &f.in
	const explicit = 1 // the names come one by one
	if kind == typeHashRef {
		names := f.templates[in.length()]
		if names == nil {
			in.fail()
		}
		in.keep(noLimit, append([]byte{typeHashNames, explicit}, names...)...)
		r := reader{b: names}
		for n := r.length(); n > 0 && in.err == nil; n-- {
			in.passText()
		}
		f.payload(in.kept())
		return
	}
	values := in.text(nil)
	u := unpack(values)
	names := f.templates[uint64(u.number())]
	if u.bad || names == nil {
		in.fail()
	}
	f.payload(appendText(append([]byte{typeHashNamesPack, explicit}, names...), values))
}

// moduleValue names the type of a module's value.
func moduleValue(id uint64) string {
	name := moduleName(id)
	if name == "vectorset" {
		return "a vector set"
	}
	return "a value of the module type " + name
}
