package restore

import (
	"fmt"
	"math"
	"strings"

	"github.com/streamd/streamd/server/backup"
)

// newerThan describes the signs that the target has had newer data than a plan restores. serious is
// false if only the rest of the last round of uploads is missing.
func (c *Catalog) newerThan(p *plan, r Request) (traces []string, serious bool) {
	l := p.lineage
	for _, s := range c.singles {
		own := func(r *record) bool { return r.single == s }
		if s.Fault != nil && p.precedes(s) && (s.Shards == nil || l.last(own) != nil) {
			traces, serious = append(traces, s.Fault.Error()+showBegin(s)), true
		}
	}
	moment, single := l.candidates(math.MaxInt64)
	if single != nil && p.precedes(single.record.single) {
		traces = append(traces, fmt.Sprintf("%v of %s", single.record, ShowMoment(single.ms)))
	}
	newest := l.last((*record).isEra)
	for _, era := range l.records {
		if !era.isEra() || moment != nil && era.Number < moment.record.Number && era != p.record {
			continue
		}
		slackMS := int64(0)
		if moment != nil && era == moment.record && len(era.Shards) > 1 && moment.ms == l.history.NewestMS() {
			slackMS = backup.RoundMS
		}
		var ahead []uint16
		for _, sh := range era.Shards {
			if sh.LostHead != nil && era == newest {
				traces = append(traces, fmt.Sprintf("%v, so %s may have later changes", sh.LostHead, showShard(sh.Group)))
				serious = serious || !r.AllowDamage
			}
			if p.lacks(era, sh) {
				ahead = append(ahead, sh.Group)
				serious = serious || slackMS == 0 || max(sh.ChangedMS, sh.UntilMS) > p.ms+slackMS
			}
		}
		if ahead != nil {
			traces = append(traces, fmt.Sprintf("changes of %s up to %s", showShards(ahead), ShowMoment(era.changedMS())))
		}
	}
	return traces, serious
}

func showBegin(s *backup.Single) string {
	if s.Shards == nil {
		return ""
	}
	return "; it is of " + ShowMoment(s.AtMS)
}

func showShards(groups []uint16) string {
	if len(groups) == 1 {
		return showShard(groups[0])
	}
	return "shards " + strings.ReplaceAll(strings.Trim(fmt.Sprint(groups), "[]"), " ", ", ")
}

// precedes reports whether a single backup may be newer than the plan.
func (p *plan) precedes(s *backup.Single) bool {
	if taken := p.single(); taken != nil {
		return s.Number > taken.Number
	}
	return s.AtMS > p.ms
}

// lacks reports whether a shard of an era has changes that the plan does not restore.
func (p *plan) lacks(era *record, sh backup.Reach) bool {
	for _, part := range p.parts {
		if part.Group == sh.Group {
			return sh.ChangedMS > part.UntilMS()
		}
	}
	if p.record != nil && p.lineage.sameLogs(p.record, era) && sh.ChangedMS <= p.ms+backup.MaxSkewMS {
		return sh.LastIndex > p.record.Shard(sh.Group).LastIndex
	}
	return sh.ChangedMS > p.ms
}

// caveats returns the warnings that an operator should see about a plan.
func (c *Catalog) caveats(p *plan) (notes []string) {
	for _, l := range c.lineages {
		switch {
		case l == p.lineage:
		case l.root == p.lineage.root:
			notes = append(notes, fmt.Sprintf("passed over: the diverging %v%s", l, l.role()))
		default:
			notes = append(notes, fmt.Sprintf("passed over: the unrelated %v%s", l, l.role()))
		}
	}
	if p.lineage.guessed() {
		notes = append(notes, "warning: backups of release 0.4.0 do not tell their origin, so the newest state "+
			"may be that of an empty or unrelated server. `streamd backup list` shows the earlier ones")
	}
	for _, n := range c.unfinished {
		notes = append(notes, lacksManifest(n))
	}
	return notes
}
