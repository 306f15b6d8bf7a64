package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/resp"
)

// takeover says which keys a Redis has taken over. The streamd stores it as the argument of
// HANDBACK COMMIT (docs/internals/format/state.md).
type takeover struct {
	addr  string
	parts []Selection // one for each completed run
}

const (
	partFormat = " %t %d %d %q"
	// maxTakeoverBytes is the longest argument that HANDBACK COMMIT accepts.
	maxTakeoverBytes = 300
)

func parseTakeover(text string) (t takeover, err error) {
	addr, rest, partial := strings.Cut(text, " only ")
	t.addr = addr
	if addr != "" && !partial {
		t.parts = []Selection{{}}
	}
	for r := strings.NewReader(" " + rest); partial && r.Len() > 0; {
		var s Selection
		if _, err := fmt.Fscanf(r, partFormat, &s.One, &s.From, &s.To, &s.Match); err != nil {
			return t, fmt.Errorf("read the record of an earlier --back, %q: %w", text, err)
		}
		t.parts = append(t.parts, s)
	}
	return t, nil
}

// with returns the text of t after one more run.
func (t takeover) with(choice Selection) string {
	if choice == (Selection{}) {
		return t.addr
	}
	text := t.addr + " only"
	for _, s := range append(slices.Clip(t.parts), choice) {
		text += fmt.Sprintf(partFormat, s.One, s.From, s.To, s.Match)
	}
	return text
}

// begun reports whether the Redis has taken over any keys.
func (t takeover) begun() bool { return len(t.parts) > 0 }

// includes reports whether an earlier run has chosen the same keys, or all.
func (t takeover) includes(choice Selection) bool {
	return slices.Contains(t.parts, choice) || slices.Contains(t.parts, Selection{}) && choice.From == choice.To
}

// owns reports whether a key in the Redis's database db belongs to an earlier run. Clients may have
// written or deleted it since.
func (t takeover) owns(db int, key []byte) bool {
	return slices.ContainsFunc(t.parts, func(s Selection) bool {
		_, chosen := s.source(db)
		return chosen && s.matches(key)
	})
}

// remaining returns the keys that no earlier run has copied from database from to database to.
func (t takeover) remaining(from, to int, keys [][]byte) (rest [][]byte, err error) {
	for _, key := range keys {
		for _, s := range t.parts {
			_, sameSource := s.target(from)
			if _, sameTarget := s.source(to); s.matches(key) && (sameSource != sameTarget || !s.One && from != to) {
				return nil, fmt.Errorf("an earlier --back covered the key %s with another source or target "+
					"database: choose another --db or --match", resp.Quote(key))
			}
		}
		if !t.owns(to, key) {
			rest = append(rest, key)
		}
	}
	return rest, nil
}
