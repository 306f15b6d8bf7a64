package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/backup/objects"
)

// Reader reads one backup. It takes no lock, so the target may be read-only, or get another backup.
type Reader struct {
	Manifest
	Store objects.Store
}

// Open opens the backup with a number, or with 0 the newest.
func Open(ctx context.Context, store objects.Store, number int) (*Reader, error) {
	if number == 0 {
		all, err := Numbers(ctx, store)
		if err != nil {
			return nil, err
		}
		if len(all) == 0 {
			return nil, fmt.Errorf("%s has no complete backup: run `streamd backup` again", store)
		}
		number = all[len(all)-1]
	}
	m, err := readManifest(ctx, store, number)
	if err != nil {
		return nil, err
	}
	return &Reader{m, store}, nil
}

// State copies and verifies the state of one of Shards, and returns the bundles that it needs.
func (r *Reader) State(ctx context.Context, at int, to io.Writer) (names []bundles.Name, err error) {
	k, sum := keyed(r.Store), sha256.New()
	err = r.read(ctx, at, func(name string, stored io.Reader) error {
		if k.decrypts() {
			stored = io.TeeReader(stored, sum)
		} else {
			to = io.MultiWriter(to, sum)
		}
		plain, err := k.decrypt(name, stored)
		if err != nil {
			return damaged(name, err)
		}
		in := &stickyReader{from: plain}
		plain = in
		if !k.decrypts() {
			plain, err = r.unseal(ctx, name, in)
		}
		if err == nil {
			names, err = CopyState(to, plain)
		}
		return cmp.Or(damaged(name, in.err), err, r.checkSum(at, name, sum))
	})
	return names, err
}

// readBack verifies a stored state as far as that is possible without an identity, which the writer
// lacks.
func (r *Reader) readBack(ctx context.Context, at int, progress io.Writer) error {
	if !Encrypts(r.Store) {
		_, err := r.State(ctx, at, progress)
		return err
	}
	return r.read(ctx, at, func(name string, stored io.Reader) error {
		sum := sha256.New()
		_, err := io.Copy(io.MultiWriter(progress, sum), stored)
		return cmp.Or(err, r.checkSum(at, name, sum))
	})
}

// checkSum compares a hash with that in the manifest. The result of OpenOrphan has none.
func (r *Reader) checkSum(at int, name string, sum hash.Hash) error {
	if r.Version > 0 && hex.EncodeToString(sum.Sum(nil)) != r.Shards[at].SHA256 {
		return fmt.Errorf("%s is not the snapshot that the manifest names", objects.Path(r.Store, name))
	}
	return nil
}

// BundleObjects returns the objects of the bundles that the backup needs. It reads only the front
// of each state, and needs no identity.
func (r *Reader) BundleObjects(ctx context.Context) (all []string, err error) {
	for at := range r.Shards {
		if err := r.read(ctx, at, func(name string, stored io.Reader) error {
			list, err := readBundleList(stored, func(file io.Reader) (io.Reader, error) {
				return r.unseal(ctx, name, file)
			})
			all = append(all, list.objects()...)
			if errors.Is(err, errChecksum) {
				return damaged(name, err)
			}
			return err
		}); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// read passes the object of a state to use. An error of the store takes precedence over that of
// use.
func (r *Reader) read(ctx context.Context, at int, use func(name string, stored io.Reader) error) error {
	name := snapshotObject(r.Number, r.Shards[at].Group)
	from, err := r.Store.Open(ctx, name, 0)
	if errors.Is(err, os.ErrNotExist) {
		return &ObjectError{objects.Path(r.Store, name), err}
	} else if err != nil {
		return err
	}
	defer func() { _ = from.Close() }() // it was only read
	in := &stickyReader{from: from}
	err = use(name, in)
	return cmp.Or(in.err, err)
}

// unseal returns the state in a plain snapshot.
func (r *Reader) unseal(ctx context.Context, name string, file io.Reader) (io.Reader, error) {
	info, err := objects.Stat(ctx, r.Store, name)
	if err != nil {
		return nil, err
	}
	return aof.ReadSealed(file, info.Bytes, objects.Path(r.Store, name))
}

// OpenBundles opens the bundles of a data directory or of a target on this machine, for reading.
func OpenBundles(fs aof.FS, path string) (*bundles.Store, error) {
	dir, _ := Locate(path)
	return bundles.Open(fs, dir, bundles.Options{ReadOnly: true})
}
