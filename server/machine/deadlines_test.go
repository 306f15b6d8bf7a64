package machine

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// TestManyDeadlines gives keys deadlines, moves and removes them. Keys must go when they are due,
// and no others.
func TestManyDeadlines(t *testing.T) {
	r := rand.New(rand.NewPCG(11, 12))
	m, want, nowMS := New(2), map[string]int64{}, int64(1000)
	apply := func(op Op) {
		op.AtMS = nowMS
		m.Apply(&op, nil)
	}
	for round := range 60 {
		for range 1000 {
			key := fmt.Sprint("key", r.IntN(5000))
			switch ms := nowMS + 1 + r.Int64N(500); r.IntN(6) {
			case 0, 1:
				apply(on(Set, key, "v").in(1).with(0, ms))
				want[key] = ms
			case 2:
				if _, there := want[key]; there {
					apply(on(ExpireAt, key).in(1).with(0, ms))
					want[key] = ms
				}
			case 3:
				if _, there := want[key]; there {
					apply(on(Persist, key).in(1))
					want[key] = Never
				}
			case 4:
				if round%20 > 10 { // the table becomes small again
					apply(Op{Logged: Logged{Kind: Del, DB: 1, Args: list(key)}})
					delete(want, key)
				}
			}
		}
		nowMS += r.Int64N(200)
		for m.AnyExpired(1, nowMS) {
			m.Expired(nowMS, 50, func(db int, key []byte) {
				if ms := want[string(key)]; db != 1 || ms > nowMS {
					t.Errorf("%s of database %d goes at %d, it expires at %d", key, db, nowMS, ms)
				}
				apply(Op{Logged: Logged{Kind: Expire, DB: db, Key: key}})
			})
		}
		for key, ms := range want {
			if ms <= nowMS {
				delete(want, key)
			}
		}
		if int(m.Len(1)) != len(want) {
			t.Fatalf("%d keys are left, want %d", m.Len(1), len(want))
		}
		if next, ok := m.NextExpiry(); ok && next <= nowMS {
			t.Errorf("something is due at %d, when all that was due at %d is gone", next, nowMS)
		}
		checkSize(t, m)
	}
}
