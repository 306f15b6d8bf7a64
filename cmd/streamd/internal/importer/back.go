package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"
)

// Back makes a Redis or Valkey take over from a streamd. The caller runs Check, Copy and Finish in
// this order, then Close. Before Finish, nothing lasting happens to the streamd: if this program
// dies, its connections close, and the streamd serves on.
type Back struct {
	*Verifier // from the streamd to the Redis; Compared counts the keys of all steps
	source    *handback
	redis     *redisWriter
	earlier   takeover // the result of earlier runs
	tolerance Tolerance
	report    func(Left)
	note      func(string)

	keysLeft   map[dbKey]Left // what the copy of each key lacks
	othersLeft []Left
	dry        bool // Check is running, so nothing is written

	rounds int // begun so far
	step   atomic.Pointer[backStep]
}

// dbKey is a key of the streamd.
type dbKey struct {
	db  int
	key string
}

const (
	// Writes are paused once a round of changed keys takes less than shortRound, or is not a
	// quarter shorter than the round before.
	shortRound = 100 * time.Millisecond
	// maxRounds bounds the rounds before the pause of writes, and those during it.
	maxRounds = 20
)

// NewBack prepares the migration of the chosen keys back to a Redis. left is called for each item
// that the Redis cannot store, and note for anything else that the operator should know.
func NewBack(from, to *Place, choice Selection, tolerance Tolerance, left func(Left), note func(string)) (b *Back, err error) {
	b = &Back{Verifier: NewVerifier(from, to, choice), tolerance: tolerance, report: left, note: note, keysLeft: map[dbKey]Left{}}
	if b.redis, err = newRedisWriter(to); err != nil {
		return nil, err
	}
	if b.source, err = startHandback(from); err != nil {
		return nil, err
	}
	if err := b.readEarlier(); err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// readEarlier sets b.earlier, and returns an error if this run cannot be added to it.
func (b *Back) readEarlier() (err error) {
	if b.earlier, err = b.source.takenOver(); err != nil {
		return err
	}
	if b.earlier.begun() && b.earlier.addr != b.redis.name() {
		return fmt.Errorf("%s was already migrated back to %s, so its keys are out of date",
			b.from.Nodes[0].Addr, b.earlier.addr)
	}
	b.earlier.addr = b.redis.name()
	if !b.Copied() && len(b.earlier.with(b.choice)) > maxTakeoverBytes {
		return errors.New("the list of all runs' --match and --db is too long to record: use a shorter pattern")
	}
	return nil
}

// Close ends the pause of writes.
func (b *Back) Close() { b.source.Close() }

// Copied reports whether an earlier run has copied the chosen keys. The Redis may have newer writes
// then, so only Finish may run.
func (b *Back) Copied() bool { return b.earlier.includes(b.choice) }

// Check names what the Redis cannot store, and returns an error unless that is tolerated. It
// changes neither server.
func (b *Back) Check(ctx context.Context) error {
	b.dry = true
	defer func() { b.dry = false }()
	if err := b.checkNotEmpty(); err != nil {
		return err
	}
	if err := b.walk(ctx, b.from, b.choice.target, b.copyKeys); err != nil {
		return err
	}
	return b.endRound()
}

// checkNotEmpty keeps a wrong address from emptying a Redis. A fence shows that the keys of the
// Redis were moved away.
func (b *Back) checkNotEmpty() error {
	own, err := b.from.Keys(Selection{})
	if err != nil || own > 0 || b.redis.fenced {
		return err
	}
	others, err := b.to.Keys(Selection{})
	if err != nil || others == 0 || b.tolerance.Accept {
		return err
	}
	return fmt.Errorf("%s is empty, so the keys of %s would be deleted: if that is right, add --accept-skipped",
		b.from.Nodes[0].Addr, b.redis.name())
}

// Copy copies all keys while clients write, then the keys that have changed meanwhile. Then it
// pauses writes, copies the last changes, and has the Redis save them.
func (b *Back) Copy(ctx context.Context) error {
	b.source.all = true
	before := time.Duration(math.MaxInt64)
	var took time.Duration
	for range maxRounds {
		began := time.Now()
		if err := b.round(ctx); err != nil {
			return err
		}
		took = time.Since(began)
		if took < shortRound || took >= before/4*3 {
			break
		}
		before = took
	}
	b.announcePause(took)
	b.source.pausedSince = time.Now()
	return b.finalRound(ctx)
}

// finalRound is a round that runs while writes are paused. After it the Redis can take over.
func (b *Back) finalRound(ctx context.Context) error {
	if err := b.round(ctx); err != nil {
		return err
	}
	b.beginStep(backStep{saving: true})
	return b.save()
}

// round copies the keys that have changed since the previous round began.
func (b *Back) round(ctx context.Context) error {
	changed, all, err := b.source.take()
	if err != nil {
		return err
	}
	b.rounds++
	if all {
		b.beginStep(backStep{changed: allKeys})
		if err := b.copyAll(ctx); err != nil {
			return err
		}
		return b.endRound()
	}
	b.beginStep(backStep{changed: b.keepChosen(changed)})
	for _, db := range slices.Sorted(maps.Keys(changed)) {
		if err := b.copyChanged(db, changed[db]); err != nil {
			return err
		}
	}
	return b.endRound()
}

// endRound deals with everything but keys, and returns an error if the copy has gaps.
func (b *Back) endRound() error {
	if err := b.copyOthers(); err != nil {
		return err
	}
	if err := b.checkUndisturbed(); err != nil {
		return err
	}
	return b.tolerance.Judge(b.Skips())
}

func (b *Back) checkUndisturbed() error {
	return b.redis.checkUndisturbed(b.choice != Selection{} || b.earlier.begun())
}

// Finish makes the streamd refuse writes, and the Redis accept them. held is how long writes have
// waited. An error says which server accepts writes.
func (b *Back) Finish(ctx context.Context) (held time.Duration, err error) {
	from, to := b.from.Nodes[0].Addr, b.redis.name()
	if !b.Copied() {
		if err := b.commit(ctx); err != nil {
			if b.earlier.begun() { // the streamd must go on refusing writes
				return 0, fmt.Errorf("%w; run the same command again", err)
			}
			if failed := b.source.undo(); failed != nil {
				return 0, fmt.Errorf("%w; %s may refuse writes now (%w): run the same command again, "+
					"or send REPLICAOF NO ONE to each leader to stay with streamd", err, from, failed)
			}
			return 0, fmt.Errorf("%w; %s keeps serving as before", err, from)
		}
	}
	notes, err := LiftFence(b.to)
	if err != nil {
		return 0, fmt.Errorf(
			"%w; the copy is complete and %s refuses writes, but %s may refuse them too: run the same command again",
			err, from, to)
	}
	for _, text := range notes {
		b.note(text)
	}
	if !b.Copied() {
		held = time.Since(b.source.pausedSince)
		if b.choice != (Selection{}) {
			b.note(from + " also refuses writes to keys that were not chosen: another --back copies them")
		}
	}
	return held, nil
}

// commit makes each leader refuse writes for good. A leader declines if something has changed in
// spite of the pause, for example because a blocked reader got an entry that a rate limit had
// delayed.
func (b *Back) commit(ctx context.Context) error {
	for range maxRounds {
		if done, err := b.source.commit(b.earlier.with(b.choice)); done || err != nil {
			return err
		}
		if err := b.finalRound(ctx); err != nil {
			return err
		}
	}
	return errors.New("keys keep changing although writes are paused: stop the workers, and run the same command again")
}
