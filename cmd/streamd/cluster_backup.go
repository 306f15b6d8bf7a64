package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/cmd/streamd/internal/storage"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/backup/objects"
)

func clusterBackupCommand() *cobra.Command {
	var cmd *cobra.Command
	cmd, _ = asking("backup FILE", "Write all data of the running cluster to a file, which streamd restore reads", cobra.ExactArgs(1),
		func(a *asker, args []string) error { return a.backup(args[0], unfiltered(cmd), cmd.ErrOrStderr()) })
	cmd.Long = `backup has a node with a copy of each shard write a snapshot, with all that was answered before, and fetches it. Clients are served
meanwhile. FILE must not exist; it has its name once it is whole and was read back. With - as FILE,
the backup goes to standard output, and is whole only if the exit code is 0.

A cluster with bundles (stream-memory) needs streamd backup instead.`
	return cmd
}

// remote is a snapshot that a node keeps open for this program: an aof.File that can only be read, front to back for the most part.
type remote struct {
	mu      sync.Mutex // guards node: keep asks it too
	node    asker
	command []string // XBACKUP, or CLUSTER BACKUP
	export  cluster.Export
	window  []byte // what was read last, from at on
	at      int64

	closed  chan struct{}
	keeping sync.WaitGroup
}

const (
	// backupWindow is how much is fetched at a time.
	backupWindow = 1 << 20
	// backupKeep is the pause between two reads of a snapshot that waits for its turn: the node gives up what nobody reads for a minute.
	backupKeep = 20 * time.Second
)

// beginBackup has a node write a snapshot of a shard, or with nil the single server that a asks.
func (a *asker) beginBackup(n *admin.ClusterStatusNode, command []string, shard ...string) (*remote, error) {
	r := &remote{node: a.another(a.addr), command: command, closed: make(chan struct{})}
	if n != nil {
		if err := r.node.turnTo(n); err != nil {
			return nil, err
		}
	}
	v, err := r.node.do(append(r.words("BEGIN"), shard...)...)
	if err == nil {
		if err = json.Unmarshal(v.Text, &r.export); err != nil {
			err = fmt.Errorf("%s answered %s in a way that is not understood: %w", r.node.addr, strings.Join(command, " "), err)
		}
	}
	if err != nil {
		r.node.close()
		return nil, err
	}
	ticker := time.NewTicker(backupKeep)
	r.keeping.Go(func() {
		defer ticker.Stop()
		r.keep(ticker.C)
	})
	return r, nil
}

// keep reads a byte at each tick until Close. The header of a backup names all shards, so their snapshots are made before the first of them is
// copied, and the last waits for all others.
func (r *remote) keep(ticks <-chan time.Time) {
	for {
		select {
		case <-r.closed:
			return
		case <-ticks:
			if _, err := r.read(0, 1); err != nil {
				return // the copy meets it too
			}
		}
	}
}

func (r *remote) read(offset int64, count int) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.node.fetch(r.words("READ", r.export.ID, strconv.FormatInt(offset, 10), strconv.Itoa(count))...)
}

func (r *remote) words(args ...string) []string { return slices.Concat(r.command, args) }

// ReadAt implements aof.File.
func (r *remote) ReadAt(p []byte, off int64) (int, error) {
	n := 0
	for n < len(p) {
		at := off + int64(n)
		if at < r.at || at >= r.at+int64(len(r.window)) {
			window, err := r.read(at, backupWindow)
			if err != nil {
				return n, err
			}
			if len(window) == 0 {
				return n, io.ErrUnexpectedEOF
			}
			r.window, r.at = window, at
		}
		n += copy(p[n:], r.window[at-r.at:])
	}
	return n, nil
}

// Size implements aof.File.
func (r *remote) Size() (int64, error) { return r.export.Bytes, nil }

// Close implements aof.File: the node lets go of the snapshot, which it would do by itself after a while.
func (r *remote) Close() error {
	if r.node.conn == nil {
		return nil
	}
	close(r.closed)
	r.keeping.Wait()
	_, err := r.node.do(r.words("END", r.export.ID)...)
	r.node.close()
	return err
}

var errReadOnly = errors.New("a backup is only read")

// WriteAt, Sync and Allocate implement aof.File.
func (r *remote) WriteAt([]byte, int64) (int, error) { return 0, errReadOnly }
func (r *remote) Sync() error                        { return errReadOnly }
func (r *remote) Allocate(int64) error               { return errReadOnly }

// backup writes the backup of all shards.
func (a *asker) backup(path string, stdout, remarks io.Writer) error {
	if objects.IsURL(path) {
		return usageError{errors.New("cluster backup writes a file: `streamd backup` takes s3://bucket/prefix")}
	}
	if path == "-" {
		return a.backupToOutput(stdout, remarks)
	}
	file, err := aof.CreateSealed(aof.OS(), path, time.Now().UnixMilli())
	if err != nil {
		return err
	}
	defer file.Abort()
	if err := a.copyShards(file, remarks); err != nil {
		return err
	}
	return storage.Seal(a.out, file, path)
}

func (a *asker) backupToOutput(stdout, remarks io.Writer) error {
	if progress.IsTerminal(stdout) {
		return usageError{errors.New("a backup is not written to a terminal: redirect the output, or name a file")}
	}
	out := bufio.NewWriter(stdout) // holds the header back, so that a refused backup writes nothing
	if err := aof.WriteSealed(out, time.Now().UnixMilli(), func(w io.Writer) error {
		return a.copyShards(w, remarks)
	}); err != nil {
		return err
	}
	return out.Flush()
}

// copyShards writes the body of a backup's file.
func (a *asker) copyShards(to, remarks io.Writer) error {
	shown := progress.New(remarks, remarks).Start("the nodes have written", "snapshots", 0)
	parts, err := a.beginShards(shown, "CLUSTER", "BACKUP")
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
	shown = progress.New(remarks, remarks).Start("copied", progress.Bytes, total)
	defer shown.Stop()
	for _, part := range parts {
		n, err := io.Copy(io.MultiWriter(to, shown), part)
		if err == nil && n != part.shard.Bytes {
			err = fmt.Errorf("%d bytes came of a state of %d", n, part.shard.Bytes)
		}
		if err != nil {
			return fmt.Errorf("shard %d: %w", part.shard.Group, err)
		}
	}
	return nil
}

// part begins the backup of a shard at one of the nodes that have it, and reads up to its state.
func (a *asker) part(s *admin.ClusterStatus, sh *admin.ClusterStatusShard, command ...string) (p *backupPart, err error) {
	err = errors.New("no node with a copy of it is online")
	for _, n := range holders(s, sh) {
		if p, err = a.beginPart(n, command, sh.ID); err == nil {
			break
		}
	}
	return p, err
}

// beginPart is beginBackup, and reads up to the state.
func (a *asker) beginPart(n *admin.ClusterStatusNode, command []string, shard ...string) (*backupPart, error) {
	from, err := a.beginBackup(n, command, shard...)
	if err != nil {
		return nil, err
	}
	p := &backupPart{from: from}
	if p.shard, err = p.rewind(); err != nil {
		_ = from.Close() // it was only read
		return nil, err
	}
	return p, nil
}

// holders are the nodes to ask for a shard, in this order: followers first, whose disks have less to do.
func holders(s *admin.ClusterStatus, sh *admin.ClusterStatusShard) []*admin.ClusterStatusNode {
	var followers, leaders []*admin.ClusterStatusNode
	for _, r := range sh.Replicas {
		for i := range s.Nodes {
			n := &s.Nodes[i]
			switch {
			case n.ID != r.Node || n.Health != "online" || !r.Votes:
			case n.ID == sh.Leader:
				leaders = append(leaders, n)
			default:
				followers = append(followers, n)
			}
		}
	}
	return append(followers, leaders...)
}
