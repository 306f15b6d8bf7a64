package acl

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
)

func allowing(patterns ...string) *selector {
	s := &selector{}
	for _, p := range patterns {
		s.keys = append(s.keys, keyPattern{pattern: newGlob(p)})
	}
	return s
}

// TestKeySetsAgainstAllKeys compares the answer for a pattern with those for all short keys.
func TestKeySetsAgainstAllKeys(t *testing.T) {
	keys := []string{""}
	for i := 0; len(keys[i]) < 5; i++ {
		keys = append(keys, keys[i]+"a", keys[i]+"b", keys[i]+"*", keys[i]+"z")
	}
	rnd, elements := rand.New(rand.NewPCG(1, 2)), []string{"a", "b", "*", "*", "?", "[ab]", "[^a]", `\*`}
	pattern := func() (p string) {
		for range 1 + rnd.IntN(3) {
			p += elements[rnd.IntN(len(elements))]
		}
		return p
	}
	for range 1000 {
		one, other, wanted := pattern(), pattern(), []byte(pattern())
		s := allowing(one, other)
		want := !slices.ContainsFunc(keys, func(key string) bool {
			return resp.Match(wanted, []byte(key)) && !s.allowsKey(&Key{Name: []byte(key)})
		})
		if got := s.allowsAllKeys(&KeySet{Elements: resp.PatternElements(wanted)}); got != want {
			t.Errorf("~%s ~%s allow all of %s: %v", one, other, wanted, got)
		}
	}
}

func TestIntricateKeySetIsDenied(t *testing.T) {
	tail := strings.Repeat("?", 40)
	if allowing("*a"+tail, "*[^a]"+tail).allowsAllKeys(&KeySet{Elements: resp.PatternElements([]byte("*?" + tail))}) {
		t.Error("allowed, which takes 2^40 steps to find out")
	}
}
