package types_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/geo"
	_ "github.com/streamd/streamd/server/machine/types"
)

// TestSearchesFindTheNearest compares searches among many places with a look at each of them. A
// search at once, one aside and one that stores must agree.
func TestSearchesFindTheNearest(t *testing.T) {
	r, m := rand.New(rand.NewPCG(3, 4)), machine.New(1)
	do := func(op machine.Op) string {
		var w resp.Writer
		op.AtMS = 1
		if op.Kind.Writes() {
			m.Apply(&op, &w)
		} else {
			m.Query(&op, &w, 1)
		}
		return string(w.Buf)
	}
	add := machine.Op{Logged: machine.Logged{Kind: machine.ZAdd, Key: []byte("z")}}
	places := map[string]geo.Place{}
	for i := range 3 * machine.MostAtOnce {
		p := geo.Place{Longitude: 10 + r.NormFloat64(), Latitude: 50 + r.NormFloat64()}
		add.Args, add.Scores = append(add.Args, fmt.Appendf(nil, "m%d", i)), append(add.Scores, p.Score())
		places[fmt.Sprint("m", i)] = geo.PlaceOf(p.Score())
	}
	do(add)
	aside := 0
	for range 60 {
		centre := geo.Place{Longitude: 10 + r.NormFloat64(), Latitude: 50 + r.NormFloat64()}
		far := r.IntN(2) == 0
		op := machine.Op{
			Logged: machine.Logged{
				Kind:  machine.GeoSearch,
				Key:   []byte("z"),
				Flags: machine.GeoNear,
				N:     [4]int64{int64(r.IntN(3) * r.IntN(300))},
			},
		}
		stored := machine.Op{Logged: machine.Logged{Kind: machine.ZRange, Key: []byte("near"), N: [4]int64{0, -1, 0, -1}}}
		if far {
			op.Flags, stored.Flags = machine.GeoFar, machine.RangeReverse
		}
		op.Scores = []float64{1000, centre.Longitude, centre.Latitude, float64(r.IntN(300))}
		area := geo.Circle(centre, 1000*op.Scores[3])
		if r.IntN(2) == 0 {
			op.Scores = append(op.Scores, float64(r.IntN(300)))
			area = geo.Box(centre, 1000*op.Scores[3], 1000*op.Scores[4])
		}
		want := nearest(places, area, far, int(op.N[0]))
		if got := do(op); got != want {
			t.Fatalf("%+v found %.100q…, want %.100q…", op, got, want)
		}
		if find := m.Aside(&op, 1); find != nil {
			var w resp.Writer
			find()(&w)
			aside++
			if string(w.Buf) != want {
				t.Fatalf("%+v found %.100q… aside, want %.100q…", op, w.Buf, want)
			}
		}
		op.Kind, op.Group, op.Flags = machine.GeoSearchStore, []byte("near"), op.Flags|machine.GeoDistances
		do(op)
		if got := do(stored); got != want {
			t.Fatalf("%+v stored %.100q…, want %.100q…", op, got, want)
		}
	}
	if aside == 0 {
		t.Error("no search was carried out aside")
	}
}

// nearest returns the reply with the nearest places in an area, or the farthest. count 0 stands for
// all.
func nearest(places map[string]geo.Place, area *geo.Area, far bool, count int) string {
	type found struct {
		name   string
		metres float64
	}
	var all []found
	for name, p := range places {
		if metres, inside := area.Distance(p); inside {
			all = append(all, found{name, metres})
		}
	}
	slices.SortFunc(all, func(a, b found) int { return cmp.Compare(a.metres, b.metres) })
	if far {
		slices.Reverse(all)
	}
	if count > 0 {
		all = all[:min(count, len(all))]
	}
	text := fmt.Appendf(nil, "*%d\r\n", len(all))
	for _, f := range all {
		text = fmt.Appendf(text, "$%d\r\n%s\r\n", len(f.name), f.name)
	}
	return string(text)
}

// TestLongSearchOfExpiredKey checks that a search of many places finds none once the key has
// expired, even if it is still there.
func TestLongSearchOfExpiredKey(t *testing.T) {
	m := machine.New(1)
	addPlaces(m, 2*machine.MostAtOnce)
	m.Apply(&machine.Op{Logged: machine.Logged{Kind: machine.ExpireAt, Key: []byte("z"), N: [4]int64{1000}, AtMS: 1}}, nil)
	search := machine.Op{Logged: machine.Logged{Kind: machine.GeoSearch, Key: []byte("z"), Scores: []float64{1000, 10, 50, 500}}}
	if m.Aside(&search, 999) == nil {
		t.Error("a long search is not carried out aside")
	}
	if m.Aside(&search, 1000) != nil {
		t.Error("a search of an expired key is carried out aside")
	}
	var w resp.Writer
	m.Query(&search, &w, 1000)
	if string(w.Buf) != "*0\r\n" {
		t.Errorf("an expired key has %.40q", w.Buf)
	}
}

// TestLongReplyOfSearch checks that the part of a reply that is written later shows the places as
// they were.
func TestLongReplyOfSearch(t *testing.T) {
	m := machine.New(1)
	add := addPlaces(m, 300)
	search := machine.Op{
		Logged: machine.Logged{
			Kind:   machine.GeoSearch,
			Key:    []byte("z"),
			Scores: []float64{1000, 10, 50, 500},
			Flags:  machine.GeoWithCoord | machine.GeoWithHash,
		},
	}
	var want resp.Writer
	m.Query(&search, &want, 1)
	w := resp.Writer{Piece: 500}
	m.Query(&search, &w, 1)
	if len(w.Gaps) != 1 {
		t.Fatalf("%d parts of the reply are written later", len(w.Gaps))
	}
	m.Apply(&machine.Op{Logged: machine.Logged{Kind: machine.ZRem, Key: add.Key, Args: add.Args[50:], AtMS: 2}}, nil)
	for i := range add.Args {
		add.Args[i] = fmt.Appendf(nil, "n%d", i)
	}
	m.Apply(&add, nil)
	for more := true; more; {
		more = w.Gaps[0].Rest.Append(&w, 500)
	}
	if string(w.Buf) != string(want.Buf) {
		t.Errorf("the reply has changed:\n%.300q\n%.300q", w.Buf, want.Buf)
	}
}

// addPlaces adds n places to the key z, and returns the op.
func addPlaces(m *machine.Machine, n int) machine.Op {
	add := machine.Op{Logged: machine.Logged{Kind: machine.ZAdd, Key: []byte("z"), AtMS: 1}}
	for i := range n {
		add.Args = append(add.Args, fmt.Appendf(nil, "m%d", i))
		add.Scores = append(add.Scores, geo.Place{Longitude: 10 + float64(i)/1e4, Latitude: 50}.Score())
	}
	m.Apply(&add, nil)
	return add
}
