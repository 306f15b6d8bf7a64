package backup

import (
	"fmt"
	"strconv"
	"strings"
)

// The objects of a history. docs/internals/format/history.md describes them.
const (
	historyFolder = "history/"
	nowFolder     = historyFolder + "now/" // owners and heads

	ownerKind   = "owner"
	headKind    = "head"
	changesKind = "changes"
	gapKind     = "gap"
	idleKind    = "idle"
	baseKind    = "base"
	stateKind   = "state"
	splitKind   = "split"
	configKind  = "config"
	branchKind  = "branch"
)

// Line names the history of one shard in one era. An era ends when the target gets another owner,
// or when the owner's log no longer continues the history.
type Line struct {
	Era   int    `json:"era"`
	Group uint16 `json:"group"` // 0 for a single server
}

// mark records that all writes acknowledged before untilMS are in the log up to index.
type mark struct {
	index   uint64
	untilMS int64
}

func (m mark) String() string { return fmt.Sprintf("%012d-%d", m.index, m.untilMS) }

func ownerName(era int) string { return fmt.Sprintf("%s%d.%s", nowFolder, era, ownerKind) }

// afterEra returns a text that sorts after the heads of an era, or after its folder, but before the
// next era's.
func afterEra(era int, kind string) string {
	if kind == headKind {
		return fmt.Sprintf("%s%d-z", nowFolder, era)
	}
	return fmt.Sprintf("%s%d/z", historyFolder, era)
}

func (l Line) headPrefix() string { return fmt.Sprintf("%s%d-%d-", nowFolder, l.Era, l.Group) }

func (l Line) headName(serial uint64) string {
	return fmt.Sprintf("%s%d.%s", l.headPrefix(), serial, headKind)
}

// beforeIndex returns a text that sorts just before the objects whose names begin with an index.
func (l Line) beforeIndex(index uint64) string { return fmt.Sprintf("%s%012d", l.folder(), index) }

func (l Line) folder() string { return fmt.Sprintf("%s%d/%d/", historyFolder, l.Era, l.Group) }

func (l Line) stretchName(from, to mark, kind string) string {
	return fmt.Sprintf("%s%s-%s.%s", l.folder(), from, to, kind)
}

func (l Line) baseName(index uint64, atMS int64, kind string) string {
	return fmt.Sprintf("%s%s.%s", l.folder(), mark{index, atMS}, kind)
}

func (l Line) splitName(index uint64) string {
	return fmt.Sprintf("%s%012d.%s", l.folder(), index, splitKind)
}

// numbersInName has, for each kind of object, how many numbers its name and its folders contain.
var numbersInName = map[string]int{
	ownerKind: 1, headKind: 3, changesKind: 6, gapKind: 6, idleKind: 6,
	baseKind: 4, stateKind: 4, splitKind: 3, configKind: 4, branchKind: 4,
}

// parseName returns the kind and the line of an object, and the other numbers in its name. kind is
// "" if the name is not part of a history.
func parseName(name string) (kind string, line Line, numbers []uint64) {
	name, kind, _ = strings.Cut(strings.TrimPrefix(strings.TrimPrefix(name, nowFolder), historyFolder), ".")
	for digits := range strings.FieldsFuncSeq(name, func(r rune) bool { return r == '/' || r == '-' }) {
		n, err := strconv.ParseUint(digits, 10, 63)
		if err != nil {
			return "", Line{}, nil
		}
		numbers = append(numbers, n)
	}
	switch {
	case len(numbers) == 0 || len(numbers) != numbersInName[kind]:
		return "", Line{}, nil
	case kind == ownerKind:
		return kind, Line{Era: int(numbers[0])}, nil
	}
	return kind, Line{int(numbers[0]), uint16(numbers[1])}, numbers[2:]
}
