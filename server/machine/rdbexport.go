package machine

import (
	"io"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/rdb"
)

// Export is an image for an RDB file. A snapshot that begins during its walk invalidates it.
//
// A slow reader must not prolong the walk. So the caller stores the small keys, which the walk
// copies, and the Export keeps the large values, which share their memory with the state.
type Export struct {
	*Image
	hasher *Machine // has only the seed
	taken  Taken
	large  []Frozen
}

// Export is Freeze for an Export. It returns nil while any other image is being walked.
func (m *Machine) Export() *Export {
	if m.image != nil || m.splitting {
		return nil
	}
	img := m.Freeze()
	img.yields = true
	return &Export{Image: img, hasher: &Machine{seed: m.seed}}
}

// TakeSmall is Take. It returns the encoded small keys, which are valid until the next call.
func (x *Export) TakeSmall() []byte {
	x.Take(&x.taken)
	x.large = append(x.large, x.taken.frozen...)
	return x.taken.encoded
}

// WriteKeys writes all keys after the walk. small has the results of TakeSmall. It needs no lock,
// may be repeated, and blocks on the disk for bundles.
func (x *Export) WriteKeys(w *rdb.Writer, small io.Reader) error {
	in := newSnapshotReader(small, nil)
	var f Frozen
	for w.Err() == nil {
		if _, err := in.r.Peek(1); err == io.EOF {
			break
		}
		in.hashed.reset()
		kind, db := ValueType(in.byte()), int(in.uvarint())
		in.object = Object{kind: kind, key: string(in.bytes())}
		in.object.deadlineMS = in.varint()
		if in.err == nil && (kind == 0 || kind > lastType) {
			return badSnapshot("a key has type %d", kind)
		}
		if in.err == nil {
			in.fail(valueTypes[kind].read(in, &in.object))
		}
		if in.err != nil {
			return in.failed()
		}
		f = in.object.view(db)
		x.write(w, &f)
	}
	for i := 0; i < len(x.large) && w.Err() == nil; i++ {
		x.write(w, &x.large[i])
	}
	return w.Err()
}

func (x *Export) write(w *rdb.Writer, f *Frozen) {
	k := rdb.Key{DB: f.db, Name: []byte(f.key), DeadlineMS: f.deadlineMS}
	for _, marks := range x.blessed {
		if marks.db == f.db {
			_, k.Blessed = btrees.Of(marks.names).Get(blessedName{x.hasher.hash(f.key), f.key})
		}
	}
	switch f.kind {
	case TypeString:
		w.Text(k, f.str)
	case TypeStream:
		w.Stream(k, f.stream, f.groups)
	default:
		expiring, ok := f.items.(Expiring)
		timed := ok && expiring.NextDue() != 0
		w.Collection(k, f.items.Len(), timed, valueTypes[f.kind].parts(f, &x.header.params))
	}
}
