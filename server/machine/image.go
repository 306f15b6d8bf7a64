package machine

import (
	"errors"
	"io"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/stream"
)

// Image is the state at the moment of Freeze. The machine goes on: what it changes before the walk got there, it freezes for
// the image first.
//
// Owner: as the machine, whoever holds the executor's lock, until Step returned true. What Take returns is the taker's.
type Image struct {
	m      *Machine
	header header
	dbs    []*database // as they were numbered then
	db     int         // where the walk is
	cursor uint64
	walked bool
	spoilt bool
	yields bool  // to a later Freeze, see Export
	ready  Taken // not yet taken
	out    objectWriter
	object Object // of the packed key that is being encoded
	one    Frozen // the key that is being encoded

	blessed []blessedImage
	bundled []*Object // the streams with bundles that the walk has yet to take
	rollout uint32    // the newest change for all streams that it has
}

// Taken are keys of an image. They never change and need no lock.
type Taken struct {
	encoded []byte // small keys, as they are in a snapshot
	sums    sums   // of those
	frozen  []Frozen
}

// mostEncoded bounds the size of a key that is encoded as soon as the image has it. That is quicker
// than to freeze it, leaves no garbage, and the machine need not copy what it changes afterwards.
// Tests have less.
var mostEncoded int64 = 4 << 10

// Write appends to the encoded keys.
func (k *Taken) Write(b []byte) (int, error) {
	k.encoded = append(k.encoded, b...)
	return len(b), nil
}

// Frozen is a key as it was when the image was made. It never changes and needs no lock.
type Frozen struct {
	db         int
	key        string
	deadlineMS int64
	kind       ValueType
	form       uint8
	str        []byte
	stream     *stream.Stream
	groups     *groups.Set
	packed     []byte // both, as they are in a packedKey; nil: they are not packed
	items      Collection
}

// header is what an image tells besides keys.
type header struct {
	databases int
	lastMS    int64
	ops       uint64
	params    Params
	policies  string // encoded, "" none
	source    Source
	libraries string // encoded, "" none
	imports   importState
	slots     slotState
}

// Freeze starts an image of the present state, without a pause: it costs as much as there are databases. Call Step until it
// returns true, or Abandon. While one image is being walked there is no other: then Freeze returns nil.
// It does so during a Split too.
func (m *Machine) Freeze() *Image {
	if img := m.image; img != nil && img.yields {
		img.spoilt = true
		img.Abandon()
	}
	if m.image != nil || m.splitting {
		return nil
	}
	m.epoch++
	img := &Image{m: m, header: m.header(), dbs: append([]*database(nil), m.dbs...), rollout: m.rollout.last}
	for i, d := range m.dbs {
		d.frozen = i
	}
	img.blessed, img.bundled = m.freezeBlessed(), m.listBundled()
	m.image = img
	return img
}

func (m *Machine) header() header {
	return header{databases: len(m.dbs), lastMS: m.lastMS, ops: m.ops, params: m.params, policies: m.encodePolicies(), source: m.source, imports: m.imports,
		libraries: m.encodeLibraries(), slots: m.slots}
}

// freeze returns o as it is now, as a key of database db.
func (o *Object) freeze(db int) Frozen {
	f := Frozen{db: db, key: o.key, deadlineMS: o.deadlineMS, kind: o.kind, form: o.form}
	valueTypes[o.kind].freeze(o, &f)
	return f
}

// take adds o, which the walk has not reached, before it changes.
func (img *Image) take(o *Object) {
	if len(img.ready.encoded) > maxReadyBytes && o.counted > frozenBytes {
		img.ready.frozen = append(img.ready.frozen, o.freeze(o.home.frozen))
		return
	}
	img.add(o, o.home.frozen)
}

// Nobody takes the keys while a transaction runs. Beyond maxReadyBytes, copies of all that it
// deletes could fill the memory, so a key is frozen if it is larger than what that takes.
const (
	maxReadyBytes = 1 << 20
	frozenBytes   = 320
)

func (img *Image) add(o *Object, db int) {
	if o.counted > mostEncoded || o.kind == TypeStream && o.Stream.HasBundles() {
		img.ready.frozen = append(img.ready.frozen, o.freeze(db))
		return
	}
	img.encode(o, db)
}

// encode writes o, a small key, as it is in a snapshot.
func (img *Image) encode(o *Object, db int) {
	img.one = o.view(db)
	img.encodeOne()
}

func (img *Image) encodeOne() {
	k := &img.ready
	from := len(k.encoded)
	img.out.w = k
	img.out.write(&img.one)
	k.sums.add(xxh3.Hash128(k.encoded[from:]))
}

// addPacked adds a key that the walk has reached, unless the image has it.
func (img *Image) addPacked(p *packedKey) {
	o := &img.object
	value := p.unpackHead(o)
	switch {
	case o.epoch == img.m.epoch:
	case o.kind == TypeStream:
		img.one = o.view(img.db)
		img.one.packed = value
		img.encodeOne()
	default:
		valueTypes[o.kind].unpack(o, value)
		img.encode(o, img.db)
	}
}

// passed tells whether the walk has seen the keys with a hash.
func (img *Image) passed(d *database, hash uint64) bool {
	return d.frozen < img.db || d.frozen == img.db && hash < img.cursor
}

// streamSteps is how many small keys take as long as a stream.
const streamSteps = 4

// Step walks about budget keys further, fewer if they are streams, and tells whether all were seen.
// It is called between ops.
func (img *Image) Step(budget int) bool {
	if img.walked {
		return true
	}
	if img.m.RollingOut() {
		img.m.RollOut(budget) // then those streams that are packed have caught up
		return false
	}
	epoch := img.m.epoch
	budget = img.stepBundled(budget)
	for budget > 0 && img.db < len(img.dbs) {
		img.cursor = img.dbs[img.db].keys.visit(img.cursor, min(budget, bucketRoom), func(b *bucket, i int) {
			budget--
			if i >= len(b.entries) {
				img.addPacked(&b.packed[i-len(b.entries)])
				return
			}
			o := b.entries[i].o
			if o.kind == TypeStream {
				img.m.catchUp(o)
			}
			if o.epoch != epoch {
				o.epoch = epoch
				img.add(o, img.db)
				budget -= streamSteps - 1
			}
		})
		budget-- // so that a walk over empty buckets ends too
		if img.cursor == 0 {
			img.db++
		}
	}
	if img.db == len(img.dbs) {
		img.Abandon()
		return true
	}
	return false
}

// Abandon ends the walk: the machine no longer keeps anything for the image.
func (img *Image) Abandon() {
	img.walked, img.dbs, img.bundled = true, nil, nil
	if img.m.image == img {
		img.m.image = nil
		img.m.forgetChanges()
	}
}

// Spoilt tells that the state was replaced before all of it was walked: the image is not complete and never will be.
func (img *Image) Spoilt() bool { return img.spoilt }

// ReadyBytes returns the size of the encoded keys that the next Take gives.
func (img *Image) ReadyBytes() int { return len(img.ready.encoded) }

// Take gives keys what the image got since the last Take, and uses the room of what was in it.
// Taking between steps keeps little in memory; what is left after the last one is for Encode.
func (img *Image) Take(keys *Taken) {
	clear(keys.frozen)
	next := Taken{encoded: keys.encoded[:0], frozen: keys.frozen[:0]}
	if len(img.bundled) > 0 { // the first keys must have all bundles
		*keys = next
		return
	}
	*keys, img.ready = img.ready, next
}

var errNotWalked = errors.New("machine: image is not complete")

// Encode writes the whole image, when Step has returned true and nothing was taken. It needs no lock.
func (img *Image) Encode(w io.Writer) error {
	if !img.walked {
		return errNotWalked
	}
	e := NewEncoder(w, img)
	if err := e.Objects(&img.ready); err != nil {
		return err
	}
	return e.Close()
}
