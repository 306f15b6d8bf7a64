package uploader

import (
	"cmp"
	"crypto/rand"
	"path/filepath"
	"sync"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/backup"
)

// OriginFile gives the single backups and the continuous backup of a data directory one origin.
type OriginFile struct {
	FS  aof.FS
	Dir string // the data directory

	mu sync.Mutex // guards the file
}

// Get returns the origin. cluster is the id of the cluster, "" for a single server, which gets a
// lineage with its first backup.
func (f *OriginFile) Get(cluster string) (backup.Origin, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	o, err := backup.LoadOrigin(f.FS, f.Dir)
	if err != nil || o.Lineage != "" {
		return o, err
	}
	o.Lineage = cluster
	if cluster != "" {
		return o, nil
	}
	id := identity{fs: f.FS, dir: filepath.Join(f.Dir, folder)}
	if err := id.read(); err != nil {
		return o, err
	}
	o.Lineage = cmp.Or(id.ID, rand.Text()) // the eras of release 0.4.0 have only this id
	return o, backup.SaveOrigin(f.FS, f.Dir, o)
}

// inherit adopts the origin of an era that this server has written, unless the server has an origin
// already.
func (f *OriginFile) inherit(owner backup.Owner) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if o, err := backup.LoadOrigin(f.FS, f.Dir); err != nil || o != (backup.Origin{}) {
		return err
	}
	owner.Lineage = cmp.Or(owner.Lineage, owner.ID)
	return backup.SaveOrigin(f.FS, f.Dir, owner.Origin)
}

// reset begins a new lineage.
func (f *OriginFile) reset(lineage string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return backup.SaveOrigin(f.FS, f.Dir, backup.Origin{Lineage: lineage})
}
