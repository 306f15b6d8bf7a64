package store

import (
	"fmt"
	"path/filepath"

	"github.com/streamd/streamd/aof"
)

// RemoveLeftovers removes the temporary files that a kill has left at the top of a node's
// directory. The caller has opened the node's log, so no other process uses the directory.
func RemoveLeftovers(fsys aof.FS, dir string) error {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("read data directory: %w", err)
	}
	for _, e := range entries {
		if !e.Dir && (e.Name == identityName+tempSuffix || aof.Unfinished(e.Name)) {
			if err := fsys.Remove(filepath.Join(dir, e.Name)); err != nil {
				return fmt.Errorf("remove leftover: %w", err)
			}
		}
	}
	return nil
}
