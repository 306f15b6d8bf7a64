package backup

import (
	"context"
	"errors"
	"io/fs"

	"github.com/streamd/streamd/server/backup/objects"
)

// Listing the heads gets slower over time. A versioned bucket keeps a delete marker for each old
// head, and without the permission to delete, the heads themselves stay. So the functions here
// probe the next serial numbers by name, and list only if that fails.

const (
	// maxProbes bounds the serials that FindHead tries before it lists.
	maxProbes = 32
	// headListings bounds how often heads are sought again because one was replaced meanwhile.
	headListings = 8
)

// FindOwner returns the owner of the newest era, whose number is 0 if the target has no history.
// known is an era that was the newest a short time ago, or 0. The number is valid with an
// *ObjectError too.
func FindOwner(ctx context.Context, s objects.Store, known int) (newest Owner, err error) {
	for era := known; era > 0; era++ {
		o, err := ReadOwner(ctx, s, era)
		switch {
		case err == nil:
			newest = o
			continue
		case errors.Is(err, fs.ErrNotExist) && era > known:
			return newest, nil
		case !errors.As(err, new(*ObjectError)):
			return Owner{}, err
		}
		break
	}
	era, err := newestEra(ctx, s)
	if era == 0 || err != nil {
		return Owner{}, err
	}
	newest, err = ReadOwner(ctx, s, era)
	newest.Era = era
	return newest, err
}

// newestEra returns the highest era of which the target has any object. It lists only the first
// objects of each era.
func newestEra(ctx context.Context, s objects.Store) (newest int, err error) {
	for after, more := "", true; more; {
		more = false
		for info, err := range s.ListAfter(ctx, historyFolder, after) {
			if err != nil {
				return 0, err
			}
			kind, l, _ := parseName(info.Name)
			newest = max(newest, l.Era)
			if end := afterEra(l.Era, kind); kind != "" && kind != ownerKind && end > max(after, info.Name) {
				after, more = end, true
				break
			}
		}
	}
	return newest, nil
}

// headSearch looks for the newest head of a line.
type headSearch struct {
	store objects.Store
	line  Line
	found Head  // Serial 0: none
	fault error // why found is damaged
	err   error // error of the store
}

// try reports whether a head exists.
func (f *headSearch) try(ctx context.Context, serial uint64) bool {
	if f.err != nil {
		return false
	}
	head, err := ReadHead(ctx, f.store, f.line, serial)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false
	case err != nil && !errors.As(err, new(*ObjectError)):
		f.err = err
		return false
	}
	head.Line, head.Serial = f.line, serial
	f.found, f.fault = head, err
	return true
}

// probe tries the serials in ascending order from the given one, and reports whether the search is
// over. A writer stores a head before it deletes the previous one, so the search cannot miss both.
func (f *headSearch) probe(ctx context.Context, from, margin uint64) bool {
	for serial := from; serial < from+maxProbes && f.err == nil; serial++ {
		if f.found.Serial > 0 && serial > f.found.Serial+1+margin {
			return true
		}
		f.try(ctx, serial)
	}
	return f.err != nil
}

func (f *headSearch) result() (Head, error) {
	if f.err != nil {
		return Head{}, f.err
	}
	return f.found, f.fault
}

// FindHead returns the newest head of a line. known is a serial that the line has had, or 0. An old
// head that its writer failed to delete can hide the newest one, but only if more than `margin`
// serials lie between the two. The results are the same as those of ListHead.
func FindHead(ctx context.Context, s objects.Store, l Line, known, margin uint64) (Head, error) {
	if known > 0 {
		f, from := headSearch{store: s, line: l}, known+1
		if f.try(ctx, known+1) || f.try(ctx, known) {
			from++
		}
		if f.probe(ctx, from, margin) {
			return f.result()
		}
	}
	return ListHead(ctx, s, l, known)
}

// ListHead returns the newest head of a line, with the serial 0 if there is none. The error is an
// *ObjectError if that head is damaged, or older than the known serial.
func ListHead(ctx context.Context, s objects.Store, l Line, known uint64) (Head, error) {
	for range headListings { // a listing can miss both the old head and the new one
		var serial uint64
		for info, err := range s.List(ctx, l.headPrefix()) {
			if err != nil {
				return Head{}, err
			}
			if kind, _, numbers := parseName(info.Name); kind == headKind {
				serial = max(serial, numbers[0])
			}
		}
		if serial == 0 && known == 0 {
			return Head{Line: l}, nil
		}
		f := headSearch{store: s, line: l}
		if serial >= known && (f.probe(ctx, serial, 0) || f.found.Serial > 0) {
			return f.result()
		}
	}
	return Head{}, &ObjectError{l.headName(known), fs.ErrNotExist}
}

// readHeads reads the newest head of each line. Without one, a line ends with its last change.
func (h *History) readHeads(ctx context.Context) error {
	var idle []Idle
	for range 2 { // a listing can miss both the old head and the new one
		p, err := ReadPresent(ctx, h.store)
		if err != nil {
			return err
		}
		for l, serial := range p.Serials {
			if sh := h.line(l); sh.head.Serial == 0 {
				if err := h.readHead(ctx, sh, serial); err != nil {
					return err
				}
				idle = append(idle, sh.head.Idle...)
			}
		}
	}
	for _, i := range idle {
		sh := h.lines[i.Line]
		if sh == nil || sh.head.Serial == 0 {
			continue
		}
		if sh.head.Serial < i.Serial && sh.headFault == nil {
			if err := h.readHead(ctx, sh, i.Serial); err != nil {
				return err
			}
		}
		sh.head.Extend(i)
	}
	return nil
}

func (h *History) readHead(ctx context.Context, sh *shardHistory, serial uint64) error {
	head, err := ReadHead(ctx, h.store, sh.Line, serial)
	if errors.Is(err, fs.ErrNotExist) {
		head, err = FindHead(ctx, h.store, sh.Line, serial, 0)
	}
	sh.headFault, _ = errors.AsType[*ObjectError](err)
	if err == nil {
		sh.head = head
	}
	return h.note(err)
}
