package stream

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// TestIDText compares with ids written whole.
func TestIDText(t *testing.T) {
	var text IDText
	id := ID{}
	r := rand.New(rand.NewPCG(suite.Seed(t), 0))
	for range 20000 {
		switch r.IntN(4) {
		case 0:
			id = ID{r.Uint64() >> r.IntN(64), r.Uint64() >> r.IntN(64)}
		case 1:
			id.MS++
		default:
			id.Seq += r.Uint64N(12)
		}
		want := fmt.Appendf(nil, "x$%d\r\n%s\r\n", len(id.String()), id)
		for _, got := range [][]byte{text.AppendRESP([]byte("x"), id), id.AppendRESP([]byte("x"))} {
			if !bytes.Equal(got, want) {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
	}
}
