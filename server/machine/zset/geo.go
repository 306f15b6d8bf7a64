package zset

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/geo"
)

// errNoPlace is the reply if the centre of a search is a member that does not exist.
const errNoPlace resp.Error = "ERR could not decode requested zset member"

// queryPlaces answers GEOPOS and GEOHASH.
func queryPlaces(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	_, set, err := machine.ReadItems[*T](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	w.Array(len(op.Args))
	for _, member := range op.Args {
		is := Place{}
		if set != nil {
			is = set.Find(member)
		}
		place := geo.PlaceOf(is.Score)
		switch {
		case is.Found && op.Kind == machine.GeoHash:
			w.Bulk(place.AppendHash(nil))
		case is.Found:
			putPlace(w, place)
		case op.Kind == machine.GeoHash:
			w.Null()
		default:
			w.NullArray()
		}
	}
	return 0
}

func putPlace(w *resp.Writer, p geo.Place) {
	w.Array(2)
	w.Double(p.Longitude)
	w.Double(p.Latitude)
}

func queryDistance(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	_, set, err := machine.ReadItems[*T](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	var from, to Place
	if set != nil {
		from, to = set.Find(op.Args[0]), set.Find(op.Args[1])
	}
	if !from.Found || !to.Found {
		w.Null()
		return 0
	}
	w.Bulk(geo.AppendDistance(nil, geo.Distance(geo.PlaceOf(from.Score), geo.PlaceOf(to.Score))/op.Scores[0]))
	return 0
}

// search is a GEOSEARCH.
type search struct {
	set    *T
	area   *geo.Area
	ranges []geo.Range
	unit   float64 // in metres
	count  int     // 0: all
	flags  machine.Flags
	left   int // how many members the ranges have
}

// hit is a member that a search has found.
type hit struct {
	member        []byte
	score, metres float64
}

// searchOf returns the search that op asks for. It returns nil if the key does not exist.
func searchOf(m *machine.Machine, op *machine.Op) (*search, error) {
	_, set, err := machine.ReadItems[*T](m, op.DB, op.Key)
	if err != nil {
		return nil, err
	}
	return searchIn(set, op)
}

// searchIn is searchOf for a set, which may be nil.
func searchIn(set *T, op *machine.Op) (*search, error) {
	var member Place
	if set != nil && len(op.Args) > 0 {
		if member = set.Find(op.Args[0]); !member.Found {
			return nil, errNoPlace
		}
	}
	if set == nil || op.Err != nil {
		return nil, op.Err
	}
	centre := geo.Place{Longitude: op.Scores[1], Latitude: op.Scores[2]}
	if member.Found {
		centre = geo.PlaceOf(member.Score)
	}
	s := &search{set: set, unit: op.Scores[0], count: int(min(op.N[machine.GeoCount], int64(set.Len()))), flags: op.Flags}
	if size := op.Scores[3:]; len(size) == 1 {
		s.area = geo.Circle(centre, size[0]*s.unit)
	} else {
		s.area = geo.Box(centre, size[0]*s.unit, size[1]*s.unit)
	}
	s.ranges = s.area.Ranges()
	for _, r := range s.ranges {
		s.left += set.Below(r.End, false) - set.Below(r.First, false)
	}
	return s, nil
}

// each calls visit for the members in the area until it returns false.
func (s *search) each(visit func(hit) bool) {
	for _, r := range s.ranges {
		for c := s.set.From(s.set.Below(r.First, false)); c.Next() && c.Score < r.End; {
			if metres, inside := s.area.Distance(geo.PlaceOf(c.Score)); inside && !visit(hit{c.Member, c.Score, metres}) {
				return
			}
		}
	}
}

// hits returns what the search finds, in the order of the reply. It may end early once stopped is
// set.
func (s *search) hits(stopped *atomic.Bool) []hit {
	var all []hit
	order := s.order()
	s.each(func(h hit) bool {
		all = append(all, h)
		if order != nil && s.count > 0 && len(all) == 2*s.count+machine.PieceSize {
			slices.SortStableFunc(all, order)
			all = all[:s.count] // the others cannot be in the reply
		}
		return (s.flags&machine.GeoAny == 0 || len(all) < s.count) && (stopped == nil || !stopped.Load())
	})
	if order != nil {
		slices.SortStableFunc(all, order)
	}
	if s.count > 0 && len(all) > s.count {
		return all[:s.count]
	}
	return all
}

// order returns the function that sorts hits for the reply. It returns nil if the hits stay in the
// order in which they were found.
func (s *search) order() func(a, b hit) int {
	switch {
	case s.flags&machine.GeoFar != 0:
		return func(a, b hit) int { return cmp.Compare(b.metres, a.metres) }
	case s.flags&machine.GeoNear != 0 || s.count > 0 && s.flags&machine.GeoAny == 0:
		return func(a, b hit) int { return cmp.Compare(a.metres, b.metres) }
	}
	return nil
}

func querySearch(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	s, err := searchOf(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if s == nil {
		w.Array(0)
		return 0
	}
	s.answer(w, s.hits(nil))
	return 0
}

// longSearch is querySearch for areas with many members. It works on an image of the set.
func longSearch(m *machine.Machine, op *machine.Op) func() (answer func(*resp.Writer)) {
	if !m.IsLong(op) {
		return nil
	}
	s, err := searchOf(m, op)
	if err != nil || s.left <= machine.MostAtOnce {
		return nil
	}
	s.set = s.set.Freeze()
	return func() func(*resp.Writer) {
		hits := s.hits(nil)
		return func(w *resp.Writer) { s.answer(w, hits) }
	}
}

// answer writes the reply. If it is long, the rest is written later. The hits refer to texts of the
// set, so those texts must not change any more.
func (s *search) answer(w *resp.Writer, hits []hit) {
	w.Array(len(hits))
	if rest := (&hitsRest{hits, s.unit, s.flags}); rest.Append(w, w.Room()) {
		s.set.Freeze()
		w.PutOff(rest)
	}
}

// hitsRest is the part of a list of hits that is not written yet.
type hitsRest struct {
	hits  []hit
	unit  float64
	flags machine.Flags
}

// Append implements resp.Rest.
func (r *hitsRest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); len(r.hits) > 0 && w.Len()-start < limit; r.hits = r.hits[1:] {
		r.put(w, &r.hits[0])
	}
	return len(r.hits) > 0
}

func (r *hitsRest) put(w *resp.Writer, h *hit) {
	parts := 1
	for _, with := range [...]machine.Flags{machine.GeoWithDist, machine.GeoWithHash, machine.GeoWithCoord} {
		if r.flags&with != 0 {
			parts++
		}
	}
	if parts > 1 {
		w.Array(parts)
	}
	w.Bulk(h.member)
	if r.flags&machine.GeoWithDist != 0 {
		w.Bulk(geo.AppendDistance(nil, h.metres/r.unit))
	}
	if r.flags&machine.GeoWithHash != 0 {
		w.Int(int64(h.score))
	}
	if r.flags&machine.GeoWithCoord != 0 {
		putPlace(w, geo.PlaceOf(h.score))
	}
}
