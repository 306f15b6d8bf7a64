package loop

import (
	"bytes"
	"math"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// lookAheadBytes bounds the input that lookAhead parses.
const lookAheadBytes = 16 << 10

// lookAhead prefetches the streams of the next pipelined XADDs into the processor's cache. It
// returns after how many requests it should be called again in this turn. The caller holds the
// lock.
func (c *conn) lookAhead() (requests int) {
	m := c.l.executor.Scattered(c.s)
	if m == nil {
		return math.MaxInt
	}
	var parser resp.Parser
	var keys [machine.MostPrefetched][]byte
	in, limits := c.in[c.start:min(len(c.in), c.start+lookAheadBytes)], c.l.settings.Limits(c.s.Authenticated)
	for ; requests < len(keys) && len(in) > 0 && in[0] == '*'; requests++ {
		args, n, _ := parser.ParseIn(&c.l.argBuffer, in, limits) // an error is answered in its turn
		if len(args) < 2 || string(args[0]) != "XADD" && string(args[0]) != "xadd" || bytes.Equal(args[1], keys[0]) {
			break
		}
		keys[requests], in = args[1], in[n:]
	}
	if requests < 2 {
		return math.MaxInt
	}
	m.PrefetchStreams(c.s.DB, keys[:requests])
	return requests
}
