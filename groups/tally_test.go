package groups

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// TestIndexChangesNoResult plays the same random calls with and without an index.
func TestIndexChangesNoResult(t *testing.T) {
	for seed := range uint64(20) {
		withIndex(t, 1000)
		want := playMisses(t, seed)
		withIndex(t, 8)
		for i, got := range playMisses(t, seed) {
			if got != want[i] {
				t.Fatalf("seed %d, result %d: %q, without an index %q", seed, i, got, want[i])
			}
		}
	}
}

func playMisses(t *testing.T, seed uint64) (results []string) {
	const entries = 40
	rng, x, s := rand.New(rand.NewPCG(seed, 1)), New(), stream.New()
	for ms := range uint64(entries) {
		if err := s.Append(stream.ID{MS: ms + 1}, [][]byte{[]byte("k"), {byte(ms % 3)}}, stream.Limits{}); err != nil {
			t.Fatal(err)
		}
	}
	rules := []*policy.GroupRules{nil, nil, {BuriesExpired: true}, {Flow: policy.Flow{KeyField: "k", Order: true}}}
	image, encoded := x.Freeze(), x.Encode(nil)
	note := func(values ...any) { results = append(results, fmt.Sprint(values...)) }
	for now := int64(1); now < 1000; now++ {
		name, id := fmt.Append(nil, rng.IntN(10+int(seed))), stream.ID{MS: 1 + rng.Uint64N(entries)}
		g := x.Get(name)
		if g == nil {
			g = x.Create(name, stream.ID{MS: rng.Uint64N(entries)}, -1)
			g.AddConsumer([]byte("c"), now)
		}
		switch c := g.Consumer([]byte("c")); rng.IntN(18) {
		case 0:
			x.Destroy(name)
		case 1:
			g.SetLastID(id)
		case 2:
			g.Put(id, c, now, 1)
		case 3:
			g.PassOver(id)
		case 4:
			g.SetRules(rules[rng.IntN(len(rules))])
			g.Regulate(s, now)
		case 5, 6:
			g.SetIdle(now + 1)
		case 7:
			g.See(c, now)
			if g.Flow() != nil {
				var d Dealer
				for d.Begin(g, s, c, now); d.Next(); {
					d.Deliver(1, true)
				}
				d.End()
			}
		case 8:
			if !bytes.Equal(image.Encode(nil), encoded) {
				t.Fatal("an image has changed")
			}
			image, encoded = x.Freeze(), x.Encode(nil)
			if rng.IntN(4) == 0 {
				x = x.Clone()
			}
			note(string(encoded))
		case 9:
			x.Drop(id)
			x.Gone(id)
		case 10:
			note(x.Received(id), x.HighestRead(), x.PendingBesides(g, id), x.NeedsBesides(g, id, true))
		case 11, 12, 13:
			note(x.LoseIdle(id))
		default:
			x.Expire(id, func(g *Group) {
				g.Counters().Expired++
				if g.Ack(id) || g.buriesExpired() {
					note(string(g.name))
				}
			})
		}
	}
	return append(results, string(x.Encode(nil)))
}
