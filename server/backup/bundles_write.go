package backup

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/backup/objects"
)

var errLength = errors.New("it has the wrong length")

// bundleWriter adds bundles to a target. Its methods may run at the same time.
type bundleWriter struct {
	ctx    context.Context
	store  *keyedStore
	stored map[string]int64 // result of StoredBundles when the backup began
}

// UploadBundles copies the bundles that a target lacks, or has with a wrong length.
func UploadBundles(ctx context.Context, store objects.Store, names []bundles.Name, from *bundles.Store) error {
	return uploadBundles(ctx, store, names, from, false)
}

// RepairBundles is UploadBundles, but reads the copies in the target, and so finds changed bytes
// too.
func RepairBundles(ctx context.Context, store objects.Store, names []bundles.Name, from *bundles.Store) error {
	return uploadBundles(ctx, store, names, from, true)
}

func uploadBundles(ctx context.Context, store objects.Store, names []bundles.Name, from *bundles.Store, read bool) error {
	stored, err := StoredBundles(ctx, store)
	if err != nil {
		return err
	}
	w := bundleWriter{ctx, keyed(store), stored}
	return Each(names, func(_ int, name bundles.Name) error {
		needed, err := w.NeedsByLength(name, from.FileBytes(name))
		if read && err == nil && !needed {
			needed, err = w.Needs(name)
		}
		if err != nil || !needed {
			return err
		}
		f, err := from.OpenHealed(ctx, name)
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }() // it was only read
		return w.replace(name, func(to io.Writer) error {
			return bundles.VerifyCopy(name, from.Path(name), io.TeeReader(f, to), false)
		})
	})
}

func (w *bundleWriter) bundle(name bundles.Name) storedBundle {
	return storedBundle{w.store, name, bundleObject(w.store.recipients.ID(), name)}
}

// Had reports whether the target had a bundle, good or bad, when the backup began.
func (w *bundleWriter) Had(name bundles.Name) bool {
	_, had := w.stored[w.bundle(name).object]
	return had
}

// Needs reports whether the target lacks a good copy of a bundle. It reads the whole copy.
func (w *bundleWriter) Needs(name bundles.Name) (bool, error) {
	if !w.Had(name) {
		return true, w.ctx.Err()
	}
	return damageIn(w.bundle(name).check(w.ctx))
}

// NeedsByLength reports whether the target's copy of a bundle is missing or truncated. fileBytes is
// the size of the server's file, or 0. A different size proves nothing, because the compression may
// differ. In that case NeedsByLength reads the expected length from the copy, which costs one small
// read.
func (w *bundleWriter) NeedsByLength(name bundles.Name, fileBytes int64) (bool, error) {
	b := w.bundle(name)
	switch size := w.stored[b.object]; {
	case size <= footerBytes:
		return true, w.ctx.Err()
	case fileBytes > 0 && size == w.store.recipients.storedBytes(b.object, fileBytes):
		return false, w.ctx.Err()
	default:
		return damageIn(b.checkLength(w.ctx, size))
	}
}

// damageIn reports whether err is about damage, and returns any other error.
func damageIn(err error) (bool, error) {
	if isDamage(err) {
		return true, nil
	}
	return false, err
}

func (b storedBundle) checkLength(ctx context.Context, size int64) error {
	var offset int64
	told := func(r io.Reader) (int64, error) { return bundles.ReadFileBytes(b.name, r) }
	if b.store.recipients != nil {
		offset, told = size-footerBytes, func(r io.Reader) (length int64, err error) {
			err = binary.Read(r, binary.LittleEndian, &length)
			return length + footerBytes, err
		}
	}
	return b.read(ctx, offset, func(r io.Reader) error {
		length, err := told(r)
		if err == nil && length != size {
			err = errLength
		}
		return b.damageError(err)
	})
}

// replace stores the output of fill, and deletes a damaged copy once the good one has arrived. It
// accepts the copy of another writer, because the name stands for the content.
func (w *bundleWriter) replace(name bundles.Name, fill func(io.Writer) error) error {
	b := w.bundle(name)
	if err := objects.Write(w.ctx, w.store, b.object, func(to io.Writer) error {
		if err := w.store.recipients.encrypt(to, b.object, nil, fill); err != nil || !w.Had(name) {
			return err
		}
		if err := w.store.Delete(w.ctx, b.object); err != nil {
			return fmt.Errorf("%s is damaged, and must be deleted to be sent again: %w", b.path(), err)
		}
		return nil
	}); !errors.Is(err, objects.ErrExists) {
		return err
	}
	return nil
}

// AddBundle verifies and stores a bundle that the target needs.
func (w *bundleWriter) AddBundle(name bundles.Name, from io.Reader) error {
	return w.replace(name, func(to io.Writer) error {
		err := bundles.VerifyCopy(name, bundles.FileName(name), io.TeeReader(from, to), true)
		if bad, ok := errors.AsType[*bundles.DamageError](err); ok {
			return fmt.Errorf("%s: %w: %w", bad.File, bundles.ErrBadCopy, bad.Err)
		}
		return err
	})
}

// CopyBundle calls the function CopyBundle for a bundle that the target needs.
func (w *bundleWriter) CopyBundle(name bundles.Name, from ...*bundles.Store) error {
	return firstGood(name, from, w.AddBundle)
}

// AddDamaged stores what can be read of a bad file, unless the target has a copy.
func (w *bundleWriter) AddDamaged(name bundles.Name, from *bundles.Store) error {
	return from.ReadDamaged(name, func(r io.Reader) error {
		object := w.bundle(name).object
		data, err := io.ReadAll(r)
		if err == nil {
			data, err = encryptData(w.store, object, data)
		}
		if err != nil {
			return err
		}
		if w.store.recipients != nil { // a later backup has no other way to see the damage
			clear(data[len(data)-footerBytes:])
		}
		return putOnce(w.ctx, w.store, object, data)
	})
}
