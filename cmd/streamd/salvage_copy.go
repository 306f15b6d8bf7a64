package main

import (
	"context"
	"fmt"
	"io"
	"sync"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
	"github.com/streamd/streamd/server/backup"
)

const allowDamageUsage = "go on if a bundle is damaged or missing; XDAMAGED then lists its entries"

// bundleCopy copies bundles for salvage.
type bundleCopy struct {
	ctx         context.Context
	from        []*bundles.Store
	remarks     io.Writer // for progress
	allowDamage bool
	out         io.Writer
}

// each calls copyGood for each name, and copyDamaged if that finds damage that is allowed.
func (c bundleCopy) each(names []bundles.Name, copyGood, copyDamaged func(bundles.Name) error) error {
	shown := progress.New(c.remarks, c.remarks).Start("copied", "bundles", int64(len(names)))
	defer shown.Stop()
	var printing sync.Mutex // guards c.out
	return backup.Each(names, func(_ int, name bundles.Name) error {
		defer shown.Add(1)
		err := copyGood(name)
		if restore.LostBundle(err) == nil {
			return err
		}
		if !c.allowDamage {
			return fmt.Errorf("%w. With --allow-damage you get all other entries", err)
		}
		printing.Lock()
		defer printing.Unlock()
		_, _ = fmt.Fprintf(c.out, "damage: %v\n", err)
		return copyDamaged(name)
	})
}
