package partitions

import (
	"regexp"
	"strconv"
	"sync"

	"github.com/streamd/streamd/server/machine"
)

const (
	// Max is the largest number of partitions.
	Max = 256
	// Pattern matches all keys that Whole recognises, and a few more.
	Pattern = "*[0-9]:{[0-9]*}*"
)

// tags has, for each slot, the smallest number whose decimal digits hash to that slot.
var tags = sync.OnceValue(func() *[machine.Slots]int32 {
	const largest = 109757
	var tags [machine.Slots]int32
	var digits []byte
	for n := int64(largest); n >= 0; n-- {
		digits = strconv.AppendInt(digits[:0], n, 10)
		tags[machine.Slot(digits)] = int32(n)
	}
	return &tags
})

// slotOf returns the middle of the ith of n equal ranges of slots.
func slotOf(i, n int) int { return (2*i + 1) * (machine.Slots / 2) / n }

// Suffix returns what follows the name in the key of partition i of n.
func Suffix(i, n int) string {
	return ":" + strconv.Itoa(i) + ":{" + strconv.Itoa(int(tags()[slotOf(i, n)])) + "}"
}

var shape = regexp.MustCompile(`(?s)^([^{}]*)(:([0-9]{1,3}):\{[0-9]{1,6}\})(.*)$`)

// Name stands for all partitions of one name.
type Name struct {
	Base string
	Rest string // what follows the tag in a derived key, such as ":dead"
}

// String returns the name for people, such as orders:* or orders:*:dead.
func (n Name) String() string { return n.Base + ":*" + n.Rest }

// Whole returns the Name that key belongs to, and reports whether key begins with the key of a
// partition.
func Whole(key string) (Name, bool) {
	parts := shape.FindStringSubmatch(key)
	if parts == nil {
		return Name{}, false
	}
	i, _ := strconv.Atoi(parts[3])
	slot := machine.Slot([]byte(key))
	for n := i + 1; n <= Max; n++ {
		if slotOf(i, n) == slot && Suffix(i, n) == parts[2] {
			return Name{parts[1], parts[4]}, true
		}
	}
	return Name{}, false
}
