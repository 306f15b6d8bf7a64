package backup

import (
	"cmp"
	"slices"
)

// Era describes one era of a history.
type Era struct {
	Author
	Number int
	FromMS int64   // the time of its oldest base or head
	Shards []Reach // by group

	token    string   // Owner.Token
	diverged bool     // Owner.Diverged
	takeover Takeover // Owner.Takeover
	pin      Branch   // zero if the era has no pin
}

// SinceMS returns FromMS, or the beginning of the era's branch if that is recorded.
func (e *Era) SinceMS() int64 { return cmp.Or(e.pin.sinceMS, e.FromMS) }

// UntilMS returns the time of the last upload of any shard.
func (e *Era) UntilMS() int64 {
	ms := e.FromMS
	for _, sh := range e.Shards {
		ms = max(ms, sh.UntilMS, sh.ChangedMS)
	}
	return ms
}

// Shard returns the reach of a shard, which is zero if the era lacks it.
func (e *Era) Shard(group uint16) Reach {
	if at := slices.IndexFunc(e.Shards, func(sh Reach) bool { return sh.Group == group }); at >= 0 {
		return e.Shards[at]
	}
	return Reach{}
}

// Reach says how much of a shard's log a target has, whether or not it can be restored.
type Reach struct {
	Group   uint16
	UntilMS int64 // time of the last upload; 0: there was none
	// ChangedMS is an upper bound for the time of the newest change that has left a trace.
	ChangedMS int64
	// FirstIndex is that of the oldest base, and LastIndex that of the newest change.
	FirstIndex, LastIndex uint64
	// LostHead is set if the head is missing or damaged. The log may then reach further.
	LostHead *ObjectError

	based bool // the shard has a base
}

// Eras describes the eras, the oldest first. It leaves out the remains of those that have expired.
func (h *History) Eras() (list []Era) {
	for at, e := range h.eras {
		owner, known := h.owners[e[0].Era]
		d := Era{
			Number: e[0].Era, Author: Author{Origin: owner.Origin, Owner: owner.ID},
			token: owner.Token, diverged: owner.Diverged, takeover: owner.Takeover, pin: h.pins[e[0].Era],
		}
		if e[0].Group > 0 {
			d.Cluster = owner.ID
		}
		for _, sh := range e {
			fromMS := sh.head.UntilMS
			for _, b := range slices.Backward(sh.bases) {
				d.Origin, d.Cluster = cmp.Or(d.Origin, b.Origin), cmp.Or(d.Cluster, b.Cluster)
				known, fromMS = true, b.AtMS
			}
			if fromMS > 0 {
				d.FromMS = min(cmp.Or(d.FromMS, fromMS), fromMS)
			}
			d.Shards = append(d.Shards, sh.reach())
		}
		for group := uint16(1); e[0].Group > 0 && int(group) <= owner.Shards; group++ {
			if h.lines[Line{d.Number, group}] == nil {
				d.Shards = append(d.Shards, Reach{Group: group})
			}
		}
		slices.SortFunc(d.Shards, func(a, b Reach) int { return cmp.Compare(a.Group, b.Group) })
		if !known && len(h.eras) == 1 { // without a name, it would pass for a relative of any later backup
			d.Owner = "unknown"
		}
		if known || at == len(h.eras)-1 {
			list = append(list, d)
		}
	}
	return list
}

func (sh *shardHistory) reach() Reach {
	r := Reach{Group: sh.Group, UntilMS: sh.head.UntilMS, LostHead: sh.headFault, based: len(sh.bases) > 0}
	if n := len(sh.stretches); n > 0 {
		last := sh.stretches[n-1]
		r.LastIndex = last.to.index
		r.ChangedMS = last.to.untilMS
		if last.gap {
			r.ChangedMS = sh.head.UntilMS // a gap does not record its end time
			for _, b := range slices.Backward(sh.bases) {
				if b.Index >= r.LastIndex {
					r.ChangedMS = b.AtMS
				}
			}
		}
	}
	if sh.lastState.index > r.LastIndex {
		r.LastIndex, r.ChangedMS = sh.lastState.index, max(r.ChangedMS, sh.lastState.untilMS)
	}
	r.FirstIndex = r.LastIndex
	if r.based {
		r.FirstIndex = sh.bases[0].Index
	}
	if (r.based || sh.lastState.index > 0) && sh.head.Serial == 0 && r.LostHead == nil {
		r.LostHead = sh.missingHead()
	}
	return r
}

// Lineages returns the name of each era's lineage, by the number of the era.
func (h *History) Lineages() map[int]string {
	eras, byEra := h.Eras(), map[int]string{}
	authors := make([]Author, len(eras))
	for at, e := range eras {
		authors[at] = e.Author
	}
	for at, name := range Lineages(authors) {
		byEra[eras[at].Number] = name
	}
	return byEra
}

// Only returns a view of h for plans and spans within some eras. Exclude on h affects the view.
func (h *History) Only(eras ...Era) *History {
	view := *h
	view.eras = slices.DeleteFunc(slices.Clone(h.eras), func(e era) bool {
		return !slices.ContainsFunc(eras, func(d Era) bool { return d.Number == e[0].Era })
	})
	return &view
}
