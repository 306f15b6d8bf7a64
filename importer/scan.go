package importer

import (
	"context"
	"fmt"
	"hash/maphash"
	"sync/atomic"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/server/origin"
)

// Scanner copies keys with SCAN and DUMP, from a source that forbids replication. Each pass
// compares all keys with their copies, and copies the keys that differ.
type Scanner struct {
	*Verifier
	copier  *Copier
	deletes bool // the target was empty at the start, so all its keys are copies and may be deleted
	looked  atomic.Int64
	refused map[scannedKey]uint64 // hashes of left-out values, so that they are not tried again
}

// scannedKey is a key of the source.
type scannedKey struct {
	db  int
	key string
}

// NewScanner returns a Scanner of the chosen keys. left is called for each key that is left out.
func NewScanner(from, to *Place, choice Selection, left func(Left)) (*Scanner, error) {
	s := &Scanner{Verifier: NewVerifier(from, to, choice), refused: map[scannedKey]uint64{}}
	s.copier = NewCopier(to, choice, func(l Left) {
		s.refused[scannedKey{l.DB, string(l.Key)}] = 0 // until copy knows the hash
		left(l)
	})
	keys, err := to.Keys(Selection{})
	if err != nil {
		return nil, err
	}
	s.deletes = keys == 0
	return s, nil
}

// Looked returns how many source keys the current pass has examined. It is safe to call from any
// goroutine.
func (s *Scanner) Looked() int64 { return s.looked.Load() }

// Pass copies the keys that differ. changed counts the keys that were copied or deleted on the
// target. kept counts the keys that exist only on the target and were not deleted, because they may
// not come from the source.
func (s *Scanner) Pass(ctx context.Context) (changed, kept int64, err error) {
	s.looked.Store(0)
	changed, left, err := CopyLibraries(s.from, s.to, false)
	if err != nil {
		return changed, 0, err
	}
	for _, l := range left {
		s.copier.left(l)
	}
	err = s.walk(ctx, s.from, s.choice.target, s.inBatches(func(db, other int, keys [][]byte) error {
		n, err := s.copy(db, other, keys)
		changed += n
		return err
	}))
	if err != nil {
		return changed, kept, err
	}
	err = s.walk(ctx, s.to, s.choice.source, func(db, other int, keys [][]byte) error {
		found, err := s.from.have(other, keys)
		if err != nil {
			return err
		}
		for i, key := range keys {
			switch to := s.copier.pipes[s.to.of(key)]; {
			case found[i]:
			case !s.deletes:
				kept++
			default:
				changed++
				if _, err := to.ask([]byte("DEL"), key); err != nil {
					return err
				}
			}
		}
		return nil
	})
	return changed, kept, err
}

// copy compares the given keys with their copies, and copies the keys that differ.
func (s *Scanner) copy(db, other int, keys [][]byte) (changed int64, err error) {
	images, err := s.from.images(db, keys)
	if err != nil {
		return 0, err
	}
	copies, err := s.to.images(other, keys)
	if err != nil {
		return 0, err
	}
	s.looked.Add(int64(len(keys)))
	before := s.copier.Keys()
	for i, key := range keys {
		name := scannedKey{db, string(key)}
		if value, known := s.refused[name]; known && value == maphash.Bytes(s.seed, images[i].payload) {
			continue
		}
		delete(s.refused, name)
		if images[i].refused != nil {
			s.copier.left(Left{db, key, images[i].refused.Error(), false})
			continue
		}
		if images[i].payload == nil || difference(images[i], copies[i], s.exact()) == "" {
			continue
		}
		part := &rdb.Part{DB: db, Key: key, Payload: images[i].payload, DeadlineMS: images[i].deadlineMS}
		if err := s.copier.Take(&origin.Item{Part: part}); err != nil {
			return s.copier.Keys() - before, fmt.Errorf("copy a key: %w", err)
		}
	}
	err = s.copier.drain()
	for i, key := range keys {
		name := scannedKey{db, string(key)}
		if _, refused := s.refused[name]; refused {
			s.refused[name] = maphash.Bytes(s.seed, images[i].payload)
		}
	}
	return s.copier.Keys() - before, err
}
