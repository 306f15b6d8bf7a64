package clusterclock

import (
	"testing"
	"testing/synctest"
	"time"
)

const month = 30 * 24 * time.Hour

func ahead(d time.Duration) Reading { return Reading{WallMS: time.Now().Add(d).UnixMilli()} }

func TestCompare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		right, old := ahead(0), Reading{}
		witness := Reading{WallMS: right.WallMS, MajorityMS: right.WallMS}
		for _, c := range []struct {
			name      string
			members   int
			own, want time.Duration
			heard     []Reading
			checked   bool
		}{
			{"alone", 1, month, month, nil, true},
			{"nobody has answered", 3, month, month, nil, false},
			{"ahead", 3, month, 0, []Reading{right, right}, true},
			{"behind", 3, -month, 0, []Reading{right, right}, true},
			{"a minute", 3, time.Minute, time.Minute, []Reading{right, right}, true},
			{"over a minute", 3, 61 * time.Second, 0, []Reading{right, right}, true},
			{"another is wrong", 3, 0, 0, []Reading{right, ahead(month)}, true},
			{"two majorities", 3, 0, 0, []Reading{ahead(time.Minute), ahead(2 * time.Minute)}, true},
			{"all differ", 3, month, month, []Reading{right, ahead(-month)}, true},
			{"one against one", 3, month, month, []Reading{right}, false},
			{"a witness", 3, month, 0, []Reading{witness}, true},
			{"half is no majority", 4, month, month, []Reading{right, right, ahead(month)}, true},
			{"two of five", 5, month, 0, []Reading{right, right, right, ahead(month)}, true},
			{"an older release", 3, 0, 0, []Reading{old}, true},
			{"older releases are no majority", 3, 0, 0, []Reading{old, old}, true},
		} {
			clock := New(func() time.Time { return time.Now().Add(c.own) })
			others := []string{"a", "b", "c", "d"}[:c.members-1]
			for i, r := range c.heard {
				clock.Hear(others[i], r)
			}
			clock.Compare(others)
			got := time.Until(clock.Now())
			if got != c.want || clock.Checked() != c.checked || clock.Outvoted() != (c.own != c.want) {
				t.Errorf("%s: %v ahead, %+v", c.name, got, clock.verdict.Load())
			}
		}
	})
}

func TestJumpWaitsForTheMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		skew, others := time.Duration(0), []string{"a", "b"}
		clock := New(func() time.Time { return time.Now().Add(skew) })
		want := func(when string, d time.Duration) {
			t.Helper()
			if got := time.Until(clock.Now()); got != d {
				t.Errorf("%s: %v ahead, want %v", when, got, d)
			}
		}
		clock.Hear("a", ahead(0))
		clock.Hear("b", ahead(0))
		<-time.After(time.Hour)
		skew = month
		want("before a comparison", 0)
		clock.Compare(others)
		want("with old readings", 0)
		clock.Compare([]string{"a", "b", "new"})
		want("while a node joins", 0)
		clock.Hear("a", ahead(month))
		clock.Compare(others)
		want("after a second clock was set", month)
	})
}
