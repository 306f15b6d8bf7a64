package crashfs

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// TestContent compares random writes and reads with those of a slice.
func TestContent(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		var c content
		var want []byte
		for range 12 {
			w := write{r.Int64N(4 * pageBytes), bytes.Repeat([]byte{byte(r.IntN(3))}, r.IntN(1<<r.IntN(16)))}
			before := c.clone()
			c.put(w)
			before.put(write{w.off, []byte("the copy is another file")})
			want = extended(want, int(w.off)+len(w.data))
			copy(want[w.off:], w.data)
			got, off := bytes.Repeat([]byte{9}, r.IntN(5*pageBytes)), r.IntN(len(want)+1)
			n := c.readAt(got, int64(off))
			if c.size != int64(len(want)) || !bytes.Equal(got[:n], want[off:min(len(want), off+len(got))]) {
				t.Fatalf("%d bytes at %d differ; the size is %d, want %d", n, off, c.size, len(want))
			}
		}
	}
}
