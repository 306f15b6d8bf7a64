package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/server/backup"
)

// lineage has the backups of a server or cluster, and of those that were restored from it. Commands
// and messages call it a history. If a server went back, each backup.Branch is a lineage here.
type lineage struct {
	id      string // root, or branch if the root has several
	root    string // the id of all related backups; "" if none records it
	branch  string
	records []*record       // in the order in which they began
	history *backup.History // a view of its eras; nil if it has none

	current bool // see backup.Standing
	settled bool // it was given up on purpose, so a restore does not ask about it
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
		if len(singles) == 0 || len(eras) > 0 && eras[0].SinceMS() <= singles[0].AtMS {
			records[at], eras = &record{Era: eras[0]}, eras[1:]
		} else {
			records[at], singles = singleRecord(singles[0]), singles[1:]
		}
		authors[at] = records[at].Author
	}
	ids := backup.Lineages(authors)
	for id, related := range groupBy(records, ids) {
		all = append(all, branchesOf(h, id, related)...)
	}
	slices.SortFunc(all, func(a, b *lineage) int {
		return slices.Index(records, a.records[0]) - slices.Index(records, b.records[0])
	})
	return all
}

// groupBy returns the records for each key. Each record has the key with its index.
func groupBy[K comparable](records []*record, keys []K) map[K][]*record {
	groups := map[K][]*record{}
	for at, key := range keys {
		groups[key] = append(groups[key], records[at])
	}
	return groups
}

func erasOf(records []*record) (eras []backup.Era) {
	for _, r := range records {
		eras = append(eras, r.Era)
	}
	return eras
}

// branchesOf divides related backups wherever a server went back to an earlier state.
func branchesOf(h *backup.History, id string, related []*record) (all []*lineage) {
	branches := groupBy(related, backup.Branches(erasOf(related)))
	for branch, records := range branches {
		l := &lineage{id: id, root: id, branch: branch.String(), records: records}
		if len(branches) > 1 {
			l.id = l.branch
		}
		if l.last((*record).isEra) != nil {
			l.history = h.Only(erasOf(records)...)
		}
		all = append(all, l)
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
	return begins(l.root) || begins(l.branch) ||
		l.last(func(r *record) bool { return begins(r.Cluster) || begins(r.Lineage) }) != nil
}

func (l *lineage) shortID() string { return l.id[:min(len(l.id), 8)] }

func (l *lineage) String() string {
	var untilMS int64
	for _, r := range l.records {
		untilMS = max(untilMS, r.UntilMS())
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

// changedMS returns an upper bound for the time of the last change.
func (r *record) changedMS() int64 {
	return slices.MaxFunc(r.Shards, func(a, b backup.Reach) int { return cmp.Compare(a.ChangedMS, b.ChangedMS) }).ChangedMS
}

// exceeds reports whether some log reaches further in r than in other.
func (r *record) exceeds(other *record) bool {
	return slices.ContainsFunc(r.Shards, func(sh backup.Reach) bool { return sh.LastIndex > other.Shard(sh.Group).LastIndex })
}

// sameAuthor reports whether two records may have the same author, as far as is known.
func (r *record) sameAuthor(other *record) bool {
	untold := r.Lineage == "" && other.RestoredMS == 0 || other.Lineage == "" && r.RestoredMS == 0
	return r.Cluster == other.Cluster && (r.Cluster != "" || r.Origin == other.Origin || untold)
}

// sameLogs reports whether a single backup was taken during an era, so that their indexes are
// comparable.
func (l *lineage) sameLogs(single, era *record) bool {
	if single.isEra() || !era.isEra() || !single.sameAuthor(era) {
		return false
	}
	fromMS, untilMS := era.FromMS, era.UntilMS()+backup.MaxSkewMS
	switch {
	case single.Lineage == "" && single.Cluster == "": // 0.4.0 rounded its time down to a second
		fromMS, untilMS = fromMS-999, era.UntilMS()
	case l.last(func(r *record) bool { return r.isEra() && r.Number < era.Number }) == nil:
		fromMS -= backup.MaxSkewMS
	}
	return fromMS <= single.FromMS && single.FromMS <= untilMS
}

// guessed reports whether a backup of release 0.4.0 may be unrelated to the others.
func (l *lineage) guessed() bool {
	author := func(r *record) string { return cmp.Or(r.Cluster, r.Owner) }
	return slices.ContainsFunc(l.records, func(r *record) bool {
		return r.Lineage == "" && len(l.records) > 1 && (author(r) == "" || author(r) != author(l.records[0]))
	})
}
