package restore

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
)

// uploadTime is the maximum lag of a healthy continuous backup.
const uploadTime = 20 * time.Second

// Open opens a target. It waits for uploads that are under way, if the request needs them. A
// request that cannot be met fails later, in the restore, so that the directory gets its mark and
// no server starts in it.
func Open(ctx context.Context, target objects.Store, r Request, report Report) (*Source, error) {
	s := &Source{origin: origin{target: target}, request: r, chosen: r.UntilMS != 0}
	awaitedMS := r.UntilMS
	for began, told := time.Now(), false; ; told = true {
		c, err := readCatalog(ctx, target, 0)
		if r.Number != 0 && (err != nil || c.single(r.Number) == nil) {
			if err != nil {
				report.note("warning: cannot check for newer backups: %v", err)
			}
			c, err = readCatalog(ctx, target, r.Number)
		}
		if err != nil {
			return nil, err
		}
		if orphan := c.orphan(r.Number); orphan != nil && r.Number != 0 && r.AllowDamage {
			return orphanSource(orphan), orphan.CheckIdentity(ctx)
		}
		s.catalog = c
		if r.AllowDamage && !r.EachShard && c.history != nil {
			c.history.GuessHeads()
		}
		if p, err := c.plan(r); err == nil {
			return s, p.checkIdentity(ctx)
		}
		l, _ := c.chooseLineage(r) // the restore reports an error
		if l == nil && r.UntilMS != 0 {
			l = c.owned() // the choices must include a moment that is on its way
		}
		if r.Number != 0 || l == nil || l.history == nil || r.UntilMS > began.UnixMilli() {
			return s, nil
		}
		// Some shards of a running cluster are always ahead. It is enough that the others catch up
		// with them.
		newestMS := l.history.NewestMS()
		awaitedMS = cmp.Or(awaitedMS, l.last((*record).isEra).UntilMS())
		if newestMS >= awaitedMS && told && len(c.Faults()) == 0 {
			s.request.UntilMS = cmp.Or(r.UntilMS, newestMS)
		}
		if newestMS >= awaitedMS || time.Since(time.UnixMilli(newestMS)) > uploadTime ||
			time.Since(began) > uploadTime || r.UntilMS == 0 && len(c.Faults()) > 0 {
			return s, nil
		}
		if !told {
			report.note("waiting for the next upload")
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(time.Second):
		}
	}
}

// checkIdentity detects a wrong decryption key before anything is written.
func (p *plan) checkIdentity(ctx context.Context) (err error) {
	if single := p.single(); single != nil {
		err = single.CheckIdentity(ctx)
	}
	if tracks := slices.Concat(p.tracks, p.partTracks()); len(tracks) > 0 && err == nil {
		err = (&backup.Plan{Tracks: tracks}).CheckIdentity(ctx)
	}
	return err
}

func (c *Catalog) source(r Request) *Source {
	return &Source{origin: origin{target: c.target}, catalog: c, request: r}
}

// run builds the states, and then calls finish. If an object of a target turns out to be damaged,
// it plans again without that object.
func (s *Source) run(b *builder, finish func() error) (err error) {
	attempt := func(build func(*builder) error) error {
		return bundles.Catch(func() error {
			if err := build(b); err != nil {
				return err
			}
			return finish()
		})
	}
	if s.catalog == nil {
		return attempt(s.build)
	}
	for {
		if s.plan, err = s.catalog.plan(s.request); err != nil {
			if unsure, ok := errors.AsType[*UnsureError](err); ok && s.catalog.dropDamaged(b.ctx, unsure.Offers) {
				continue
			}
			return err
		}
		b.reset()
		if err = attempt(s.plan.build); s.request.Number != 0 || !s.catalog.exclude(b.ctx, s.plan, err) {
			return err
		}
	}
}

// build builds the states of a plan.
func (p *plan) build(b *builder) error {
	b.take = nil
	if p.parts != nil {
		b.take = p.take
	}
	if err := b.replayTracks(slices.Concat(p.tracks, p.partTracks())...); err != nil {
		return err
	}
	if lost := p.lostSlots(); lost != nil && len(b.shards) > 0 {
		b.shards = append(b.shards, shard{b.shards[0].EmptyCopy(), lost})
	}
	single := p.single()
	if single == nil {
		return nil
	}
	var shards []cluster.BackupShard
	for _, sh := range single.Shards {
		shards = append(shards, sh.BackupShard)
	}
	return b.loadAll(shards, func(at int, w io.Writer) ([]bundles.Name, error) { return single.State(b.ctx, at, w) })
}

// noteFaults prints what a successful run has skipped, and the damage that it has found.
func (s *Source) noteFaults(r Report) {
	if s.catalog == nil {
		return
	}
	for _, text := range s.plan.notes {
		r.note("%s", text)
	}
	for _, fault := range s.catalog.Faults() {
		r.note("damage that does not affect this restore: %v", fault)
	}
}

// exclude removes the damaged object that a plan has hit from all later plans. It reports whether
// that has changed anything.
func (c *Catalog) exclude(ctx context.Context, p *plan, err error) bool {
	fault, ofObject := errors.AsType[*backup.ObjectError](err)
	if single := p.single(); single != nil && (!ofObject || !fault.OfHistory()) {
		if ofObject || aof.IsDamage(err) || LostBundle(err) != nil {
			single.Exclude(err)
		}
		return single.Fault != nil
	}
	return exclude(ctx, c.history, err)
}

// exclude removes the object that err is about from a history. It reports whether that has changed
// anything.
func exclude(ctx context.Context, h *backup.History, err error) bool {
	known := len(h.Faults())
	if fault, ok := errors.AsType[*backup.ObjectError](err); ok {
		h.Exclude(fault)
	} else if lost := LostBundle(err); lost != nil {
		for _, base := range h.Bases() {
			if names, _ := base.Bundles(ctx); slices.Contains(names, lost.Name) { // other errors show up when the base is used
				h.Exclude(lacksBundle(base, err))
			}
		}
	}
	return len(h.Faults()) > known
}

func lacksBundle(base *backup.Base, lost error) *backup.ObjectError {
	return &backup.ObjectError{Name: base.Name, Err: errors.New("it needs a bundle: " + lost.Error())}
}

// dropDamaged reads the objects that the offers need, and reports whether it has excluded a damaged
// one. It reads nothing if the target has no known fault, because the objects may be large.
func (c *Catalog) dropDamaged(ctx context.Context, offers []Offer) bool {
	return len(c.Faults()) > 0 && slices.ContainsFunc(offers, func(o Offer) bool {
		p, err := c.plan(o.Request)
		return err == nil && c.exclude(ctx, p, p.probe(ctx))
	})
}

// probe reads the snapshots and changes of a plan.
func (p *plan) probe(ctx context.Context) error {
	if single := p.single(); single != nil {
		for at := range single.Shards {
			if _, err := single.State(ctx, at, io.Discard); err != nil {
				return err
			}
		}
	}
	v := backup.Visitor{Frame: func([]byte, uint64) error { return nil }}
	v.Split = func(_, _ slots.Set, child *backup.Track) error {
		if child == nil {
			return nil
		}
		return child.Replay(ctx, v)
	}
	for _, t := range slices.Concat(p.tracks, p.partTracks()) {
		if _, err := t.Base.State(ctx, io.Discard); err != nil {
			return err
		}
		if err := t.Replay(ctx, v); err != nil {
			return err
		}
	}
	return nil
}
