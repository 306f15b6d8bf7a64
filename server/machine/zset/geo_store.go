package zset

import (
	"sync/atomic"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/geo"
)

// applySearchStore carries out GEOSEARCHSTORE, and GEORADIUS with STORE or STOREDIST.
func applySearchStore(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	s, err := searchOf(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	event, result := "geosearchstore", New()
	if op.Flags&machine.GeoRadius != 0 {
		event = "georadiusstore"
	}
	if s != nil {
		limits := limitsOf(m.Limits())
		draft, _ := m.Drafted(op).(*T)
		if draft == nil {
			draft = s.result(nil, limits)
		}
		result = draft.Packed(limits)
	}
	return store(m, op.DB, op.Destination(), result, event, w)
}

// result returns the set that the search stores, with the encoding skiplist. It may end early once
// stopped is set.
func (s *search) result(stopped *atomic.Bool, limits Limits) *T {
	t := NewBuilder(limits)
	if s.count > 0 {
		for _, h := range s.hits(stopped) {
			t.Add(h.member, s.stored(h))
		}
		return t.Set()
	}
	s.each(func(h hit) bool {
		t.Add(h.member, s.stored(h))
		return stopped == nil || !stopped.Load()
	})
	return t.Set()
}

// stored returns the score that a hit gets in the destination set.
func (s *search) stored(h hit) float64 {
	if s.flags&machine.GeoDistances != 0 {
		return h.metres / s.unit
	}
	return h.score
}

// searchPlan is the plan of GEOSEARCHSTORE.
type searchPlan struct {
	*search
	limits Limits
}

// planSearch returns the plan of op, nil if its area has few members.
func planSearch(m *machine.Machine, op *machine.Op) machine.Plan {
	s, err := searchOf(m, op)
	if err != nil || s == nil || s.left <= machine.MostAtOnce {
		return nil
	}
	return &searchPlan{s, limitsOf(m.Limits())}
}

// Freeze implements machine.Plan.
func (p *searchPlan) Freeze() machine.Plan {
	image := *p.search
	image.set = p.set.Freeze()
	return &searchPlan{&image, p.limits}
}

// alike reports whether two plans search the same area. The areas can differ if the centre is a
// member that has moved.
func (p *searchPlan) alike(then *searchPlan) bool {
	return p.limits == then.limits && *p.area == *then.area
}

// Same implements machine.Plan.
func (p *searchPlan) Same(image machine.Plan) bool {
	then, ok := image.(*searchPlan)
	return ok && p.alike(then) && p.set.Same(then.set)
}

// Changes implements machine.Plan. With COUNT, one change can move any member into the result.
func (p *searchPlan) Changes(image machine.Plan, limit int) (members [][]byte, ok bool) {
	then := image.(*searchPlan)
	if p.count > 0 || !p.alike(then) {
		return nil, false
	}
	return p.set.Changes(then.set, limit)
}

// Compute implements machine.Plan.
func (p *searchPlan) Compute(stopped *atomic.Bool) machine.Collection {
	return p.result(stopped, p.limits)
}

// Update implements machine.Plan.
func (p *searchPlan) Update(result machine.Collection, members [][]byte) {
	t := result.(*T)
	for _, member := range members {
		is := p.set.Find(member)
		h := hit{score: is.Score}
		if is.Found {
			h.metres, is.Found = p.area.Distance(geo.PlaceOf(is.Score))
		}
		t.Put(member, p.stored(h), is.Found, p.limits)
	}
}

func fitsSearch(op *machine.Op) bool {
	if len(op.Scores) < 4 || len(op.Scores) > 5 || len(op.Args) > 1 || !numbers(op.Scores) ||
		geo.UnitName(op.Scores[0]) == "" || min(op.Scores[3], op.Scores[len(op.Scores)-1]) < 0 {
		return false
	}
	place := geo.Place{Longitude: op.Scores[1], Latitude: op.Scores[2]}
	return place.Valid() && op.N[machine.GeoCount] >= 0 && machine.AtMostOne(op.Flags&(machine.GeoNear|machine.GeoFar)) &&
		(op.N[machine.GeoCount] > 0 || op.Flags&machine.GeoAny == 0)
}

func wordsSearch(op *machine.Op, w *machine.Words) {
	from, size := op.Scores[1:3], op.Scores[3:]
	radius := op.Flags&machine.GeoRadius != 0
	option := func(name string) {
		if !radius {
			w.Add(name)
		}
	}
	switch {
	case !radius:
		w.Bytes(op.Destination(), op.Key)
	case len(op.Args) > 0:
		*w = machine.Words{[]byte("GEORADIUSBYMEMBER"), op.Key}
	default:
		*w = machine.Words{[]byte("GEORADIUS"), op.Key}
	}
	if len(op.Args) > 0 {
		option("FROMMEMBER")
		w.Bytes(op.Args[0])
	} else {
		option("FROMLONLAT")
		addScore(w, from[0])
		addScore(w, from[1])
	}
	option([]string{"BYRADIUS", "BYBOX"}[len(size)-1])
	for _, n := range size {
		addScore(w, n)
	}
	w.Add(geo.UnitName(op.Scores[0]))
	w.Flag(op, machine.GeoNear, "ASC")
	w.Flag(op, machine.GeoFar, "DESC")
	w.Option("COUNT", op.N[machine.GeoCount], 0)
	w.Flag(op, machine.GeoAny, "ANY")
	switch {
	case !radius:
		w.Flag(op, machine.GeoDistances, "STOREDIST")
	case op.Flags&machine.GeoDistances != 0:
		w.Add("STOREDIST")
		w.Bytes(op.Destination())
	default:
		w.Add("STORE")
		w.Bytes(op.Destination())
	}
}
