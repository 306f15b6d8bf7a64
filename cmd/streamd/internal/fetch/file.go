package fetch

import (
	"bufio"
	"fmt"
	"io"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
)

// ToFile writes all shards of a cluster to a new file.
func (r *Backup) ToFile(path string) error {
	file, err := aof.CreateSealed(aof.OS(), path, time.Now().UnixMilli())
	if err != nil {
		return err
	}
	defer file.Abort()
	if err := r.copyShards(file); err != nil {
		return err
	}
	return storage.Seal(r.Out, file, path)
}

// ToWriter writes the contents of such a file.
func (r *Backup) ToWriter(w io.Writer) error {
	out := bufio.NewWriter(w) // buffers the header, so that a refused backup writes nothing
	if err := aof.WriteSealed(out, time.Now().UnixMilli(), r.copyShards); err != nil {
		return err
	}
	return out.Flush()
}

// copyShards writes the body of a backup's file.
func (r *Backup) copyShards(to io.Writer) error {
	shown := r.Line.Start("the nodes have written", "snapshots", 0)
	parts, err := r.beginShards(shown, "CLUSTER", "BACKUP")
	shown.Stop()
	if err != nil {
		return err
	}
	defer closeParts(parts)
	contents, total := cluster.Backup{Cluster: parts[0].from.export.Cluster}, int64(0)
	for _, part := range parts {
		contents.Shards, total = append(contents.Shards, part.shard), total+part.shard.Bytes
	}
	if _, err := contents.WriteTo(to); err != nil {
		return err
	}
	shown = r.Line.Start("copied", progress.Bytes, total)
	defer shown.Stop()
	for _, part := range parts {
		n, err := io.Copy(io.MultiWriter(to, shown), part)
		if err == nil && n != part.shard.Bytes {
			err = fmt.Errorf("received %d bytes of a snapshot of %d bytes", n, part.shard.Bytes)
		}
		if err != nil {
			return fmt.Errorf("shard %d: %w", part.shard.Group, err)
		}
	}
	return nil
}
