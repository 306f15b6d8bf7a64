package need

import (
	"cmp"
	"hash/maphash"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
)

const (
	// referenceBytes is what a reply needs to refer to a text, and imageBytes to a collection.
	referenceBytes   = 56
	imageBytes       = 400
	streamImageBytes = 1 << 10
	// headBytes is the part of imageBytes that the deletion of its key gives back.
	headBytes = 240
	// versionBytes is about how much of a collection a write copies because an image shares it.
	versionBytes = 8 << 10
	// IndexShare is the part of a sorted set that it copies besides: the index of its pages.
	IndexShare = 1024
	// packedBytes is the assumed size of a packed collection.
	packedBytes = 512
)

// Transaction estimates the replies and results of a transaction from the data as it is before
// that. It cannot foresee those of scripts, or of commands on values that the transaction itself
// makes.
type Transaction struct {
	Peak       int64 // the most bytes that it needs at once
	PeakResult int64 // the largest result of a write, which followers need too
	Changed    int   // keys, of which a snapshot may have to keep the old values
	Gaps       int   // in its reply

	bytes   int64
	shared  map[uint64]sharing // by the hash of a key that a reply refers to
	stored  map[string]int64   // large results by their keys
	scratch resp.Writer
	query   machine.Op
}

// sharing says how a reply refers to a key.
type sharing struct {
	textBytes int32 // 0: by an image
	shrunk    bool  // the key has lost elements since
}

var keySeed = maphash.MakeSeed()

// NewTransaction begins an estimate for a reply with that resp.Writer.Piece.
func NewTransaction(piece int) *Transaction {
	return &Transaction{
		shared:  map[uint64]sharing{},
		stored:  map[string]int64{},
		scratch: resp.Writer{Buf: make([]byte, piece), Piece: piece},
	}
}

// IsLarge reports whether the op asks for its result, and may be refused.
func (r Request) IsLarge() bool { return r.Bytes() >= room.MinAskedBytes && !r.Frees() }

// Add counts the next op, and runs it if it is a query. lends is the resp.Writer.Lends of its
// reply.
func (t *Transaction) Add(r Request, work room.Work, lends bool) {
	t.scratch.Lends = lends
	switch op := r.Op; {
	case r.IsLarge():
		t.addResult(r)
	case op.Kind.Writes():
		t.addWrite(r, work == room.Deletions)
	case op.Kind.ReadsEntries() && r.Machine.HasBundles():
		t.addGap(r, r.firstKey(), 0)
	default:
		t.addQuery(r)
	}
	t.Peak = max(t.Peak, t.bytes)
}

func (t *Transaction) addResult(r Request) {
	op, size := r.Op, r.Bytes()
	key := string(op.Destination())
	if key == "" {
		key = string(op.Key)
	}
	t.Peak = max(t.Peak, t.bytes-t.stored[key]+size)
	kept := size / 9 * 4 // see appended
	switch {
	case op.Kind == machine.Dump:
		t.bytes += size
	case op.Kind.Writes():
		t.PeakResult = max(t.PeakResult, size)
		t.bytes += kept - t.stored[key]
		t.stored[key] = kept
	default:
		t.bytes += kept
	}
}

// addWrite leaves out the replies of pops, which take the place of the elements.
func (t *Transaction) addWrite(r Request, shrinks bool) {
	switch op := r.Op; {
	case op.Kind == machine.Del:
		for _, key := range op.Args {
			t.addDeletion(r, key)
		}
		t.Changed += len(op.Args)
		return
	case op.Kind == machine.XReadGroup, op.Kind == machine.XClaim, op.Kind == machine.XAutoClaim:
		t.bytes += streamImageBytes
		return
	case op.Kind == machine.GetEx, op.Kind == machine.GetDel, op.Kind == machine.Set && op.Flags&machine.SetGet != 0:
		t.addAsQuery(r, machine.Get, nil)
	case op.Kind == machine.HashExpire && op.Flags&machine.HashValued != 0:
		t.addAsQuery(r, machine.HashMGet, op.Args)
	case op.Kind == machine.ListMove:
		t.addAsQuery(r, machine.LIndex, firstIndex)
		return
	}
	t.Changed++
	t.addChange(r, shrinks)
}

var firstIndex = [][]byte{[]byte("0")}

// addAsQuery counts the reply to a write by a query of its key that has the same reply.
func (t *Transaction) addAsQuery(r Request, kind machine.Kind, args [][]byte) {
	t.query.Kind = kind
	t.query.DB = r.Op.DB
	t.query.Key = r.firstKey()
	t.query.Args = args
	r.Op = &t.query
	t.addQuery(r)
}

// addChange counts what a write copies because a reply refers to its key.
func (t *Transaction) addChange(r Request, shrinks bool) {
	key := r.firstKey()
	hash := maphash.Bytes(keySeed, key)
	how, shared := t.shared[hash]
	if !shared {
		return
	}
	switch kind, o := r.Op.Kind, r.at(key); {
	case kind == machine.Set, kind == machine.GetDel:
	case shrinks && (how.textBytes > 0 || r.copiesLittle(o)):
		how.shrunk = true
		t.shared[hash] = how
		return
	case o == nil: // any change of a packed key copies it
		t.bytes += cmp.Or(int64(how.textBytes), packedBytes)
	case kind == machine.GetEx, kind == machine.ExpireAt, kind == machine.Persist, kind == machine.Rename:
		return
	default:
		t.bytes += r.version(key)
	}
	delete(t.shared, hash)
}

// copiesLittle reports whether a deletion takes from a list, a stream or a packed key, or leaves
// nothing.
func (r Request) copiesLittle(o *machine.Object) bool {
	if o == nil || o.Items == nil || o.Type() == machine.TypeList {
		return true
	}
	n := int64(len(r.Op.Args))
	if r.Frees() {
		n, _ = r.selected(r.Op.Key)
	}
	return n >= int64(o.Items.Len())
}

// addDeletion subtracts only large values, because small ones may leave nothing but holes.
func (t *Transaction) addDeletion(r Request, key []byte) {
	size, seen := t.stored[string(key)]
	if !seen {
		size = r.sizeAt(key)
	}
	switch how, shared := t.shared[maphash.Bytes(keySeed, key)]; {
	case shared && how.textBytes == 0:
		t.bytes -= headBytes
	case !shared && (seen || size >= room.MinAskedBytes):
		t.bytes -= size
		t.stored[string(key)] = 0
	}
}

// addQuery answers a query into a reply that is full already, as that of a long transaction is.
func (t *Transaction) addQuery(r Request) {
	w, m := &t.scratch, r.Machine
	w.Buf = w.Buf[:w.Piece]
	w.Gaps = w.Gaps[:0]
	observer := m.Observer
	m.Observer, m.NoTouch = nil, true
	m.Query(r.Op, w, r.NowMS)
	m.Observer, m.NoTouch = observer, false
	t.bytes += int64(w.Len() - w.Piece)
	for i, gap := range w.Gaps {
		switch text, isText := gap.Rest.(*resp.Bytes); {
		case !isText:
			t.addGap(r, r.firstKey(), 0)
		case r.Op.Kind == machine.Dump:
			t.bytes += int64(text.Size())
		case r.Op.Kind == machine.MGet:
			t.addGap(r, r.Op.Args[i], text.Size())
		default:
			t.addGap(r, r.firstKey(), text.Size())
		}
	}
}

// addGap counts a part of a reply that shares a text, or else an image, with a key.
func (t *Transaction) addGap(r Request, key []byte, textBytes int) {
	t.Gaps++
	switch {
	case textBytes > 0:
		t.bytes += referenceBytes
	case r.Op.Kind.ReadsEntries() && r.Op.Kind != machine.Dump:
		t.bytes += streamImageBytes
	default:
		t.bytes += imageBytes
	}
	hash := maphash.Bytes(keySeed, key)
	if t.shared[hash].shrunk && r.Op.Kind != machine.LIndex { // a pop copies no element
		t.bytes += r.version(key)
	}
	t.shared[hash] = sharing{textBytes: int32(textBytes)}
}

// version returns how much of the value at key a write copies if a reply refers to it.
func (r Request) version(key []byte) int64 {
	size := int64(versionBytes)
	if o := r.at(key); o != nil && o.Type() == machine.TypeZSet {
		size += versionBytes + o.Items.SizeBytes()/IndexShare
	}
	return max(min(size, r.sizeAt(key)), r.textLen(key), imageBytes)
}

func (r Request) firstKey() []byte {
	if (r.Op.Key == nil || r.Op.Kind == machine.ListMove) && len(r.Op.Args) > 0 {
		return r.Op.Args[0]
	}
	return r.Op.Key
}
