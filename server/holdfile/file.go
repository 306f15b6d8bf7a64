package holdfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"sync"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/machine"
)

const magic = "STREAMDH"

// File has the holds of all shards of a node. Any goroutine may use it.
type File struct {
	fs  aof.FS
	dir string

	mu     sync.Mutex             // guards shards, and the file on disk
	shards map[int][]machine.Hold // as they are on disk
}

// record is a hold as it is stored.
type record struct {
	Shard   uint16       `json:"shard"`
	DB      uint32       `json:"db"`
	Key     []byte       `json:"key"`
	Work    machine.Work `json:"work"`
	Cause   string       `json:"cause"`
	SinceMS int64        `json:"since_ms"`
	Ops     uint64       `json:"ops"`
	LastMS  int64        `json:"last_ms"`
	Deleted bool         `json:"deleted,omitempty"`
}

// Open reads the holds of a data directory, which need not exist. After an error the File can be
// used, and has no holds.
func Open(fsys aof.FS, dir string) (*File, error) {
	f := &File{fs: fsys, dir: dir, shards: map[int][]machine.Hold{}}
	body, err := aof.LoadFile(fsys, dir, aof.HoldsName, magic, math.MaxInt32/2)
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	if err != nil {
		return f, err
	}
	var records []record
	if err := json.Unmarshal(body, &records); err != nil {
		return f, &aof.DamageError{File: aof.HoldsName, Reason: err.Error()}
	}
	for _, r := range records {
		f.shards[int(r.Shard)] = append(f.shards[int(r.Shard)], machine.Hold{
			DB: int(r.DB), Key: string(r.Key), Work: r.Work, Cause: r.Cause, SinceMS: r.SinceMS,
			Ops: r.Ops, LastMS: r.LastMS, Deleted: r.Deleted,
		})
	}
	return f, nil
}

// Of returns the holds of a shard. The caller must not change them.
func (f *File) Of(shard int) []machine.Hold {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.shards[shard]
}

// Keys returns the holds of all shards, without those of deleted keys.
func (f *File) Keys() (list []machine.Hold) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, shard := range slices.Sorted(maps.Keys(f.shards)) {
		list = append(list, f.shards[shard]...)
	}
	return slices.DeleteFunc(list, func(h machine.Hold) bool { return h.Deleted })
}

// Set replaces the holds of a shard, durably. It writes nothing if they are the same.
func (f *File) Set(shard int, list []machine.Hold) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.set(shard, list)
}

// Add adds holds to those of a shard, durably. Each replaces an earlier hold of its key.
func (f *File) Add(shard int, more []machine.Hold) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	list := slices.Clone(f.shards[shard])
	for _, h := range more {
		list = slices.DeleteFunc(list, func(old machine.Hold) bool { return old.Is(h.DB, h.Key) })
		list = append(list, h)
	}
	return f.set(shard, list)
}

func (f *File) set(shard int, list []machine.Hold) error {
	if slices.Equal(list, f.shards[shard]) {
		return nil
	}
	next := maps.Clone(f.shards)
	next[shard] = list
	if err := f.write(next); err != nil {
		return fmt.Errorf("store the keys on hold: %w", err)
	}
	f.shards = next
	return nil
}

// write replaces the file, or removes it if there are no holds.
func (f *File) write(shards map[int][]machine.Hold) error {
	var records []record
	for _, shard := range slices.Sorted(maps.Keys(shards)) {
		for _, h := range shards[shard] {
			records = append(records, record{
				Shard: uint16(shard), DB: uint32(h.DB), Key: []byte(h.Key), Work: h.Work, Cause: h.Cause,
				SinceMS: h.SinceMS, Ops: h.Ops, LastMS: h.LastMS, Deleted: h.Deleted,
			})
		}
	}
	if len(records) == 0 {
		err := f.fs.Remove(filepath.Join(f.dir, aof.HoldsName))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return f.fs.SyncDir(f.dir)
	}
	body, err := json.Marshal(records)
	if err != nil {
		return err
	}
	return aof.SaveFile(f.fs, f.dir, aof.HoldsName, magic, body)
}
