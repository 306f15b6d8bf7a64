package restore

import (
	"cmp"
	"slices"
	"strings"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Choice says which keys are wanted.
type Choice struct {
	Patterns []string // as for KEYS
	DB       int      // negative: all
	Deleted  bool     // only deleted streams, as they were just before
}

func (c Choice) has(db int, name string) bool {
	return (c.DB < 0 || c.DB == db) && slices.ContainsFunc(c.Patterns, func(pattern string) bool {
		return pattern == "*" || resp.Match([]byte(pattern), []byte(name))
	})
}

// isName reports whether a pattern matches only itself.
func isName(pattern string) bool { return !strings.ContainsAny(pattern, `*?[\`) }

func (c Choice) only(pattern string) Choice {
	c.Patterns = []string{pattern}
	return c
}

// unmatched returns the patterns that match none of the keys.
func (c Choice) unmatched(keys []*Key) (patterns []string) {
	for _, pattern := range c.Patterns {
		one := c.only(pattern)
		if !slices.ContainsFunc(keys, func(k *Key) bool { return one.has(k.db, k.name) }) {
			patterns = append(patterns, pattern)
		}
	}
	return patterns
}

// mayBeIn reports whether a shard with these slots can have a chosen key.
func (c Choice) mayBeIn(own slots.Set) bool {
	return slices.ContainsFunc(c.Patterns, func(pattern string) bool {
		return !isName(pattern) || own.Has(machine.Slot([]byte(pattern)))
	})
}

type keyName struct {
	db   int
	name string
}

// Key is a key of a backup.
type Key struct {
	keyName
	isStream  bool
	in        *machine.Machine
	deleted   *machine.KeyImage // the key before its deletion; used instead of `in`
	deletedMS int64
	kept      *loss // the limits to turn off; nil: none

	slot, depth int
	taken       bool // the server has a key of this name
	mergeable   bool // the key is a stream both here and on the server
	marked      bool // the server has its mark
}

func (k *Key) image() *machine.KeyImage {
	image := k.deleted
	if image == nil {
		image = k.in.ImageOf(k.db, []byte(k.name))
	}
	if k.kept != nil {
		k.kept.turnOff(image.Stream)
		if k.kept.wholeKey {
			image.DeadlineMS = 0
		}
	}
	return image
}

func (k *Key) mayHaveBundles() bool { return k.isStream && (k.deleted != nil || k.in.HasBundles()) }

func (c Choice) keysOf(m *machine.Machine) (keys []*Key) {
	for db := range m.Databases() {
		m.EachKey(db, func(name string, kind machine.ValueType) {
			if c.has(db, name) {
				keys = append(keys, &Key{keyName: keyName{db, strings.Clone(name)}, isStream: kind == machine.TypeStream, in: m})
			}
		})
	}
	return keys
}

// outputs returns the streams that get the dead letters and the results of a stream.
func (k *Key) outputs() (names []string) {
	image := k.image()
	for _, t := range image.Stream.Totals() {
		names = append(names, t.To)
	}
	image.Groups.Ascend(func(g *groups.Group) bool {
		if r := g.Rules(); r != nil && r.DeadLetters != "" {
			names = append(names, policy.DeadLetterKey(r.DeadLetters, k.name))
		}
		return true
	})
	return names
}

// sortKeys sorts each stream after its outputs. Otherwise the stream would recreate them as soon as
// it arrives. Apart from that, keys of one shard stay together.
func sortKeys(keys []*Key) {
	streams := map[keyName]*Key{}
	for _, k := range keys {
		k.slot = machine.Slot([]byte(k.name))
		if k.isStream {
			streams[k.keyName] = k
		}
	}
	var depthOf func(*Key) int
	depthOf = func(k *Key) int {
		if k == nil {
			return 0
		}
		if k.isStream && k.depth == 0 {
			k.depth = 1
			for _, name := range k.outputs() {
				k.depth = max(k.depth, 1+depthOf(streams[keyName{k.db, name}]))
			}
		}
		return k.depth
	}
	slices.SortFunc(keys, func(a, b *Key) int {
		return cmp.Or(a.db-b.db, depthOf(a)-depthOf(b), a.slot-b.slot, strings.Compare(a.name, b.name))
	})
}
