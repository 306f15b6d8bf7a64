package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/server/backup"
)

// lineage has the backups of a server or cluster, and of those that were restored from it. Commands
// and messages call it a history.
type lineage struct {
	id      string          // "" if no backup records it
	records []*record       // in the order in which they began
	history *backup.History // a view of its eras; nil if it has none
}

// record is an era or a single backup.
type record struct {
	backup.Era                // for a single backup: no Number, and each shard ends at FromMS
	single     *backup.Single // nil for an era
}

func singleRecord(s *backup.Single) *record {
	r := &record{single: s}
	r.Origin, r.Cluster, r.FromMS = s.Origin, s.Cluster, s.AtMS
	for _, sh := range s.Shards {
		reach := backup.Reach{UntilMS: s.AtMS, ChangedMS: s.AtMS, FirstIndex: sh.Index, LastIndex: sh.Index}
		if s.Cluster != "" {
			reach.Group = sh.Group
		}
		r.Shards = append(r.Shards, reach)
	}
	return r
}

// lineagesOf sorts the backups of a target by their origins. h may be nil.
func lineagesOf(h *backup.History, singles []*backup.Single) (all []*lineage) {
	var eras []backup.Era
	if h != nil {
		eras = h.Eras()
	}
	// Eras and single backups each keep their own order, even if a clock was set back.
	singles = slices.DeleteFunc(slices.Clone(singles), func(s *backup.Single) bool { return s.Shards == nil })
	records, authors := make([]*record, len(eras)+len(singles)), make([]backup.Author, len(eras)+len(singles))
	for at := range records {
		if len(singles) == 0 || len(eras) > 0 && eras[0].FromMS <= singles[0].AtMS {
			records[at], eras = &record{Era: eras[0]}, eras[1:]
		} else {
			records[at], singles = singleRecord(singles[0]), singles[1:]
		}
		authors[at] = records[at].Author
	}
	byID, erasByID := map[string]*lineage{}, map[string][]backup.Era{}
	for at, id := range backup.Lineages(authors) {
		if byID[id] == nil {
			byID[id] = &lineage{id: id}
			all = append(all, byID[id])
		}
		if byID[id].records = append(byID[id].records, records[at]); records[at].single == nil {
			erasByID[id] = append(erasByID[id], records[at].Era)
		}
	}
	for id, eras := range erasByID {
		byID[id].history = h.Only(eras...)
	}
	return all
}

// last returns the newest record that matches, or nil.
func (l *lineage) last(matches func(*record) bool) *record {
	for _, r := range slices.Backward(l.records) {
		if matches(r) {
			return r
		}
	}
	return nil
}

// hasID reports whether the id of the lineage, or of a cluster in it, begins with prefix.
func (l *lineage) hasID(prefix string) bool {
	begins := func(id string) bool { return strings.EqualFold(id[:min(len(id), len(prefix))], prefix) }
	return begins(l.id) || l.last(func(r *record) bool { return begins(r.Cluster) || begins(r.Lineage) }) != nil
}

func (l *lineage) shortID() string { return l.id[:min(len(l.id), 8)] }

func (l *lineage) String() string {
	var untilMS int64
	for _, r := range l.records {
		untilMS = max(untilMS, r.untilMS())
	}
	return fmt.Sprintf("history %s of %s, from %s to %s", l.shortID(),
		showCluster(l.records[len(l.records)-1].Cluster), ShowMoment(l.records[0].FromMS), ShowMoment(untilMS))
}

func showCluster(id string) string {
	if id == "" {
		return "a server"
	}
	return fmt.Sprintf("cluster %.8s", id)
}

func showShard(group uint16) string {
	if group == 0 {
		return "the server"
	}
	return fmt.Sprintf("shard %d", group)
}

func (r *record) isEra() bool { return r.single == nil }

func (r *record) String() string {
	if r.isEra() {
		return "the continuous backup"
	}
	return fmt.Sprintf("backup %d", r.single.Number)
}

// untilMS returns the time of the last upload of any shard.
func (r *record) untilMS() int64 {
	ms := r.FromMS
	for _, sh := range r.Shards {
		ms = max(ms, sh.UntilMS, sh.ChangedMS)
	}
	return ms
}

// changedMS returns an upper bound for the time of the last change.
func (r *record) changedMS() int64 {
	return slices.MaxFunc(r.Shards, func(a, b backup.Reach) int { return cmp.Compare(a.ChangedMS, b.ChangedMS) }).ChangedMS
}

// shard returns the zero value if r lacks the shard.
func (r *record) shard(group uint16) backup.Reach {
	if at := slices.IndexFunc(r.Shards, func(sh backup.Reach) bool { return sh.Group == group }); at >= 0 {
		return r.Shards[at]
	}
	return backup.Reach{}
}

// exceeds reports whether some log reaches further in r than in other.
func (r *record) exceeds(other *record) bool {
	return slices.ContainsFunc(r.Shards, func(sh backup.Reach) bool { return sh.LastIndex > other.shard(sh.Group).LastIndex })
}

// sameAuthor reports whether two records may have the same author, as far as is known.
func (r *record) sameAuthor(other *record) bool {
	untold := r.Lineage == "" && other.RestoredMS == 0 || other.Lineage == "" && r.RestoredMS == 0
	return r.Cluster == other.Cluster && (r.Cluster != "" || r.Origin == other.Origin || untold)
}

// maxSkewMS is how far the clock of streamd backup may differ from the server's, plus the time
// until its snapshots are taken.
const maxSkewMS = 5 * 60 * 1000

// sameLogs reports whether a single backup was taken during an era, so that their indexes are
// comparable.
func (l *lineage) sameLogs(single, era *record) bool {
	if single.isEra() || !era.isEra() || !single.sameAuthor(era) {
		return false
	}
	fromMS, untilMS := era.FromMS, era.untilMS()+maxSkewMS
	switch {
	case single.Lineage == "" && single.Cluster == "": // 0.4.0 rounded its time down to a second
		fromMS, untilMS = fromMS-999, era.untilMS()
	case l.last(func(r *record) bool { return r.isEra() && r.Number < era.Number }) == nil:
		fromMS -= maxSkewMS
	}
	return fromMS <= single.FromMS && single.FromMS <= untilMS
}

// abandoned describes the changes before the record `to` that are not part of its state, because a
// server continued from an earlier state.
func (l *lineage) abandoned(to *record) (notes []string) {
	before := slices.DeleteFunc(slices.Clone(l.records), func(r *record) bool {
		return r == to || r.FromMS > to.untilMS()
	})
	slices.SortStableFunc(before, func(a, b *record) int { return cmp.Compare(a.untilMS(), b.untilMS()) })
	for at, next := range append(slices.Clone(before), to)[1:] {
		r, why := before[at], "went on from an earlier state"
		wentBack := func(sh backup.Reach) bool { return sh.UntilMS > 0 && sh.FirstIndex < r.shard(sh.Group).LastIndex }
		switch {
		case r.Lineage == "" && next.Lineage == "":
			continue
		case r.sameAuthor(next):
			if r.untilMS() >= next.FromMS || l.sameLogs(r, next) || !slices.ContainsFunc(next.Shards, wentBack) {
				continue
			}
		case r.Origin == next.Origin || r.changedMS() <= next.RestoredMS || next.RestoredMS == 0 && r.RestoredMS == 0:
			continue
		case next.RestoredMS > r.RestoredMS || r.untilMS() < next.FromMS && next.RestoredMS > 0:
			why = "was restored to " + ShowMoment(next.RestoredMS)
		default:
			why = "is not the one that wrote them"
		}
		notes = append(notes, fmt.Sprintf("passed over: %v has changes up to %s, but the later server %s",
			r, ShowMoment(r.changedMS()), why))
	}
	return notes
}

// guessed reports whether a backup of release 0.4.0 may be unrelated to the others.
func (l *lineage) guessed() bool {
	author := func(r *record) string { return cmp.Or(r.Cluster, r.Owner) }
	return slices.ContainsFunc(l.records, func(r *record) bool {
		return r.Lineage == "" && len(l.records) > 1 && (author(r) == "" || author(r) != author(l.records[0]))
	})
}
