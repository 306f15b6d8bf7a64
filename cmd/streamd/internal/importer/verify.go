package importer

import (
	"context"
	"hash/maphash"
	"strings"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/resp"
)

// Selection says which keys an import concerns, and where they go.
type Selection struct {
	Match    string // glob pattern of the keys; "" for all
	One      bool   // only the keys of database From, which go to database To
	From, To int
}

// target returns the database that the keys of database db go to.
func (s *Selection) target(db int) (to int, chosen bool) {
	if !s.One {
		return db, true
	}
	return s.To, db == s.From
}

// source returns the source database whose keys are copied to the target database db.
func (s *Selection) source(db int) (from int, chosen bool) {
	if !s.One {
		return db, true
	}
	return s.From, db == s.To
}

// matches reports whether a key fits the pattern.
func (s *Selection) matches(key []byte) bool {
	return s.Match == "" || resp.Match([]byte(s.Match), key)
}

// Difference is a key that is not the same on both servers.
type Difference struct {
	DB      int    // database on the source
	Key     []byte // nil: it is no key, and Reason names it
	Reason  string
	Skipped bool // a copy leaves it out, because the target cannot store it
}

// Verifier compares keys with their copies, in both directions.
type Verifier struct {
	from, to   *Place
	choice     Selection
	seed       maphash.Seed
	compared   atomic.Int64
	mismatches []mismatch
	broker     bool         // the source is a streamd
	skipped    []Difference // streams with parts that cannot be compared
}

// NewVerifier returns a Verifier of the chosen keys.
func NewVerifier(from, to *Place, choice Selection) *Verifier {
	return &Verifier{from: from, to: to, choice: choice, seed: maphash.MakeSeed()}
}

// Compared returns how many source keys were compared. It is safe to call from any goroutine.
func (v *Verifier) Compared() int64 { return v.compared.Load() }

// mismatch is a key that differed from its copy at the last comparison.
type mismatch struct {
	Difference
	seen uint64 // hash of the key and its copy at that comparison
}

const (
	// settleTime is how long a key and its copy must both stay unchanged before they count as
	// different. If either changes in that time, a client has written to the key, or a write is
	// still being replicated.
	settleTime = time.Second
	// maxComparisons bounds how often a key that keeps changing is compared.
	maxComparisons = 30
)

// Run compares all keys, and returns the keys that differ. Keys that change during the run are
// compared again. It fails if the source is a stale replica at the start or at the end.
func (v *Verifier) Run(ctx context.Context) (different []Difference, err error) {
	if err := v.from.CheckLinked(); err != nil {
		return nil, err
	}
	if err := v.detectSource(); err != nil {
		return nil, err
	}
	if different, err = v.comparePolicies(); err != nil {
		return nil, err
	}
	reset := func() {
		v.compared.Store(0)
		v.mismatches, v.skipped = nil, nil
	}
	if err := v.walkWithRetry(ctx, v.from, v.choice.target, reset, v.inBatches(v.compare)); err != nil {
		return nil, err
	}
	ofSource := v.mismatches
	if err := v.walkWithRetry(ctx, v.to, v.choice.source, func() { v.mismatches = ofSource }, v.findExtra); err != nil {
		return nil, err
	}
	for look := 1; len(v.mismatches) > 0; look++ {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(settleTime):
		}
		sure, err := v.recheck(look >= maxComparisons)
		if err != nil {
			return nil, err
		}
		different = append(different, sure...)
	}
	return append(different, v.skipped...), v.from.CheckLinked()
}

// difference describes how a key differs from its copy. It ignores details that Redis does not send
// to replicas.
func (v *Verifier) difference(from, to image) string {
	if v.broker {
		return difference(from, to, v.exact())
	}
	return differenceAfter(from, to, v.exact(), addUnreplicated)
}

// explain adds the cause to a difference if no copy can bring the key to database db of the target.
func (v *Verifier) explain(d Difference, db int, from image) Difference {
	cause := v.to.lacking[db]
	if _, err := decode(from.payload); err != nil && from.payload != nil {
		cause = strings.TrimPrefix(err.Error(), "rdb: ")
	}
	d.Skipped = cause != "" || from.refused != nil
	if cause != "" && d.Reason == "missing" {
		d.Reason += ": " + cause
	}
	return d
}

// fitting returns how many of the keys can be compared at once.
func (v *Verifier) fitting(db, other int, keys [][]byte) (int, error) {
	n, err := v.from.fitting(db, keys)
	if err != nil {
		return 0, err
	}
	return v.to.fitting(other, keys[:n])
}

// inBatches wraps visit so that each call gets only as many keys as can be compared at once.
func (v *Verifier) inBatches(visit func(db, other int, keys [][]byte) error) func(db, other int, keys [][]byte) error {
	return func(db, other int, keys [][]byte) error {
		for len(keys) > 0 {
			n, err := v.fitting(db, other, keys)
			if err != nil {
				return err
			}
			if err := visit(db, other, keys[:n]); err != nil {
				return err
			}
			keys = keys[n:]
		}
		return nil
	}
}

// compare compares keys of the source with their copies.
func (v *Verifier) compare(db, other int, keys [][]byte) error {
	images, copies, err := v.images(db, other, keys)
	if err != nil {
		return err
	}
	for i, key := range keys {
		v.compared.Add(1)
		if lost, err := v.lostParts(key, images[i]); err != nil {
			return err
		} else if lost != "" {
			v.skipped = append(v.skipped, Difference{DB: db, Key: key, Reason: lost, Skipped: true})
		}
		if reason := v.difference(images[i], copies[i]); reason != "" {
			v.mismatches = append(v.mismatches, mismatch{Difference{DB: db, Key: key, Reason: reason}, v.hash(images[i], copies[i])})
		}
	}
	return nil
}

// findExtra finds keys of the target that the source does not have.
func (v *Verifier) findExtra(db, other int, keys [][]byte) error {
	found, err := v.from.have(other, keys)
	if err != nil {
		return err
	}
	for i, key := range keys {
		if !found[i] {
			v.mismatches = append(v.mismatches, mismatch{Difference: Difference{DB: other, Key: key, Reason: "extra"}})
		}
	}
	return nil
}

// recheck compares the keys in v.mismatches again. It returns the keys that still differ and have
// not changed since the previous comparison. If last is true, it returns all keys that still
// differ.
func (v *Verifier) recheck(last bool) (sure []Difference, err error) {
	doubts := v.mismatches
	v.mismatches = nil
	for len(doubts) > 0 {
		db := doubts[0].DB
		var keys [][]byte
		for _, d := range doubts[:min(len(doubts), keysAtOnce)] {
			if d.DB != db {
				break
			}
			keys = append(keys, d.Key)
		}
		to, _ := v.choice.target(db)
		n, err := v.fitting(db, to, keys)
		if err != nil {
			return nil, err
		}
		keys = keys[:n]
		images, copies, err := v.images(db, to, keys)
		if err != nil {
			return nil, err
		}
		for i, d := range doubts[:n] {
			reason, seen := v.difference(images[i], copies[i]), v.hash(images[i], copies[i])
			switch {
			case reason == "":
			case seen == d.seen || last:
				sure = append(sure, v.explain(Difference{DB: db, Key: d.Key, Reason: reason}, to, images[i]))
			default:
				v.mismatches = append(v.mismatches, mismatch{Difference{DB: db, Key: d.Key, Reason: reason}, seen})
			}
		}
		doubts = doubts[n:]
	}
	return sure, nil
}

func (v *Verifier) exact() bool { return v.from.clocks && v.to.clocks }

// hash returns the same number as long as neither image changes. It rounds deadlines that were
// computed from a time to live, because they vary a little.
func (v *Verifier) hash(from, to image) uint64 {
	unit := int64(1)
	if !v.exact() {
		unit = driftMS
	}
	return maphash.Comparable(v.seed, [4]uint64{
		from.hash(v.seed), to.hash(v.seed), uint64(from.deadlineMS / unit), uint64(to.deadlineMS / unit),
	})
}

// hash returns a number that changes with the value. Any change to the entries of a large stream
// also changes its length or its counters.
func (i image) hash(seed maphash.Seed) uint64 {
	sum := maphash.Bytes(seed, i.payload)
	if i.large != nil {
		sum += uint64(i.large.length)
	}
	return sum
}
