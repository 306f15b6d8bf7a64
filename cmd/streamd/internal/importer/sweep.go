package importer

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/server/machine"
)

// Swept says what happened to the keys that only the target has.
type Swept struct {
	Deleted int64  // copies of keys that the source no longer has
	Own     Skips  // keys that do not come from the source, and stay
	Left    []Left // keys that stay although they are, or may be, such copies
}

// sweep deletes the copies of keys that the source no longer has, unless they were changed on the
// target. have reports which keys the source has in a database.
func (r *record) sweep(ctx context.Context, choice Selection, have func(db int, keys [][]byte) ([]bool, error)) (s Swept, err error) {
	if err := r.to.Reopen(); err != nil { // the connections were idle, and other nodes may lead now
		return s, err
	}
	v := Verifier{choice: choice}
	reset := func() { s = Swept{Deleted: s.Deleted} }
	err = v.walkWithRetry(ctx, r.to, choice.source, reset, func(db, from int, keys [][]byte) error {
		found, err := have(from, keys)
		if err != nil {
			return err
		}
		bySlot := map[int][][]byte{}
		for i, key := range keys {
			id := keyHash(from, db, key)
			_, known := r.keys[id]
			r.keep(id)
			switch {
			case found[i]:
			case known && r.to.Sharded():
				bySlot[machine.Slot(key)] = append(bySlot[machine.Slot(key)], key)
			case known:
				bySlot[0] = append(bySlot[0], key)
			case r.stored:
				s.Own.Add(Left{DB: db, Key: key})
			default:
				s.Left = append(s.Left, Left{DB: db, Key: key, Reason: "only the target has it, " +
					"and without XIMPORT there it cannot be identified as an old copy"})
			}
		}
		for _, stale := range bySlot {
			if err := r.deleteCopies(&s, from, db, stale); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return s, err
	}
	return s, r.endPass(choice == Selection{})
}

// deleteCopies deletes the keys that have not changed since they were copied. The keys must fit
// into one transaction. WATCH protects the writes of clients between the comparison and the
// deletion.
func (r *record) deleteCopies(s *Swept, from, db int, keys [][]byte) error {
	for batchSize := len(keys); len(keys) > 0; {
		count, err := r.to.fitting(db, keys[:min(batchSize, len(keys))])
		if err != nil {
			return err
		}
		n, batch := r.to.Of(keys[0]), keys[:count]
		if _, err := n.Do(withKeys("WATCH", batch)...); err != nil {
			return err
		}
		images, err := r.to.images(db, batch)
		if err != nil {
			return err
		}
		var same, changed [][]byte
		for i, key := range batch {
			if err := images[i].large.hashAll(); err != nil && !damaged(err) {
				return err
			}
			if r.unchanged(keyHash(from, db, key), images[i]) {
				same = append(same, key)
			} else if images[i].payload != nil || images[i].refused != nil {
				changed = append(changed, key)
			}
		}
		switch done, err := deleteWatched(n, same); {
		case err != nil:
			return err
		case !done && count > 1: // find the key that a client writes to
			batchSize = 1
			continue
		case !done:
			same, changed = nil, batch
		}
		for _, key := range same {
			r.forget(keyHash(from, db, key))
		}
		for _, key := range changed {
			s.Left = append(s.Left, Left{
				DB:     db,
				Key:    key,
				Reason: "the source no longer has it, but its copy was changed on the target, and stays",
			})
		}
		s.Deleted, keys = s.Deleted+int64(len(same)), keys[count:]
	}
	return nil
}

// deleteWatched deletes keys unless a watched key has changed, and reports whether it did.
func deleteWatched(n *connect.Conn, keys [][]byte) (bool, error) {
	if len(keys) == 0 {
		_, err := n.Do("UNWATCH")
		return true, err
	}
	if _, err := n.Do("MULTI"); err != nil {
		return false, err
	}
	_, refusal := n.Do(withKeys("DEL", keys)...)
	v, err := n.Do("EXEC")
	err = cmp.Or(refusal, err)
	if err != nil {
		return false, fmt.Errorf("delete keys that the source no longer has: %w", err)
	}
	return !v.IsNull(), nil
}

func withKeys(name string, keys [][]byte) []string {
	words := slices.Grow([]string{name}, len(keys))
	for _, key := range keys {
		words = append(words, string(key))
	}
	return words
}

// Record makes the Copier note on the target which keys it copies from a source, for Sweep and for
// later runs. Call it before the first key.
func (c *Copier) Record(from *Place) (err error) {
	c.record, err = openRecord(from, c.to)
	return err
}

// Sweep deletes the keys that earlier runs have copied and that this Copier has not met. It also
// stores the libraries. Call it after all snapshots of the source.
func (c *Copier) Sweep(ctx context.Context) (Swept, error) {
	if _, err := c.mirrorLibraries(c.libraries, true); err != nil {
		return Swept{}, err
	}
	r := c.record
	if !r.inUse {
		return Swept{}, r.flush()
	}
	return r.sweep(ctx, c.choice, func(db int, keys [][]byte) ([]bool, error) {
		to, _ := c.choice.target(db)
		found := make([]bool, len(keys))
		for i, key := range keys {
			found[i] = r.keys[keyHash(db, to, key)].seen
		}
		return found, nil
	})
}

// noteAssembled records a large value that came in parts, and now has the name temporary. r may be
// nil.
func (r *record) noteAssembled(db int, last *rdb.Part, temporary []byte) error {
	if r == nil {
		return nil
	}
	if err := r.to.Reopen(); err != nil {
		return err
	}
	var value image // a value that is too large to read back never counts as unchanged
	n := r.to.Of(temporary)
	if err := n.Select(db); err != nil {
		return err
	}
	if v, err := n.Do("MEMORY", "USAGE", string(temporary)); err == nil {
		if size, _ := v.Int(); size <= maxReadBackBytes {
			images, err := r.to.images(db, [][]byte{temporary})
			if err != nil {
				return err
			}
			value = images[0]
			value.deadlineMS = last.DeadlineMS
		}
	}
	if value.large != nil && value.large.sizeBytes > maxWordBytes { // MEMORY USAGE leaves out bundles
		value = image{}
	}
	if err := value.large.hashAll(); err != nil {
		return err
	}
	r.noteCopy(keyHash(last.DB, db, last.Key), value)
	return r.flush()
}

// maxReadBackBytes is the size of the largest value that noteAssembled reads.
const maxReadBackBytes = 128 << 20
