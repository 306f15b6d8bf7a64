package fetch

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/internal/workers"
	"github.com/streamd/streamd/server/backup"
)

// remote is a snapshot that a node keeps open for this program. It is a read-only aof.File, and is
// mostly read sequentially.
type remote struct {
	mu      sync.Mutex // guards node, which keepAlive uses too
	node    *connect.Conn
	command []string // XBACKUP, or CLUSTER BACKUP
	export  backup.Export
	window  []byte // the bytes that were read last; they begin at offset `at`
	at      int64

	closed  chan struct{}
	keeping sync.WaitGroup
}

const (
	// backupWindow is how much is fetched at a time.
	backupWindow = 1 << 20
	// backupKeep is the interval between keepalive reads of a snapshot that waits for its turn. The
	// node closes a snapshot that nobody reads for a minute.
	backupKeep = 20 * time.Second
)

// beginPart makes a server write a snapshot (in a cluster, of one shard), and reads up to the
// beginning of its state. It takes ownership of the connection.
func beginPart(node *connect.Conn, command []string, shard ...string) (*backupPart, error) {
	r := &remote{node: node, command: command, closed: make(chan struct{})}
	v, err := r.node.Do(append(r.words("BEGIN"), shard...)...)
	if err == nil {
		if err = json.Unmarshal(v.Text, &r.export); err != nil {
			err = fmt.Errorf("cannot parse the reply of %s to %s: %w", r.node.Addr, strings.Join(command, " "), err)
		}
	}
	if err != nil {
		r.node.Close()
		return nil, err
	}
	ticker := time.NewTicker(backupKeep)
	r.keeping.Go(func() {
		defer ticker.Stop()
		r.keepAlive(ticker.C)
	})
	p := &backupPart{from: r}
	if p.shard, err = p.rewind(); err != nil {
		_ = r.Close() // it was only read
		return nil, err
	}
	return p, nil
}

// keepAlive reads one byte at each tick until Close, so that the node keeps the snapshot open. The
// header of a backup names all shards. So all snapshots are made before the first is copied, and
// the last one waits for all others.
func (r *remote) keepAlive(ticks <-chan time.Time) {
	for {
		select {
		case <-r.closed:
			return
		case <-ticks:
			if _, err := r.read(0, 1); err != nil {
				return // the copy will get the same error
			}
		}
	}
}

func (r *remote) read(offset int64, count int) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return fetch(r.node, r.words("READ", r.export.ID, strconv.FormatInt(offset, 10), strconv.Itoa(count))...)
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

// Close implements aof.File. The node releases the snapshot, as it would by itself after a timeout.
func (r *remote) Close() error {
	if r.node == nil {
		return nil
	}
	close(r.closed)
	r.keeping.Wait()
	_, err := r.node.Ask(r.words("END", r.export.ID)...)
	r.node.Close()
	r.node = nil
	return err
}

var errReadOnly = errors.New("a backup is read-only")

// WriteAt, Sync and Allocate implement aof.File.
func (r *remote) WriteAt([]byte, int64) (int, error) { return 0, errReadOnly }
func (r *remote) Sync() error                        { return errReadOnly }
func (r *remote) Allocate(int64) error               { return errReadOnly }

// backupPart is a snapshot on a server, read up to its state.
type backupPart struct {
	*aof.SnapshotReader
	from    *remote
	shard   cluster.BackupShard
	bundles []bundles.Name
}

// rewind reads from the beginning of the snapshot up to its state.
func (p *backupPart) rewind() (cluster.BackupShard, error) {
	r, err := aof.ReadSnapshot(p.from, p.from.export.Name)
	if err != nil {
		return cluster.BackupShard{}, err
	}
	if p.SnapshotReader = r; p.from.export.Cluster == "" {
		return cluster.BackupShard{Group: 1, Slots: []facts.SlotRange{{To: slots.Count - 1}}, Index: r.Info().Index}, nil
	}
	shard, err := cluster.ReadShardSnapshot(r)
	shard.Group, shard.Slots = p.from.export.Shard.Group, p.from.export.Shard.Slots
	return shard, err
}

// remoteBundle reads the file of a bundle from a server.
type remoteBundle struct {
	node   *connect.Conn
	id     string
	name   bundles.Name
	offset int64
	err    error // error of the server or the connection
}

func (b *remoteBundle) Read(p []byte) (int, error) {
	want := min(len(p), backupWindow)
	piece, err := fetch(b.node, "XBACKUP", "READ", b.id, strconv.FormatInt(b.offset, 10),
		strconv.Itoa(want), b.name.String())
	if b.err = err; err != nil {
		return 0, err
	}
	n := copy(p, piece)
	if b.offset += int64(n); n < want {
		return n, io.EOF
	}
	return n, nil
}

// fetchTimeout bounds the wait for one piece, so that a silent server does not keep a target
// locked.
const fetchTimeout = 2 * time.Minute

// fetch asks for a piece of a file. It waits for a server whose workers are all busy.
func fetch(c *connect.Conn, words ...string) ([]byte, error) {
	defer c.Deadline(fetchTimeout)()
	for {
		if v, err := c.Do(words...); !errors.Is(err, workers.ErrBusy) || !c.Sleep(20*time.Millisecond) {
			return v.Text, err
		}
	}
}
