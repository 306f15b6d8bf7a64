package storage

import (
	"fmt"
	"io"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/server/backup"
)

// Commit reads a backup back, and adds it to its target.
func Commit(line *progress.Line, target *backup.Writer) error {
	var total int64
	for _, sh := range target.Shards {
		total += sh.Bytes
	}
	shown := line.Start("read back", progress.Bytes, total)
	defer shown.Stop()
	return target.Commit(shown)
}

// Complete prints how to restore a committed backup.
func Complete(w io.Writer, target *backup.Writer, dir string) error {
	how := ""
	if target.Cluster != "" {
		how = " --cluster"
	}
	if target.HasConfig {
		how += " --with-users"
	}
	if backup.Encrypts(target.Store) {
		how += " --identity FILE"
	}
	_, err := fmt.Fprintf(w, "backup %d is complete: `streamd restore %s DIR%s` makes a data directory of it\n",
		target.Number, cli.Quote(dir), how)
	return err
}

// Seal ends the file of a cluster's backup, and reads it back.
func Seal(w io.Writer, file *aof.SnapshotFile, path string) error {
	info, err := file.Commit()
	if err != nil {
		return err
	}
	r, err := aof.OpenSnapshot(aof.OS(), path)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // it was only read
	if err := r.Verify(); err != nil {
		return fmt.Errorf("%s was written, but failed verification: %w", path, err)
	}
	_, _ = fmt.Fprintf(w, "%s: %d bytes, read back and verified; "+
		"`streamd restore %s DIR --cluster` makes a data directory of it\n", path, info.Size, cli.Quote(path))
	return nil
}
