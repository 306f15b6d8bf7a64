package exports

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
)

const (
	// Idle is how long an export stays open without a read.
	Idle = time.Minute
	// MostRead is the maximum size of one read, in bytes.
	MostRead = 1 << 20
	// maxOpenBundles bounds the files that an export keeps open between two reads.
	maxOpenBundles = 8
)

// Snapshot is an open snapshot.
type Snapshot struct {
	File    aof.File
	Bytes   int64
	Bundles []bundles.Name // sorted
}

// Table has the exports of a server. Its methods block, and may be called from any goroutine.
type Table struct {
	Store *bundles.Store // nil if no snapshot has bundles

	mu     sync.Mutex // guards the fields below, and the exports
	open   map[string]*export
	begun  int // exports that are not open yet
	closed bool
}

type export struct {
	Snapshot
	release func()
	idle    *time.Timer
	users   int // reference count: the reads under way, plus 1 for the table
	// halfRead has the open files of bundles that were not read to their end yet. A read removes
	// its file from the map while it uses it.
	halfRead map[bundles.Name]*bundles.File
}

// Begin exports the snapshot that open returns, unless maxBackups backups of all shards are under
// way. Any client that knows the export's id may read it.
func (t *Table) Begin(maxBackups, shards int, open func() (Snapshot, error)) (string, error) {
	t.mu.Lock()
	if len(t.open)+t.begun >= maxBackups*shards {
		t.mu.Unlock()
		return "", fmt.Errorf("%d backups are being read from this node already, which is the limit; "+
			"one that was cut off counts for a minute", maxBackups)
	}
	t.begun++
	t.mu.Unlock()

	e, err := t.openExport(open)
	id := rand.Text()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.begun--
	if err != nil {
		return "", err
	}
	if t.closed {
		e.close()
		return "", errors.New("this node is closing")
	}
	if t.open == nil {
		t.open = map[string]*export{}
	}
	t.open[id], e.idle = e, time.AfterFunc(Idle, func() { t.End(id) })
	return id, nil
}

func (t *Table) openExport(open func() (Snapshot, error)) (*export, error) {
	if t.Store != nil {
		defer t.Store.HoldAll()() // a newer snapshot may replace this one before its names are read
	}
	s, err := open()
	if err != nil {
		return nil, err
	}
	e := &export{Snapshot: s, users: 1, halfRead: map[bundles.Name]*bundles.File{}}
	if len(s.Bundles) > 0 {
		e.release = t.Store.Hold(s.Bundles)
	}
	return e, nil
}

func (e *export) close() {
	_ = e.File.Close() // it was only read, as were the bundles
	for _, f := range e.halfRead {
		_ = f.Close()
	}
	if e.release != nil {
		e.release()
	}
}

// use takes a reference to an export for one read. leave releases the reference.
func (t *Table) use(id string, offset, count int64) (*export, error) {
	if offset < 0 || count < 1 || count > MostRead {
		return nil, fmt.Errorf("%d bytes at offset %d: 1 to %d can be read at a time",
			count, offset, MostRead)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.open[id]
	if e == nil {
		return nil, fmt.Errorf("no backup %.64q is being read from this node; "+
			"one that nobody reads for %s is given up", id, Idle)
	}
	e.users++
	e.idle.Reset(Idle)
	return e, nil
}

func (t *Table) leave(e *export) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e.users--
	if e.users == 0 {
		e.close()
	}
}

func readPart(f io.ReaderAt, size, offset, count int64) ([]byte, error) {
	b := make([]byte, min(count, max(size-offset, 0)))
	if n, err := f.ReadAt(b, offset); n < len(b) {
		return nil, fmt.Errorf("read for the backup: %w", err)
	}
	return b, nil
}

// Read reads up to count bytes of a snapshot. It returns fewer at the end of the file, and none
// after it.
func (t *Table) Read(id string, offset, count int64) ([]byte, error) {
	e, err := t.use(id, offset, count)
	if err != nil {
		return nil, err
	}
	defer t.leave(e)
	return readPart(e.File, e.Bytes, offset, count)
}

// ReadBundle is Read for the file of a bundle that the snapshot needs.
func (t *Table) ReadBundle(ctx context.Context, id string, name bundles.Name, offset, count int64) ([]byte, error) {
	e, err := t.use(id, offset, count)
	if err != nil {
		return nil, err
	}
	defer t.leave(e)
	order := func(a, b bundles.Name) int { return bytes.Compare(a[:], b[:]) }
	if _, ok := slices.BinarySearchFunc(e.Bundles, name, order); !ok {
		return nil, fmt.Errorf("the snapshot of this backup does not need bundle %s", name)
	}
	t.mu.Lock()
	f := e.halfRead[name]
	delete(e.halfRead, name)
	t.mu.Unlock()
	if f == nil {
		if f, err = t.Store.OpenHealed(ctx, name); errors.As(err, new(*bundles.DamageError)) {
			err = fmt.Errorf("%w. Replace the file, or give up its entries with XDAMAGED DROP", err)
		}
		if err != nil {
			return nil, err
		}
	}
	b, err := readPart(f, f.Size(), offset, count)
	t.mu.Lock()
	defer t.mu.Unlock()
	if int64(len(b)) == count && e.halfRead[name] == nil && len(e.halfRead) < maxOpenBundles {
		e.halfRead[name] = f
	} else {
		_ = f.Close() // it was only read
	}
	return b, err
}

// End releases an export. It may be called twice.
func (t *Table) End(id string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end(id)
}

func (t *Table) end(id string) {
	if e := t.open[id]; e != nil {
		delete(t.open, id)
		e.idle.Stop()
		e.users--
		if e.users == 0 {
			e.close()
		}
	}
}

// Close ends all exports, and refuses new ones.
func (t *Table) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	for id := range t.open {
		t.end(id)
	}
}
