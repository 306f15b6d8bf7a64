package room

import "testing"

func TestMajorityLimit(t *testing.T) {
	small, large, unknown := Voter{Limit: 256}, Voter{Limit: 512}, Voter{}
	for _, c := range []struct {
		followers []Voter
		want      int64
	}{
		{nil, 0},
		{[]Voter{small}, 256},
		{[]Voter{small, small}, 256},
		{[]Voter{large, small}, 512},
		{[]Voter{small, unknown}, 0},
		{[]Voter{small, large, small}, 256},
		{[]Voter{small, large, small, unknown}, 512},
		{[]Voter{small, {Limit: 512, Extra: dataPercent}}, 412},
		{[]Voter{small, {Limit: 256, Extra: -dataPercent}}, 356},
	} {
		if got := MajorityLimit(c.followers); got != c.want {
			t.Errorf("%v: %d, want %d", c.followers, got, c.want)
		}
	}
}
