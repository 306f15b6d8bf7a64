package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/streamd/streamd/server/backup/objects"
)

// CheckHeadless returns an *ObjectError if a line without a head must have lost it. A base proves
// that, because a base is uploaded only after the first head.
func CheckHeadless(ctx context.Context, s objects.Store, l Line) error {
	for info, err := range s.List(ctx, l.folder()) {
		if err != nil {
			return err
		}
		if kind, _, _ := parseName(info.Name); kind == baseKind {
			return findHead(ctx, s, l)
		}
	}
	return nil
}

func findHead(ctx context.Context, s objects.Store, l Line) error {
	for range headListings {
		if p, err := ReadPresent(ctx, s); err != nil || p.Serials[l] > 0 {
			return err
		}
	}
	return l.missingHead()
}

func (l Line) missingHead() *ObjectError {
	return &ObjectError{fmt.Sprintf("%s%d-%d-*.%s", nowFolder, l.Era, l.Group, headKind), fs.ErrNotExist}
}

// findLostHeads records a fault for each line that has a base but no head. It skips older eras
// without an owner record, which expiry has begun to delete.
func (h *History) findLostHeads(ctx context.Context, listed map[string]bool) error {
	for _, sh := range slices.Concat(h.eras...) {
		expired := !listed[ownerName(sh.Era)] && h.newest(sh.Era) == nil
		if sh.head.Serial > 0 || sh.headFault != nil || len(sh.bases) == 0 || expired {
			continue
		}
		err := findHead(ctx, h.store, sh.Line)
		sh.headFault, _ = errors.AsType[*ObjectError](err)
		if h.note(err) != nil {
			return err
		}
	}
	return nil
}

// GuessHeads assumes that the shards without a good head were idle after their last objects.
func (h *History) GuessHeads() {
	for _, e := range h.eras {
		for _, sh := range e {
			if sh.headFault != nil {
				sh.head.UntilMS = max(sh.head.UntilMS, e.endMS())
			}
		}
	}
}
