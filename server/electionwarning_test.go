package server

import (
	"slices"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
)

func TestRestlessShards(t *testing.T) {
	start := time.Unix(1e9, 0)
	for _, c := range []struct {
		name  string
		every time.Duration
		terms int
		want  []uint16
	}{
		{"a rolling restart", 20 * time.Second, 4, nil},
		{"a busy machine", 9 * time.Second, 20, []uint16{1}},
		{"an election now and then", 2 * time.Minute, 50, nil},
	} {
		var e elections
		var got []uint16
		for i := range c.terms {
			at := start.Add(time.Duration(i) * c.every)
			view := []cluster.ShardView{
				{Group: 1, Term: uint64(40 + i)},
				{Group: 2, Term: 7},
				{Group: 3, Term: uint64(1 + i), Handed: true},
			}
			got = append(got, e.observe(view, at)...)
			got = append(got, e.observe(view, at.Add(time.Second))...) // the same term counts once
		}
		if !slices.Equal(slices.Compact(got), c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}
