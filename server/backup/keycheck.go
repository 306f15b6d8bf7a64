package backup

import (
	"cmp"
	"context"
	"fmt"
	"path"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/backup/objects"
)

// CheckIdentity returns an error if the store's identities do not fit the backup.
func (r *Reader) CheckIdentity(ctx context.Context) error {
	return checkIdentity(ctx, r.Store, snapshotObject(r.Number, r.Shards[0].Group))
}

// CheckIdentity returns an error if the store's identities do not fit the moment. After a change of
// recipients a base follows, so checking the last object of changes is enough.
func (p *Plan) CheckIdentity(ctx context.Context) error {
	var names []string
	for _, t := range p.Tracks {
		names = append(names, t.Base.Name)
		if len(t.stretches) > 0 {
			names = append(names, t.stretches[len(t.stretches)-1].name)
		}
	}
	return checkIdentity(ctx, p.Tracks[0].history.store, names...)
}

// UnlockBundles lets FetchBundle find encrypted bundles although no state was read. It returns an
// error if the store's identities fit none of them.
func UnlockBundles(ctx context.Context, s objects.Store) (refusal error) {
	k, tried := keyed(s), map[string]bool{bundles.Folder: true}
	for info, err := range s.List(ctx, bundles.Folder+"/") {
		if err != nil {
			return err
		}
		if folder := path.Dir(info.Name); !tried[folder] {
			err = k.probe(ctx, info.Name)
			tried[folder] = err == nil || LacksIdentity(err)
			if tried[folder] {
				refusal = cmp.Or(refusal, err)
			}
		}
	}
	if len(k.opened) > 0 {
		return nil
	}
	return cmp.Or(refusal, RefusePlain(ctx, s))
}

// RefusePlain returns an error if identities were given for a plain target.
func RefusePlain(ctx context.Context, s objects.Store) error {
	if !keyed(s).decrypts() {
		return nil
	}
	if plain, err := exists(ctx, s, aof.BackupMark); !plain {
		return err
	}
	return fmt.Errorf("%s is not encrypted: leave out --identity", s)
}

// checkIdentity returns an error if the store's identities cannot decrypt the named objects. It
// ignores missing and damaged objects, because the restore may not need them.
func checkIdentity(ctx context.Context, s objects.Store, names ...string) error {
	for _, name := range names {
		if err := keyed(s).probe(ctx, name); LacksIdentity(err) {
			return err
		} else if err == nil && !keyed(s).decrypts() {
			break // the target is plain
		}
	}
	return RefusePlain(ctx, s)
}

// probe decrypts the front of an object.
func (k *keyedStore) probe(ctx context.Context, name string) error {
	r, err := k.Open(ctx, name, 0)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // it was only read
	_, err = k.decrypt(name, r)
	return err
}
