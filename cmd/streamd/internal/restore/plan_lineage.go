package restore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// chooseLineage returns the only lineage that a request can mean.
func (c *Catalog) chooseLineage(r Request) (*lineage, error) {
	named := c.named(r.History)
	if len(named) == 1 && r.UntilMS != 0 {
		return cmp.Or(c.inLine(named[0], r.UntilMS), named[0]), nil
	}
	if len(named) < 2 {
		return c.exactlyOne(named, r)
	}
	begun := slices.DeleteFunc(slices.Clone(named), func(l *lineage) bool { return l.records[0].FromMS > r.limitMS() })
	open := slices.DeleteFunc(slices.Clone(begun), func(l *lineage) bool { return l.settled })
	switch {
	case len(begun) == 0:
		return named[0], nil
	case len(open) == 1:
		return open[0], nil
	case len(open) == 0 && r.UntilMS != 0:
		return cmp.Or(c.inLine(c.current(), r.UntilMS), writerAt(begun, r.UntilMS)), nil
	}
	return c.exactlyOne(begun, r)
}

// named returns the lineages with an id that begins with prefix.
func (c *Catalog) named(prefix string) []*lineage {
	return slices.DeleteFunc(slices.Clone(c.lineages), func(l *lineage) bool { return !l.hasID(prefix) })
}

// exactlyOne returns the only lineage that was found for a request, or else the choices.
func (c *Catalog) exactlyOne(found []*lineage, r Request) (*lineage, error) {
	text := "has unrelated histories, as after a start with an empty data directory"
	switch {
	case len(c.lineages) == 0:
		faults := append(c.Faults(), fmt.Errorf("%s has no complete backup", c.target))
		return nil, c.offerOrphan(0, errors.Join(faults...))
	case len(found) == 1:
		return found[0], nil
	case len(found) == 0:
		found = c.lineages
		text = fmt.Sprintf("has no history %q, only", r.History)
	case !slices.ContainsFunc(found, func(l *lineage) bool { return l.root != found[0].root }):
		text = "has diverging histories: a server went back to an earlier state, as after a restore or " +
			"a start from an old disk"
	}
	found = preferring(found, func(l *lineage) bool { return !l.settled })
	found = preferring(found, func(l *lineage) bool { return l.current })
	var names []string
	for _, l := range found {
		names = append(names, l.String()+l.role())
	}
	unsure := &UnsureError{Reason: fmt.Errorf("%s %s:%s", c.target, text, listed(names))}
	// The last state of a history that ended earlier is a poor answer to a request for a moment.
	for _, l := range preferring(found, func(l *lineage) bool { return l.covers(r.UntilMS) }) {
		unsure.Offers = append(unsure.Offers, c.offerLineage(l, r)...)
	}
	return nil, unsure
}

// preferring returns the lineages that match, followed by the others.
func preferring(all []*lineage, matches func(*lineage) bool) []*lineage {
	var first, rest []*lineage
	for _, l := range all {
		if matches(l) {
			first = append(first, l)
		} else {
			rest = append(rest, l)
		}
	}
	return append(first, rest...)
}

// offerLineage returns the requests for one lineage that come closest to r.
func (c *Catalog) offerLineage(l *lineage, r Request) []Offer {
	r.History = l.shortID()
	if r.History == "" {
		return nil
	}
	about := "history " + r.History + l.role()
	if p, err := c.only(l).plan(r); err == nil {
		return []Offer{{Request: r, About: about + ": " + p.String()}}
	}
	offers := l.offers(r)
	for at := range offers {
		offers[at].About = about + ", which is incomplete: " + offers[at].About
	}
	return offers
}
