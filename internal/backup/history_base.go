package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"

	"github.com/klauspost/compress/s2"

	"github.com/streamd/streamd/internal/bundles"
	"github.com/streamd/streamd/internal/objects"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/machine"
)

// Base is a state of a shard in a history. A restore begins with one, and replays the changes.
type Base struct {
	Name string `json:"-"` // of the object with the state
	Line
	Origin            // as in the Owner, whose record may get lost
	Cluster string    `json:"cluster"` // its id; "" for a single server
	Index   uint64    `json:"index"`   // of the last change in the state
	AtMS    int64     `json:"at_ms"`   // all changes in the state are older
	Slots   slots.Set `json:"slots"`
	Bytes   int64     `json:"bytes"` // of the state, before compression
	SHA256  string    `json:"sha256"`

	store objects.Store
	fault *ObjectError // why it cannot be used
}

func (b *Base) recordName() string { return b.baseName(b.Index, b.AtMS, baseKind) }

// Put stores the state, and then the record that makes it count. The caller has stored the bundles.
func (b *Base) Put(ctx context.Context, s objects.Store, state io.Reader) error {
	b.Name, b.store = b.baseName(b.Index, b.AtMS, stateKind), s
	w, err := s.Create(ctx, b.Name)
	if err != nil {
		return err
	}
	defer w.Abort()
	sum, packed := sha256.New(), s2.NewWriter(w, s2.WriterConcurrency(1), s2.WriterBlockSize(blockBytes))
	b.Bytes, err = io.Copy(io.MultiWriter(packed, sum), state)
	if closed := packed.Close(); err == nil {
		err = closed
	}
	if err == nil {
		err = w.Commit()
	}
	if err != nil && !errors.Is(err, objects.ErrExists) { // an earlier attempt got that far
		return err
	}
	b.SHA256 = hex.EncodeToString(sum.Sum(nil))
	return putOnce(ctx, s, b.recordName(), encodeRecord(b))
}

// State copies and verifies the state, and returns the bundles that it needs.
func (b *Base) State(ctx context.Context, to io.Writer) (names []bundles.Name, err error) {
	sum, out := sha256.New(), &watchedWriter{to: to}
	err = b.read(ctx, func(r io.Reader) (err error) {
		names, err = CopyState(io.MultiWriter(out, sum), r)
		if err == nil && hex.EncodeToString(sum.Sum(nil)) != b.SHA256 {
			err = errChecksum
		}
		return err
	})
	if out.err != nil {
		return nil, out.err
	}
	return names, err
}

// Bundles returns the bundles that the state needs. It reads only the beginning.
func (b *Base) Bundles(ctx context.Context) (names []bundles.Name, err error) {
	err = b.read(ctx, func(r io.Reader) (err error) {
		names, err = machine.SnapshotBundles(r)
		return err
	})
	return names, err
}

// read gives the state to use, whose errors count as damage unless the target has failed.
func (b *Base) read(ctx context.Context, use func(io.Reader) error) error {
	r, err := openObject(ctx, b.store, b.Name)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // it was only read
	in := &stickyReader{from: r}
	if err = use(s2.NewReader(in, s2.ReaderAllocBlock(4<<10))); in.err != nil {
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
