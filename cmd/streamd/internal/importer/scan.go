package importer

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/rdb"
)

// Scanner copies keys with SCAN and DUMP, from a source that forbids replication. Each pass
// compares all keys with their copies, copies the keys that differ, and deletes the copies of keys
// that the source no longer has.
type Scanner struct {
	*Verifier
	copier *Copier
	looked atomic.Int64
	tell   func(Left)
	pass   Pass
	// now is about this pass, and before about the previous one.
	now, before passMemory
}

// passMemory keeps the next pass from repeating work and messages. The hashes of keys are those of
// keyHash, with 0 as the database of the target.
type passMemory struct {
	sent map[uint64]uint64 // hash of the payload that was sent for a key
	left map[uint64]Left
}

// Pass is the result of one pass.
type Pass struct {
	Changed int64 // keys that were copied or deleted
	Own     Skips // keys of the target that do not come from the source
	Left    Skips
}

// NewScanner returns a Scanner of the chosen keys. left is called for each item that is left out,
// unless the previous pass has left it out too.
func NewScanner(from, to *Place, choice Selection, left func(Left)) (*Scanner, error) {
	s := &Scanner{Verifier: NewVerifier(from, to, choice), tell: left}
	s.copier = NewCopier(to, choice, s.leave)
	if err := s.detectSource(); err != nil {
		return nil, err
	}
	return s, s.copier.Record(from)
}

// Close ends the connections that the Scanner has opened.
func (s *Scanner) Close() { s.copier.record.to.Close() }

// Looked returns how many source keys the current pass has examined. It is safe to call from any
// goroutine.
func (s *Scanner) Looked() int64 { return s.looked.Load() }

// leave counts an item as left out by the current pass.
func (s *Scanner) leave(l Left) {
	id := keyHash(l.DB, 0, l.Key)
	if l.Key == nil {
		id = keyHash(-1, 0, []byte(l.Reason))
	}
	if _, again := s.now.left[id]; again {
		return
	}
	s.now.left[id] = l
	s.pass.Left.Add(l)
	if s.before.left[id].Reason != l.Reason {
		s.tell(l)
	}
}

// Pass makes one pass. If it changes nothing and leaves nothing out, the target has all that the
// source has.
func (s *Scanner) Pass(ctx context.Context) (Pass, error) {
	s.looked.Store(0)
	s.pass, s.before, s.now = Pass{}, s.now, passMemory{map[uint64]uint64{}, map[uint64]Left{}}
	if err := s.copyPolicies(); err != nil {
		return s.pass, err
	}
	libraries, err := s.copyLibraries()
	if err != nil {
		return s.pass, err
	}
	copied := s.copier.Keys()
	if err := s.walkWithRetry(ctx, s.from, s.choice.target, func() { s.looked.Store(0) }, s.inBatches(s.copy)); err != nil {
		return s.pass, err
	}
	swept, err := s.copier.record.sweep(ctx, s.choice, s.from.have)
	for _, l := range swept.Left {
		s.leave(l)
	}
	s.pass.Changed, s.pass.Own = s.copier.Keys()-copied+swept.Deleted+libraries, swept.Own
	return s.pass, err
}

// copy compares the given keys with their copies, and copies the keys that differ.
func (s *Scanner) copy(db, other int, keys [][]byte) error {
	images, copies, err := s.images(db, other, keys)
	if err != nil {
		return err
	}
	s.looked.Add(int64(len(keys)))
	for i, key := range keys {
		lost, err := s.lostParts(key, images[i])
		if err != nil {
			return err
		}
		if lost != "" {
			s.leave(Left{DB: db, Key: key, Reason: lost})
		}
		if !s.needsCopy(db, other, key, images[i], copies[i]) {
			continue
		}
		if err := s.send(db, key, images[i]); err != nil {
			return fmt.Errorf("copy a key: %w", err)
		}
	}
	return s.copier.drain()
}

// send copies a key.
func (s *Scanner) send(db int, key []byte, i image) error {
	if i.large != nil && i.large.begun { // the comparison has used up the entries
		again, err := s.from.images(db, [][]byte{key})
		if err != nil {
			return err
		}
		i = again[0]
		if i.payload == nil || i.refused != nil {
			s.copier.keys.Add(1) // the key has just changed, so another pass must follow
			return nil
		}
	}
	if len(i.payload) > imageBytes {
		i = i.split()
	}
	if i.large != nil {
		return s.copier.takeLarge(db, key, i)
	}
	return s.copier.takeImage(db, key, i)
}

// needsCopy reports whether a key has to be sent. It counts a key as left out if sending it would
// not help.
func (s *Scanner) needsCopy(db, other int, key []byte, from, to image) bool {
	if from.refused != nil {
		s.leave(Left{DB: db, Key: key, Reason: s.from.whyRefused(from.refused)})
	}
	if from.payload == nil || from.refused != nil {
		return false
	}
	id, hash := keyHash(db, 0, key), from.hash(s.seed)
	if s.exact() {
		hash += uint64(from.deadlineMS)
	}
	again, reason := s.before.sent[id] == hash, difference(from, to, s.exact())
	// A whole stream also has counters and a history, which difference does not compare.
	details := rdb.IsWhole(from.payload) && !bytes.Equal(from.payload, to.payload)
	if reason != "" || details {
		s.now.sent[id] = hash
	}
	refusal, refused := s.before.left[id]
	r := s.copier.record
	_, recorded := r.keys[keyHash(db, other, key)] // false after the copy was deleted
	switch {
	case reason == "" && (!details || again):
		r.noteCopy(keyHash(db, other, key), to)
	case !again:
		return true
	case refused:
		s.leave(refusal)
	case !recorded, !s.exact() && (reason == otherDeadline || to.payload == nil && from.deadlineMS != 0):
		return true // the source has made the key anew, or has given it another time to live
	case !expiring(from):
		s.leave(Left{DB: db, Key: key, Reason: "a policy or a client of the target changes its copy: " + reason})
	}
	return false
}

// expiring reports whether a key, or the last of its elements, is about to expire or has expired.
func expiring(i image) bool {
	soonMS := time.Now().UnixMilli() + driftMS
	lasts := func(deadlineMS int64) bool { return deadlineMS == 0 || deadlineMS > soonMS }
	v, err := decode(i.payload)
	return !lasts(i.deadlineMS) || err == nil && len(v.DeadlinesMS) > 0 && !slices.ContainsFunc(v.DeadlinesMS, lasts)
}
