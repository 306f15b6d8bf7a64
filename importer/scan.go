package importer

import (
	"context"
	"fmt"
	"hash/maphash"
	"sync/atomic"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/server/origin"
)

// Scanner copies keys with SCAN and DUMP, from a source that lets nobody follow it. Each pass
// compares all keys with their copies, and copies those that differ.
type Scanner struct {
	*Verifier
	copier  *Copier
	deletes bool // the target had no keys at the beginning, so all there are copies
	looked  atomic.Int64
	refused map[scannedKey]uint64 // hashes of the values that were left out: they are not tried again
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

// Looked returns at how many keys of the source the present pass has looked. Any goroutine may ask.
func (s *Scanner) Looked() int64 { return s.looked.Load() }

// Pass copies what differs. It returns how many keys were copied or deleted on the target, and how
// many exist only there and were kept, because they may be no copies.
func (s *Scanner) Pass(ctx context.Context) (changed, kept int64, err error) {
	s.looked.Store(0)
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

// copy copies those of the keys that differ from their copies.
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
			s.copier.left(Left{db, key, images[i].refused.Error()})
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
