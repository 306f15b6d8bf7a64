package groups

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/streamd/streamd/stream"
)

// TestHeedRequestsTouchesNoGroup: setting GROUPIDLE takes as long with many groups as with few, and
// has the same effect as if each group had recorded the time.
func TestHeedRequestsTouchesNoGroup(t *testing.T) {
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 1))
		lazy, each := New(), New()
		both := func(do func(x *Set)) { do(lazy); do(each) }
		name := func() []byte { return fmt.Appendf(nil, "%d", r.IntN(8)) }
		for i := range 8 {
			both(func(x *Set) {
				g := x.Create(fmt.Append(nil, i), stream.MinID, 0)
				for c := range i % 3 {
					g.AddConsumer(fmt.Append(nil, c), int64(10+c+i))
				}
			})
		}
		var images [2]*Set
		lazy.HeedRequests(20)
		lazy.Ascend(func(g *Group) bool {
			if g.ext != nil {
				t.Fatalf("%s has changed", g.Name())
			}
			return true
		})
		each.Update(func(g *Group) {
			g.SetAskedMS(20)
			if g.NumConsumers() > 0 {
				g.SetAskedMS(0)
				g.SetAskedMS(g.askedMS())
			}
		})
		for step := range 200 {
			now, group, consumer, what := int64(21+step), name(), fmt.Append(nil, r.IntN(3)), r.IntN(40)
			both(func(x *Set) {
				g := x.Get(group)
				c := g.Consumer(consumer)
				switch {
				case what == 0:
					x.Disregard(30, now)
				case what == 1 && seed%4 == 0:
					x.IgnoreRequests()
				case what == 2 && seed%4 == 0:
					x.HeedRequests(now)
				case what < 5 && c != nil:
					g.DeleteConsumer(consumer)
				case what < 8 && c != nil:
					g.See(c, now-5) // a clock can go back
				case what < 10 && c == nil:
					g.AddConsumer(consumer, now)
				}
			})
			if step == 100 {
				images = [2]*Set{lazy.Freeze(), each.Freeze()}
			}
			if a, b := lazy.Encode(nil), each.Encode(nil); !bytes.Equal(a, b) {
				t.Fatalf("seed %d, step %d: the sets differ", seed, step)
			}
		}
		if !bytes.Equal(images[0].Encode(nil), images[1].Encode(nil)) {
			t.Errorf("seed %d: the images differ", seed)
		}
	}
}
