package executor_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// BenchmarkLimitedUser measures the cost of rights. A client sends 16 commands a turn, without
// socket and log. In every other turn it has all rights, so that both kinds of turn meet the same
// state on the same machine.
func BenchmarkLimitedUser(b *testing.B) {
	const entries = 16_000
	for _, command := range []string{
		"XADD jobs:new * f " + strings.Repeat("v", 100), "XREADGROUP GROUP g c COUNT 1 STREAMS jobs:s >", "XACK jobs:s g 1-0",
	} {
		words := strings.Fields(command)
		b.Run(words[0], func(b *testing.B) {
			r := newRig(b, "appendonly", "no")
			r.clock = time.Now
			r.limit("bench", "+@read +@write +@stream -@dangerous ~config:* ~jobs:*")
			for i := range entries {
				r.say("setup", fmt.Sprintf("XADD jobs:s %d-0 f %0100d", i+1, i))
			}
			var in []byte
			for range 16 {
				in = request(in, words...)
			}
			c := r.client("bench")
			limits := c.s.Rights
			var took [2]time.Duration
			for turn := 0; b.Loop(); turn++ {
				if turn%(entries/16) == 0 {
					r.say("setup", "DEL jobs:new")
					r.say("setup", "XGROUP DESTROY jobs:s g")
					r.say("setup", "XGROUP CREATE jobs:s g 0")
					r.client("setup").s.W.Buf = nil
				}
				c.s.Rights = nil
				if turn%2 == 1 {
					c.s.Rights = limits
				}
				c.in, c.s.W.Buf = in, c.s.W.Buf[:0]
				begun := time.Now()
				r.locked(c.execute)
				took[turn%2] += time.Since(begun)
			}
			b.ReportMetric(float64(took[0].Nanoseconds())/float64(b.N)/8, "ns/free")
			b.ReportMetric(float64(took[1].Nanoseconds())/float64(b.N)/8, "ns/limited")
		})
	}
}
