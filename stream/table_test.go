package stream

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// tableModel is a table of deadlines beside a map with the same content.
type tableModel struct {
	s    *Stream
	want map[ID]int64
}

func (m tableModel) table() *table { return &m.s.ownTerms().deadlines }

func (m tableModel) step(t *testing.T, r *rand.Rand, step int) {
	id := ID{1 + r.Uint64N(uint64(step)+1), r.Uint64N(2)}
	switch n := r.IntN(200); {
	case n == 0:
		to := ID{id.MS / 2, 0}
		m.table().removeUpTo(to)
		maps.DeleteFunc(m.want, func(id ID, _ int64) bool { return !to.Less(id) })
	case n < 4:
		now, limit := r.Int64N(12), r.IntN(60)
		due := slices.SortedFunc(maps.Keys(m.want), func(a, b ID) int { return cmp.Or(cmp.Compare(m.want[a], m.want[b]), a.Compare(b)) })
		due = slices.DeleteFunc(due, func(id ID) bool { return m.want[id] > now })
		due = due[:min(limit, len(due))]
		if got := m.s.TakeDue(nil, now, limit); !slices.Equal(got, due) {
			t.Fatalf("step %d: due are %v, want %v", step, got, due)
		}
		for _, id := range due {
			delete(m.want, id)
		}
	case n < 80:
		if _, had := m.want[id]; m.table().remove(id, nil) != had {
			t.Fatalf("step %d: remove %v", step, id)
		}
		delete(m.want, id)
	default:
		if n < 150 {
			id.MS = uint64(step) + 1
		}
		m.want[id] = 1 + r.Int64N(40)
		m.table().setDeadline(id, m.want[id])
	}
}

func (m tableModel) compare(t *testing.T) {
	t.Helper()
	x, got, memory := m.table(), []ID(nil), int64(0)
	x.each(MinID, func(id ID, value []byte) bool {
		if ms, _ := m.s.Deadline(id); timeIn(value) != m.want[id] || ms != m.want[id] || ms < m.s.NextDeadline() {
			t.Fatalf("%v has %d, want %d; the next deadline is %d", id, ms, m.want[id], m.s.NextDeadline())
		}
		got = append(got, id)
		return true
	})
	if want := slices.SortedFunc(maps.Keys(m.want), ID.Compare); !slices.Equal(got, want) || x.n != int64(len(want)) {
		t.Fatalf("%d ids, counted %d, want %d", len(got), x.n, len(want))
	}
	if len(got) == 0 {
		return
	}
	x.eachPage(MinID, func(p *tablePage) bool {
		memory += p.memory()
		return true
	})
	if n := x.countFrom(got[len(got)/3]); n != int64(len(got)-len(got)/3) || memory != x.memory {
		t.Fatalf("%d items in the upper two thirds of %d; %d bytes, counted %d", n, len(got), memory, x.memory)
	}
}

// TestTable: a table behaves like a map, and an image of it never changes.
func TestTable(t *testing.T) {
	for seed := range uint64(4) {
		r, m := rand.New(rand.NewPCG(seed, 1)), tableModel{New(), map[ID]int64{}}
		m.table().pageItems = 32
		image := tableModel{m.s.Freeze(), nil}
		for step := range 4000 {
			m.step(t, r, step)
			if step%200 == 0 {
				m.compare(t)
				image.compare(t)
				image = tableModel{m.s.Freeze(), maps.Clone(m.want)}
			}
		}
	}
}
