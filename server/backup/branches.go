package backup

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
)

const (
	// MaxSkewMS is how far the clock of streamd backup may differ from the server's, plus the time
	// until its snapshots are taken.
	MaxSkewMS = 5 * 60 * 1000
	// RoundMS is how far apart the shards of one round of uploads may end.
	RoundMS = 1000
)

// Branch is a part of a lineage in which each backup continues the one before. A server that goes
// back to an earlier state begins a new branch.
type Branch struct {
	id      uint32
	sinceMS int64 // when its first era began
}

// String returns the id by which commands name the branch.
func (b Branch) String() string { return fmt.Sprintf("%08x", b.id) }

// branchEnd has the newest backups that Branches has put into a branch. Either may be nil.
type branchEnd struct {
	Branch
	era, single *Era
}

// Branches returns the branch of each backup of one lineage. The backups come in the order of
// SinceMS. A single backup is an Era without a Number.
func Branches(backups []Era) []Branch {
	ends := make([]*branchEnd, len(backups))
	for at := range backups {
		ends[at] = cmp.Or(backups[at].findBranch(backups[:at], backups[at+1:], ends[:at]), new(branchEnd))
		ends[at].add(&backups[at])
	}
	all := make([]Branch, len(ends))
	for at, end := range ends {
		all[at] = end.Branch
	}
	return all
}

// add extends the branch. Its first era names it, because servers do not read single backups.
func (b *branchEnd) add(e *Era) {
	if b.era == nil && (e.Number > 0 || b.single == nil) {
		name := cmp.Or(e.token, fmt.Sprint(e.Lineage, e.Number, e.FromMS))
		b.Branch = cmp.Or(e.pin, Branch{crc32.Checksum([]byte(name), castagnoli), e.FromMS})
	}
	switch {
	case e.Number == 0:
		b.single = e
	case e.FromMS > 0 || b.era == nil:
		b.era = e
	}
}

// findBranch returns the branch that e continues, or nil. ends has the branch of each earlier
// backup.
func (e *Era) findBranch(earlier, later []Era, ends []*branchEnd) *branchEnd {
	if len(earlier) == 0 {
		return nil
	}
	if e.pinned() {
		if at := slices.IndexFunc(ends, func(b *branchEnd) bool { return b.id == e.pin.id }); at >= 0 {
			return ends[at]
		}
	}
	resumed := func(b *branchEnd) bool { return b.era != nil && b.era.Number == e.takeover.Resumes }
	if at := slices.IndexFunc(ends, resumed); at >= 0 && !e.pinned() && !e.lacks(ends[at].era) && !e.lacks(ends[at].single) {
		return ends[at]
	}
	b := ends[e.parent(earlier)]
	if b.era != nil && (e.pinned() || e.diverged) || e.lacks(b.era) || e.lacks(b.single) {
		return nil
	}
	wroteSingle := func(other Era) bool { return other.Number > 0 && other.sameWriter(b.single) }
	if e.pinned() && !wroteSingle(*e) && slices.ContainsFunc(later, wroteSingle) {
		return nil // single backups stay with their writer, which took the target back
	}
	return b
}

// parent returns the index of the backup that the data of e most likely comes from.
func (e *Era) parent(earlier []Era) int {
	for _, matches := range []func(*Era) bool{
		func(p *Era) bool { return e.Number == 0 && e.sameWriter(p) && e.FromMS <= p.UntilMS() },
		func(p *Era) bool { // the era in which a single backup was taken has expired
			return e.Number == 0 && p.pinned() && e.FromMS < p.FromMS && !p.lacks(e)
		},
		e.sameWriter,
		func(p *Era) bool { return p.Origin == e.Origin },
		func(p *Era) bool { return p.SinceMS() <= e.RestoredMS && e.RestoredMS <= p.UntilMS() },
		func(p *Era) bool { return p.SinceMS() <= e.RestoredMS },
	} {
		for at := len(earlier) - 1; at >= 0; at-- {
			if matches(&earlier[at]) {
				return at
			}
		}
	}
	return len(earlier) - 1
}

// sameWriter reports whether the indexes of two backups are known to count the same logs.
func (e *Era) sameWriter(other *Era) bool {
	sameServer := e.Lineage != "" && e.Origin == other.Origin || e.Owner != "" && e.Owner == other.Owner
	return e.Cluster == other.Cluster && (e.Cluster != "" || sameServer)
}

// lacks reports whether e began without some changes of an earlier backup, which may be nil.
func (e *Era) lacks(earlier *Era) bool {
	switch {
	case earlier == nil:
		return false
	case e.Number == 0 && earlier.Number > 0 && e.FromMS < earlier.FromMS: // its beginning has expired
		return earlier.lacks(e)
	case e.takeover.Restored && earlier.Number > 0 && e.Origin == earlier.Origin: // one moment, restored twice
		return true
	case e.sameWriter(earlier):
		return e.beginsBehind(earlier)
	case e.Lineage == "": // release 0.4.0
		return false
	case e.Origin == earlier.Origin: // a server may become a cluster, but not the reverse
		return earlier.Cluster != ""
	case e.RestoredMS == 0: // the original is back
		return e.Lineage == earlier.Lineage
	}
	return earlier.changedAfter(e.RestoredMS)
}

// beginsBehind reports whether a log of e begins at a lower index than it had reached before.
func (e *Era) beginsBehind(earlier *Era) bool {
	beganMS := e.FromMS
	if (e.Number == 0) != (earlier.Number == 0) {
		beganMS -= MaxSkewMS
	}
	return slices.ContainsFunc(e.Shards, func(sh Reach) bool {
		old := earlier.Shard(sh.Group)
		return (sh.based || e.Number == 0) && sh.FirstIndex < old.LastIndex && old.ChangedMS < beganMS
	})
}

// changedAfter reports whether a restore of a moment leaves out changes of e. A restore of the
// newest moment cannot have all of the last round of uploads, so that rest does not count.
func (e *Era) changedAfter(ms int64) bool {
	if slices.ContainsFunc(e.Shards, func(sh Reach) bool { return sh.UntilMS == ms }) {
		ms += RoundMS
	}
	return slices.ContainsFunc(e.Shards, func(sh Reach) bool { return sh.ChangedMS > ms })
}
