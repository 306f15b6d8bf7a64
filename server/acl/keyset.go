package acl

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/streamd/streamd/resp"
)

// KeySet stands for all keys that match a pattern, whether they exist or not.
type KeySet struct {
	Elements      [][]byte // the pattern, as resp.PatternElements splits it
	Reads, Writes bool
}

// MayUseAll reports whether the user may run a command with every key of a set.
func (u *User) MayUseAll(command int, set *KeySet) bool {
	return slices.ContainsFunc(u.selectors, func(s *selector) bool {
		return s.commands.has(command) && (s.allKeys || s.allowsAllKeys(set))
	})
}

// coverSteps bounds the work of comparing a set of keys with the patterns of a selector, which can
// grow exponentially. A set that needs more is denied.
const coverSteps = 1 << 18

// allowsAllKeys reports whether the selector allows every key of a set.
func (s *selector) allowsAllKeys(set *KeySet) bool {
	c := cover{wanted: set.Elements, seen: map[coverState]bool{}, left: coverSteps}
	var places []int32
	for i := range s.keys {
		if p := &s.keys[i]; (p.reads || !set.Reads) && (p.writes || !set.Writes) {
			first := int32(len(c.allowed))
			c.allowed = append(append(c.allowed, resp.PatternElements(p.pattern.text)...), nil)
			places = c.reach(places, first)
		}
	}
	return c.covered(0, places)
}

// cover looks for a key that matches the wanted pattern and none of the allowed ones. It builds
// keys byte by byte, and keeps track of the positions that the allowed patterns can have reached.
type cover struct {
	wanted  [][]byte
	allowed [][]byte // the elements of all allowed patterns, with nil after each pattern
	seen    map[coverState]bool
	left    int // steps left
}

type coverState struct {
	at     int
	places string
}

func isStar(element []byte) bool { return string(element) == "*" }

// reach adds a position in allowed to a sorted list. For a star it also adds the next position,
// because a star may match nothing.
func (c *cover) reach(places []int32, at int32) []int32 {
	if len(places) == 0 || places[len(places)-1] < at {
		places = append(places, at)
	}
	if isStar(c.allowed[at]) {
		return c.reach(places, at+1)
	}
	return places
}

// covered reports whether every text that matches wanted[at:] also matches an allowed pattern,
// starting from one of the given positions.
func (c *cover) covered(at int, places []int32) bool {
	var id []byte
	for _, p := range places {
		if isStar(c.allowed[p]) && c.allowed[p+1] == nil || c.allowed[p] == nil && at == len(c.wanted) {
			return true
		}
		id = binary.AppendUvarint(id, uint64(p))
	}
	state := coverState{at, string(id)}
	if len(places) == 0 || at == len(c.wanted) || c.seen[state] {
		return c.seen[state]
	}
	c.seen[state] = true
	element, next := c.wanted[at], at+1
	if isStar(element) {
		next = at
		if !c.covered(at+1, places) {
			return false
		}
	}
	from, to := 0, 255
	if !bytes.ContainsAny(element, `*?[\`) {
		from, to = int(element[0]), int(element[0])
	}
	for b := from; b <= to; b++ {
		if c.left < 0 || c.takes(element, byte(b)) && !c.covered(next, c.after(places, byte(b))) {
			return false
		}
	}
	return true
}

// after returns the positions that the allowed patterns reach with one more byte.
func (c *cover) after(places []int32, b byte) (next []int32) {
	for _, p := range places {
		switch element := c.allowed[p]; {
		case !c.takes(element, b):
		case isStar(element):
			next = c.reach(next, p)
		default:
			next = c.reach(next, p+1)
		}
	}
	return next
}

// takes reports whether an element of a pattern matches a byte.
func (c *cover) takes(element []byte, b byte) bool {
	c.left -= 1 + len(element)
	return resp.Match(element, []byte{b})
}
