package groups

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/streamd/streamd/stream"
)

// TestErrors compares the errors of a group with a map: live, in images, and after decoding.
func TestErrors(t *testing.T) {
	const ids = 600
	name := []byte("g")
	same := func(x *Set, want map[stream.ID]string) {
		t.Helper()
		if err := x.Check(); err != nil || x.Get(name).NumErrors() != len(want) {
			t.Fatalf("%d errors, want %d: %v", x.Get(name).NumErrors(), len(want), err)
		}
		for id, text := range want {
			if got := x.Get(name).LastError(id); got != text {
				t.Fatalf("%v has %.20q, want %.20q", id, got, text)
			}
		}
	}
	r, x, want := rand.New(rand.NewPCG(1, 2)), New(), map[stream.ID]string{}
	x.Create(name, stream.ID{MS: ids}, -1)
	plain := x.Encode(nil)
	for range 10 {
		image, before, g := x.Freeze(), maps.Clone(want), x.Get(name)
		c := g.AddConsumer(name, 1)
		for range ids {
			id := stream.ID{MS: 1 + r.Uint64N(ids)}
			switch r.IntN(5) {
			case 0:
				g.Ack(id)
				delete(want, id)
			case 1:
				g.Put(id, c, 1, 1)
			default:
				want[id] = strings.Repeat("e", r.IntN(3)*MaxErrorBytes/2)
				g.Nack(id, 1)
				g.SetError(id, want[id])
			}
		}
		g.DeleteConsumer(name)
		maps.DeleteFunc(want, func(id stream.ID, text string) bool { return text == "" || !g.holds(id) })
		decoded, _, err := Decode(x.Encode(nil))
		if err != nil {
			t.Fatal(err)
		}
		same(x, want)
		same(decoded, want)
		same(image, before)
	}
	for ms := range uint64(ids + 1) {
		x.Drop(stream.ID{MS: ms})
	}
	same(x, nil)
	if !bytes.Equal(x.Encode(nil), plain) {
		t.Error("the errors have left something in the encoding")
	}
}
