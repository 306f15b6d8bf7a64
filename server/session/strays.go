package session

import (
	"strconv"

	"github.com/streamd/streamd/server/machine"
)

// Stray is a key that lies in another shard than that of its slot, where no command finds it.
// Scripts could make such keys up to release 0.3.0.
type Stray struct {
	Key    string
	NewKey string // Key, prefixed with a hash tag of the shard in which it lies
}

// Strays returns at most limit stray keys of a shard whose state is m, and how many there are.
func (t *Topology) Strays(shard int, m *machine.Machine, limit int) (list []Stray, count int64) {
	if t.whole || !t.owned || shard >= len(t.Shards) || len(t.Shards[shard].Slots) == 0 || m.Len(0) == 0 {
		return nil, 0
	}
	tag := t.tagOf(shard)
	for slot := range machine.Slots {
		if n := m.CountKeysInSlot(slot); n > 0 && t.ShardOf(slot) != shard {
			count += n
			m.KeysInSlot(slot, limit-len(list), func(key []byte) { list = append(list, Stray{string(key), tag + string(key)}) })
		}
	}
	return list, count
}

// tagOf returns a hash tag whose keys belong to a shard. The shard must have a slot.
func (t *Topology) tagOf(shard int) string {
	for n := 0; ; n++ {
		if tag := "{" + strconv.Itoa(n) + "}"; t.ShardOf(machine.Slot([]byte(tag))) == shard {
			return tag
		}
	}
}
