package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"

	"github.com/klauspost/compress/s2"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/backup/objects"
)

// Base is a snapshot of a shard in a history. A restore begins with a base, and replays the changes
// after it.
type Base struct {
	Name string `json:"-"` // name of the object with the state
	Line
	Origin            // repeats the Owner's origin, because that record may get lost
	Cluster string    `json:"cluster"` // id of the cluster; "" for a single server
	Index   uint64    `json:"index"`   // index of the last change in the state
	AtMS    int64     `json:"at_ms"`   // all changes in the state are older
	Slots   slots.Set `json:"slots"`
	Bytes   int64     `json:"bytes"`  // size of the state before compression
	SHA256  string    `json:"sha256"` // "" if it is encrypted

	store objects.Store
	fault *ObjectError // why it cannot be used
}

func (b *Base) recordName() string { return b.baseName(b.Index, b.AtMS, baseKind) }

// Put stores the state, and then the record that commits it. The caller has stored the bundles.
func (b *Base) Put(ctx context.Context, s objects.Store, state io.Reader) error {
	b.Name, b.store = b.baseName(b.Index, b.AtMS, stateKind), s
	needs, state, err := PeekBundles(state)
	if err != nil {
		return err
	}
	sum := sha256.New()
	if !Encrypts(s) { // a hash of the plain state would confirm guesses
		state = io.TeeReader(state, sum)
	}
	pack := func(to io.Writer) (err error) {
		packed := s2.NewWriter(to, s2.WriterConcurrency(1), s2.WriterBlockSize(blockBytes))
		b.Bytes, err = io.Copy(struct{ io.Writer }{packed}, state) // hides ReadFrom, which accepts a truncated input
		return cmp.Or(err, packed.Close())
	}
	if err := objects.Write(ctx, s, b.Name, func(to io.Writer) error {
		return keyed(s).recipients.encrypt(to, b.Name, needs, pack)
	}); err != nil && !errors.Is(err, objects.ErrExists) { // it exists if an earlier attempt stored it
		return err
	}
	if !Encrypts(s) {
		b.SHA256 = hex.EncodeToString(sum.Sum(nil))
	}
	return putOnce(ctx, s, b.recordName(), encodeRecord(b))
}

// State copies and verifies the state, and returns the bundles that it needs.
func (b *Base) State(ctx context.Context, to io.Writer) (names []bundles.Name, err error) {
	k, sum, out := keyed(b.store), sha256.New(), &watchedWriter{to: to}
	err = b.read(ctx, func(stored io.Reader) error {
		packed, err := k.decrypt(b.Name, stored)
		if err != nil {
			return err
		}
		names, err = CopyState(io.MultiWriter(out, sum), unpackState(packed))
		if err == nil && !k.decrypts() && hex.EncodeToString(sum.Sum(nil)) != b.SHA256 {
			err = errChecksum
		}
		return err
	})
	if out.err != nil {
		return nil, out.err
	}
	return names, err
}

func unpackState(packed io.Reader) io.Reader { return s2.NewReader(packed, s2.ReaderAllocBlock(4<<10)) }

// Bundles returns the bundles that the state needs. It reads only the front, and needs no identity.
func (b *Base) Bundles(ctx context.Context) ([]bundles.Name, error) {
	list, err := b.bundleList(ctx)
	return list.names, err
}

// BundleObjects is Bundles, but returns the names of their objects.
func (b *Base) BundleObjects(ctx context.Context) ([]string, error) {
	list, err := b.bundleList(ctx)
	return list.objects(), err
}

func (b *Base) bundleList(ctx context.Context) (list bundleList, err error) {
	err = b.read(ctx, func(stored io.Reader) (err error) {
		list, err = readBundleList(stored, func(r io.Reader) (io.Reader, error) { return unpackState(r), nil })
		return err
	})
	return list, err
}

// read passes the object to use. Errors of use count as damage, unless the target has failed.
func (b *Base) read(ctx context.Context, use func(io.Reader) error) error {
	r, err := openObject(ctx, b.store, b.Name)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // it was only read
	in := &stickyReader{from: r}
	err = use(in)
	if in.err != nil {
		return in.err
	}
	return damaged(b.Name, err)
}

// watchedWriter remembers its error, so that a full disk is not taken for damage.
type watchedWriter struct {
	to  io.Writer
	err error
}

func (w *watchedWriter) Write(p []byte) (n int, err error) {
	if n, err = w.to.Write(p); err != nil {
		w.err = err
	}
	return n, err
}
