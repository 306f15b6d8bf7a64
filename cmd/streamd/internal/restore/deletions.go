package restore

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/machine"
)

// deletions keeps each chosen stream as it was just before its last deletion in the replay.
type deletions struct {
	Choice
	bundleCache *bundleCache
	found       map[keyName]*deletion
	op          machine.Op

	searched map[*backup.Base]bool // bases whose following changes were replayed
}

type deletion struct {
	keyName
	image   *machine.KeyImage
	atMS    int64
	release func() // unpins its bundles
}

// replay is Machine.Replay.
func (d *deletions) replay(m *machine.Machine, ops []byte) error {
	for len(ops) > 0 {
		rest, err := machine.DecodeOp(ops, &d.op)
		if err != nil {
			return err
		}
		threatened := d.threatened(m)
		if err := m.Replay(ops[:len(ops)-len(rest)]); err != nil {
			return err
		}
		for _, x := range threatened {
			if m.StreamAt(x.db, []byte(x.name)) == nil {
				d.keep(x)
			}
		}
		ops = rest
	}
	return nil
}

// threatened returns the chosen streams that d.op may delete.
func (d *deletions) threatened(m *machine.Machine) (list []*deletion) {
	op := &d.op
	add := func(db int, key []byte) {
		if db < m.Databases() && m.StreamAt(db, key) != nil && d.has(db, string(key)) {
			list = append(list, &deletion{keyName: keyName{db, string(key)}, image: m.ImageOf(db, key), atMS: op.ClockMS()})
		}
	}
	switch op.Kind {
	case machine.Del:
		for _, key := range op.Args {
			add(op.DB, key)
		}
	case machine.Expire, machine.ExpireAt:
		add(op.DB, op.Key)
	case machine.FlushDB, machine.FlushAll:
		for _, k := range d.keysOf(m) {
			add(k.db, []byte(k.name))
		}
	}
	return list
}

func (d *deletions) keep(x *deletion) {
	if other := d.found[x.keyName]; other != nil {
		if other.atMS > x.atMS {
			return
		}
		other.release()
	}
	if expired(x.image) {
		x.image.DeadlineMS = 0
	}
	d.found[x.keyName], x.release = x, d.bundleCache.Hold(bundlesOf(x.image.Stream))
}

func (d *deletions) keys() (keys []*Key) {
	for _, x := range d.found {
		keys = append(keys, &Key{keyName: x.keyName, isStream: true, deleted: x.image, deletedMS: x.atMS})
	}
	return keys
}

// deleted searches a history backwards, snapshot by snapshot, until it has found the deletions for
// each pattern.
func (s *Source) deleted(b *builder) ([]*Key, error) {
	l, err := s.catalog.chooseLineage(s.request)
	if err != nil {
		return nil, err
	}
	wanted := *b.choice
	if l.history != nil {
		if endMS := l.history.NewestMS(); 0 < endMS && endMS < s.request.UntilMS {
			reason := fmt.Errorf("the backup ends at %s, so it may lack the last deletion", ShowMoment(endMS))
			return nil, s.offerStreams(b, wanted, wanted.Patterns, s.catalog.refuse(l, s.request, reason))
		}
	}
	d := &deletions{Choice: wanted, bundleCache: b.bundleCache, found: map[keyName]*deletion{}, searched: map[*backup.Base]bool{}}
	b.deletions, b.choice = d, &d.Choice
	for search := s; len(d.Patterns) > 0; {
		if err := search.run(b, func() error { return b.checkBundlesOf(d.keys()) }); err != nil {
			unsure, ok := errors.AsType[*UnsureError](err)
			if !ok || search == s {
				return nil, s.offerStreams(b, wanted, wanted.Patterns, err)
			}
			if err := d.stopAtGap(b.Report, l.history, search.request.UntilMS, unsure); err != nil {
				return nil, s.offerStreams(b, wanted, d.openAt(search.request.UntilMS), err)
			}
			break
		}
		baseMS := search.plan.newestBaseMS(&d.Choice)
		d.Patterns = slices.DeleteFunc(slices.Clone(d.Patterns), func(pattern string) bool {
			fromMS := d.sinceMS(wanted.only(pattern))
			return fromMS > 0 && (isName(pattern) || baseMS <= fromMS)
		})
		baseMS = search.plan.newestBaseMS(&d.Choice)
		if _, more := l.history.WholeBefore(baseMS - 1); !more {
			if err := s.stopAtRecovery(b, l, wanted); err != nil {
				return nil, err
			}
			break
		}
		earlier := Request{History: s.request.History, UntilMS: baseMS - 1}
		if len(s.catalog.lineages) > 1 {
			earlier.History = l.shortID() // the request may name a descendant
		}
		search = s.catalog.only(l).source(earlier)
	}
	if lacking := wanted.unmatched(d.keys()); lacking != nil {
		return nil, fmt.Errorf("nothing was changed: no stream that matches '%s' was deleted in the backup, up to %s",
			strings.Join(lacking, "' or '"), ShowMoment(s.request.UntilMS))
	}
	if older := d.dropOlder(wanted); older > 0 {
		b.note("left out %d of the matching streams, deleted over an hour before the last one: name them, "+
			"or give --until", older)
	}
	newestFirst := func(x, y *deletion) int { return cmp.Or(cmp.Compare(y.atMS, x.atMS), cmp.Compare(x.name, y.name)) }
	for _, x := range slices.SortedFunc(maps.Values(d.found), newestFirst) {
		b.note("%v was deleted at %s, with a length of %d", x.keyName, ShowMoment(x.atMS), x.image.Stream.Len())
	}
	return d.keys(), nil
}

// stopAtRecovery ends the search at the beginning of a lineage. If a pattern has no deletion yet,
// it offers the moment of the ancestor that was restored.
func (s *Source) stopAtRecovery(b *builder, l *lineage, wanted Choice) error {
	endMS := l.records[0].FromMS - 1
	offers := s.catalog.offerLine(l, Request{UntilMS: endMS})
	if len(offers) == 0 || len(b.deletions.Patterns) == 0 {
		return nil
	}
	err := b.deletions.stopAtGap(b.Report, l.history, endMS, &UnsureError{Offers: offers})
	return s.offerStreams(b, wanted, b.deletions.openAt(endMS), err)
}

// openAt returns the patterns without a deletion after a time.
func (d *deletions) openAt(ms int64) []string {
	return slices.DeleteFunc(slices.Clone(d.Patterns), func(pattern string) bool {
		return d.sinceMS(d.only(pattern))+deletionWindowMS > ms
	})
}

// stopAtGap ends the search at a moment that cannot be restored. It fails if the last deletion for
// a pattern may lie in that gap.
func (d *deletions) stopAtGap(r Report, h *backup.History, endMS int64, cause *UnsureError) error {
	gap := "up to " + ShowMoment(endMS)
	if fromMS, ok := h.WholeBefore(endMS); ok {
		gap = fmt.Sprintf("from %s to %s", ShowMoment(fromMS), ShowMoment(endMS))
	}
	if open := d.openAt(endMS); len(open) > 0 {
		reason := fmt.Errorf("nothing was changed: the last deletion of '%s' may lie in the gap of the backup %s",
			strings.Join(open, "' and '"), gap)
		if errors.As(cause, new(*backup.ObjectError)) {
			reason = errors.Join(reason, cause.Reason)
		}
		return &UnsureError{reason, cause.Offers}
	}
	r.note("the search ended at the gap of the backup %s: --until finds the deletions before it", gap)
	return nil
}

// deletionWindowMS is how much older than the newest deletion for a pattern its other deletions may
// be, and still be restored.
const deletionWindowMS = 60 * 60 * 1000

// sinceMS returns the time from which the deletions of a choice count, or 0 if none was found.
func (d *deletions) sinceMS(c Choice) (ms int64) {
	for _, x := range d.found {
		if c.has(x.db, x.name) {
			ms = max(ms, x.atMS-deletionWindowMS)
		}
	}
	return ms
}

// dropOlder forgets the deletions that count for no pattern, and returns their number.
func (d *deletions) dropOlder(c Choice) int {
	older := maps.Clone(d.found)
	for _, pattern := range c.Patterns {
		one := c.only(pattern)
		fromMS := d.sinceMS(one)
		maps.DeleteFunc(older, func(k keyName, x *deletion) bool { return x.atMS >= fromMS && one.has(k.db, k.name) })
	}
	for k, x := range older {
		x.release()
		delete(d.found, k)
	}
	return len(older)
}

// newestBaseMS returns the time from which a run has replayed all shards of a choice.
func (p *plan) newestBaseMS(c *Choice) (ms int64) {
	for _, t := range p.tracks {
		if c.mayBeIn(t.Base.Slots) {
			ms = max(ms, t.Base.AtMS)
		}
	}
	return ms
}
