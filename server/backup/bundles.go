package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"syscall"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/backup/objects"
)

// BundleObject returns the name of a bundle in a plain target.
func BundleObject(name bundles.Name) string { return bundleObject("", name) }

// bundleObject returns the object name of a bundle. Each set of recipients has its own folder, so
// that a new key needs no old object.
func bundleObject(key string, name bundles.Name) string {
	return path.Join(bundles.Folder, key, bundles.FileName(name))
}

// StoredBundles returns the sizes of the bundles in a target, by the names of their objects.
func StoredBundles(ctx context.Context, store objects.Store) (map[string]int64, error) {
	sizes := map[string]int64{}
	for info, err := range store.List(ctx, bundles.Folder+"/") {
		if err != nil {
			return nil, err
		}
		sizes[info.Name] = info.Bytes
	}
	return sizes, nil
}

// storedBundle is one copy of a bundle in a target.
type storedBundle struct {
	store  *keyedStore
	name   bundles.Name
	object string
}

func (b storedBundle) path() string { return objects.Path(b.store, b.object) }

// damageError wraps a reason in a *bundles.DamageError, unless the reason is nil or a missing
// identity.
func (b storedBundle) damageError(reason error) error {
	if reason == nil || LacksIdentity(reason) {
		return reason
	}
	return &bundles.DamageError{Part: bundles.Part{Name: b.name, Block: bundles.Head}, File: b.path(), Err: reason}
}

func isDamage(err error) bool { return errors.As(err, new(*bundles.DamageError)) }

// read passes the stored bytes to use. A missing object or a bad sector counts as damage.
func (b storedBundle) read(ctx context.Context, offset int64, use func(io.Reader) error) error {
	r, err := b.store.Open(ctx, b.object, offset)
	if err == nil {
		defer func() { _ = r.Close() }() // it was only read
		from := &stickyReader{from: r}
		err = use(from)
		if from.err == nil {
			return err
		}
		err = from.err
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.EIO) {
		return b.damageError(err)
	}
	return err
}

// readFile is like read, but passes the decrypted bytes.
func (b storedBundle) readFile(ctx context.Context, use func(io.Reader) error) error {
	return b.read(ctx, 0, func(stored io.Reader) error {
		plain, err := b.store.decrypt(b.object, stored)
		if err != nil {
			return b.damageError(err)
		}
		from := &stickyReader{from: plain}
		err = use(from)
		return cmp.Or(b.damageError(from.err), err)
	})
}

func (b storedBundle) check(ctx context.Context) error {
	if b.store.recipients != nil {
		return b.read(ctx, 0, func(r io.Reader) error { return b.damageError(verifyEnvelope(r)) })
	}
	return b.readFile(ctx, func(r io.Reader) error { return bundles.VerifyCopy(b.name, b.path(), r, false) })
}

// CheckBundle verifies the checksums of a stored bundle. The error is a *bundles.DamageError if the
// bundle is missing or any copy is bad, but not if the store cannot be reached.
func CheckBundle(ctx context.Context, store objects.Store, name bundles.Name) (missing error) {
	k := keyed(store)
	for at, object := range k.bundleCopies(name) {
		switch err := (storedBundle{k, name, object}).check(ctx); {
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return err
		case err == nil || at == 0:
			missing = err
		}
	}
	return missing
}

// FetchBundle installs the first good copy of a bundle. It reports damage as CheckBundle does.
func FetchBundle(ctx context.Context, store objects.Store, name bundles.Name, to *bundles.Store) (first error) {
	k := keyed(store)
	for _, object := range k.bundleCopies(name) {
		b := storedBundle{k, name, object}
		err := b.readFile(ctx, func(r io.Reader) error { return to.Install(name, r) })
		if errors.Is(err, bundles.ErrBadCopy) { // the check names the block
			err = cmp.Or(b.check(ctx), b.damageError(err))
		}
		if !isDamage(err) {
			return err
		}
		first = cmp.Or(first, err)
	}
	return first
}

// FetchDamaged installs a bad bundle as it is, for the sake of its good blocks.
func FetchDamaged(ctx context.Context, store objects.Store, name bundles.Name, to *bundles.Store) error {
	k := keyed(store)
	if fsys, dir, ok := objects.Local(k.Store); ok && !k.decrypts() { // read beyond a bad sector
		from := bundles.New(fsys, dir, bundles.Options{ReadOnly: true})
		defer from.Close()
		return to.InstallDamaged(name, from)
	}
	for _, object := range k.bundleCopies(name) {
		if err := (storedBundle{k, name, object}).read(ctx, 0, func(r io.Reader) error {
			if k.decrypts() {
				r = bytes.NewReader(k.identities.decryptDamaged(object, r))
			}
			return to.InstallUnverified(name, r)
		}); !isDamage(err) {
			return err
		}
	}
	return nil
}
