package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/streamd/streamd/server/backup/objects"
)

// ErrNoHistory is returned for a target that no server has used as its backup-target.
var ErrNoHistory = errors.New("it has no continuous backup")

// History is a listing of the continuous backup in a target. Tracks and bases may be read by
// several goroutines at once, but not during Exclude.
type History struct {
	store   objects.Store
	eras    []era // the oldest first
	lines   map[Line]*shardHistory
	owners  map[int]Owner  // by era; zero if the record is damaged
	pins    map[int]Branch // by era
	objects []objects.Info
	faults  []*ObjectError

	settlements []settlement // the stored ones
}

// era has the shards of one era, by group. So a parent comes before its children.
type era []*shardHistory

// shardHistory has the objects of one Line: one shard in one era.
type shardHistory struct {
	Line
	head      Head       // Serial is 0 if there is none
	bases     []*Base    // by index
	stretches []*stretch // by index, each beginning where the last one ends
	splits    []*split   // by index
	pastHead  []*stretch // stretches that end after the head, sorted by their ends
	lastState mark       // mark of the newest base, even if that is incomplete

	headFault *ObjectError // why it has no head
}

// stretch is a range of a log: an object of changes, a recorded gap, or a hole where an object is
// missing.
type stretch struct {
	name     string
	from, to mark
	bytes    int64
	gap      bool // the state at from.index then stays valid until to.untilMS
	fault    *ObjectError
}

func newStretch(info objects.Info, kind string, n []uint64) *stretch {
	return &stretch{
		name: info.Name, from: mark{n[0], int64(n[1])}, to: mark{n[2], int64(n[3])},
		bytes: info.Bytes, gap: kind == gapKind,
	}
}

// ReadHistory lists a history. Its owner may go on writing meanwhile.
func ReadHistory(ctx context.Context, s objects.Store) (*History, error) {
	h := &History{store: s, lines: map[Line]*shardHistory{}, owners: map[int]Owner{}, pins: map[int]Branch{}}
	if err := h.readHeads(ctx); err != nil { // heads first, so that the listing has all that they name
		return nil, err
	}
	listed := map[string]bool{}
	for info, err := range s.List(ctx, historyFolder) {
		if err == nil {
			err = h.note(h.add(ctx, info, listed))
		}
		if err != nil {
			return nil, err
		}
	}
	if len(h.objects) == 0 {
		return nil, fmt.Errorf("%s: %w", s, ErrNoHistory)
	}
	order := func(a, b Line) int { return cmp.Or(cmp.Compare(a.Era, b.Era), cmp.Compare(a.Group, b.Group)) }
	for _, l := range slices.SortedFunc(maps.Keys(h.lines), order) {
		if n := len(h.eras); n == 0 || h.eras[n-1][0].Era != l.Era {
			h.eras = append(h.eras, nil)
		}
		h.eras[len(h.eras)-1] = append(h.eras[len(h.eras)-1], h.lines[l])
		h.checkBases(h.lines[l], listed)
		h.chain(h.lines[l])
	}
	return h, h.findLostHeads(ctx, listed)
}

func (h *History) line(l Line) *shardHistory {
	if h.lines[l] == nil {
		h.lines[l] = &shardHistory{Line: l}
	}
	return h.lines[l]
}

// note adds an *ObjectError to the faults, and returns any other error.
func (h *History) note(err error) error {
	fault, ok := errors.AsType[*ObjectError](err)
	if !ok {
		return err
	}
	if !slices.ContainsFunc(h.faults, func(f *ObjectError) bool { return f.Name == fault.Name }) {
		h.faults = append(h.faults, fault)
	}
	return nil
}

// add takes one object of the listing. listed gets the names of owners, states and their records.
func (h *History) add(ctx context.Context, info objects.Info, listed map[string]bool) error {
	kind, l, n := parseName(info.Name)
	if kind != "" {
		h.objects = append(h.objects, info)
	} else if s, ok := parseSettlement(info.Name); ok {
		h.settlements = append(h.settlements, s)
	}
	switch kind {
	case ownerKind:
		listed[info.Name] = true
		owner, err := ReadOwner(ctx, h.store, l.Era)
		h.owners[l.Era] = owner
		return err
	case changesKind, gapKind, idleKind:
		h.line(l).stretches = append(h.line(l).stretches, newStretch(info, kind, n))
	case branchKind:
		h.pins[l.Era] = Branch{uint32(n[0]), int64(n[1])}
	case stateKind:
		listed[info.Name] = true
		h.line(l).sawState(n[0], int64(n[1]))
	case baseKind:
		listed[info.Name] = true
		b := h.addBase(l, n[0], int64(n[1]))
		err := readRecord(ctx, h.store, info.Name, b)
		b.fault, _ = errors.AsType[*ObjectError](err)
		return err
	case splitKind:
		s := new(split)
		if err := readRecord(ctx, h.store, info.Name, s); err != nil {
			return err
		}
		h.line(l).splits = append(h.line(l).splits, s)
		h.line(Line{l.Era, s.Child})
	}
	return nil
}

func (h *History) addBase(l Line, index uint64, atMS int64) *Base {
	b := &Base{Name: l.baseName(index, atMS, stateKind), Line: l, Index: index, AtMS: atMS, store: h.store}
	h.line(l).bases = append(h.line(l).bases, b)
	h.line(l).sawState(index, atMS)
	return b
}

func (sh *shardHistory) sawState(index uint64, atMS int64) {
	if index > sh.lastState.index {
		sh.lastState = mark{index, atMS}
	}
}

// checkBases sorts the bases and splits, and finds the bases that lack an object.
func (h *History) checkBases(sh *shardHistory, listed map[string]bool) {
	if head := sh.head; head.BaseMS > 0 && !listed[sh.baseName(head.BaseIndex, head.BaseMS, baseKind)] {
		h.addBase(sh.Line, head.BaseIndex, head.BaseMS)
	}
	for _, b := range sh.bases {
		for _, name := range []string{b.recordName(), b.Name} {
			if !listed[name] {
				b.fault = &ObjectError{name, fs.ErrNotExist}
				h.faults = append(h.faults, b.fault)
			}
		}
	}
	slices.SortFunc(sh.bases, func(a, b *Base) int { return mark{a.Index, a.AtMS}.compare(mark{b.Index, b.AtMS}) })
	slices.SortFunc(sh.splits, func(a, b *split) int { return cmp.Compare(a.Index, b.Index) })
}

func (m mark) compare(o mark) int {
	return cmp.Or(cmp.Compare(m.index, o.index), cmp.Compare(m.untilMS, o.untilMS))
}

// chain follows the stretches backwards from the head, and finds the holes between them. This
// leaves out the stretches of a writer that failed to store its head.
func (h *History) chain(sh *shardHistory) {
	all := sh.stretches
	slices.SortFunc(all, func(a, b *stretch) int { return a.to.compare(b.to) })
	at := sh.head.mark()
	if sh.head.Serial == 0 && len(all) > 0 {
		at = all[len(all)-1].to
		sh.head.UntilMS = at.untilMS
	}
	if first := slices.IndexFunc(all, func(s *stretch) bool { return s.to.index > at.index }); first >= 0 {
		sh.pastHead = all[first:]
	}
	for sh.stretches = nil; at.index > 0; {
		var s *stretch
		for ; len(all) > 0 && all[len(all)-1].to.compare(at) >= 0; all = all[:len(all)-1] {
			if last := all[len(all)-1]; last.to == at && last.from.compare(at) < 0 && (s == nil || s.gap) {
				s = last
			}
		}
		if s == nil {
			s = h.hole(sh, all, at)
		}
		at = s.from
		if at.index < s.to.index { // skip an idle stretch: the next one implies it
			sh.stretches = append(sh.stretches, s)
		}
	}
	slices.Reverse(sh.stretches)
}

// hole returns the missing stretch that ends at a mark. A stretch that is missing before the first
// base has merely expired.
func (h *History) hole(sh *shardHistory, before []*stretch, to mark) *stretch {
	s := &stretch{to: to}
	if len(before) > 0 {
		s.from = before[len(before)-1].to
	}
	s.name = sh.stretchName(s.from, to, changesKind)
	if s.from.index == to.index || len(sh.bases) > 0 && sh.bases[0].Index >= to.index {
		s.gap, s.to.untilMS = true, s.from.untilMS
		return s
	}
	s.fault = &ObjectError{s.name, fs.ErrNotExist}
	if len(sh.bases) > 0 || sh.head.Based {
		h.faults = append(h.faults, s.fault)
	}
	return s
}

// Faults returns the objects that are known to be missing or damaged.
func (h *History) Faults() []*ObjectError { return h.faults }

// Bytes returns the size of the history in the target, without bundles.
func (h *History) Bytes() (n int64) {
	for _, info := range h.objects {
		n += info.Bytes
	}
	return n
}

// Bases returns the bases that have no known fault.
func (h *History) Bases() (list []*Base) {
	for _, sh := range slices.Concat(h.eras...) {
		list = append(list, sh.bases...)
	}
	return slices.DeleteFunc(list, func(b *Base) bool { return b.fault != nil })
}

// Exclude removes an object from later plans and spans.
func (h *History) Exclude(fault *ObjectError) {
	_ = h.note(fault) // it is an *ObjectError
	kind, l, n := parseName(fault.Name)
	sh := h.lines[l]
	if sh == nil {
		return
	}
	for _, b := range sh.bases {
		if b.Name == fault.Name {
			b.fault = fault
		}
	}
	for _, s := range sh.stretches {
		if s.name == fault.Name || kind == splitKind && s.to.index == n[0] {
			s.fault = fault
		}
	}
}
