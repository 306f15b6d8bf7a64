package store

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/internal/journal"
)

// Snapshots keeps the newest snapshot of a group, as raft.SnapshotStore. The file has aof's format, and its body begins with what Raft has to know of
// it (snapmeta.go). Snapshots never falls back to an older one, because the log would not reach back to it.
type Snapshots struct {
	fs   aof.FS
	dir  string
	fail Failure

	committed func() error // see AfterCommit; may be nil

	mu     sync.Mutex   // guards what follows: Raft takes a snapshot and installs another at the same time
	newest string       // name of the file, "": none
	bytes  atomic.Int64 // of that file; also read without mu, which is held during syncs
	serial int          // makes temporary names unique
}

// OpenSnapshots opens the snapshots in a group's directory and reads all of the newest, which must be sound. Older ones, which a crash
// may have left, are removed.
func OpenSnapshots(fs aof.FS, dir string, fatal func(error)) (*Snapshots, error) {
	s := &Snapshots{fs: fs, dir: dir, fail: NewFailure(fatal)}
	if err := fs.MkdirAll(dir); err != nil {
		return nil, fmt.Errorf("create group directory: %w", err)
	}
	entries, err := fs.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("read group directory: %w", err)
	}
	var old []string
	for _, e := range entries { // by name, so by index
		_, _, ok := aof.ParseSnapshotName(e.Name)
		switch {
		case ok && !e.Dir:
			if s.newest != "" && newer(s.newest, e.Name) {
				old = append(old, e.Name)
				continue
			}
			if s.newest != "" {
				old = append(old, s.newest)
			}
			s.newest = e.Name
		case strings.HasSuffix(e.Name, tempSuffix) && strings.Contains(e.Name, snapshotSuffix), e.Name == voteName+tempSuffix:
			old = append(old, e.Name)
		case strings.HasSuffix(e.Name, snapshotSuffix):
			return nil, fmt.Errorf("%w: %s in %s", aof.ErrForeign, e.Name, dir)
		}
	}
	if err := s.verify(); err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	for _, name := range old {
		if err := fs.Remove(filepath.Join(dir, name)); err != nil {
			return nil, fmt.Errorf("remove leftover: %w", err)
		}
	}
	return s, nil
}

const snapshotSuffix = ".snap"

// AfterCommit sets a function that is called when a snapshot has become the newest, before its
// writer learns of that. An error ends the store. AfterCommit is called before Raft starts.
func (s *Snapshots) AfterCommit(f func() error) { s.committed = f }

// newer compares the names of two snapshots.
func newer(a, b string) bool {
	indexA, termA, _ := aof.ParseSnapshotName(a)
	indexB, termB, _ := aof.ParseSnapshotName(b)
	return indexA > indexB || indexA == indexB && termA > termB
}

// verify reads all of the newest snapshot, and makes sure that it stays: a crash may have come before its name was durable.
func (s *Snapshots) verify() error {
	if s.newest == "" {
		return nil
	}
	_, r, err := s.open(s.newest)
	if err != nil {
		return err
	}
	defer r.Close()
	if err := r.Verify(); err != nil {
		return err
	}
	s.bytes.Store(r.Info().Size)
	return s.fs.SyncDir(s.dir)
}

// open opens a file and reads what is before the state in it.
func (s *Snapshots) open(name string) (*raft.SnapshotMeta, *aof.SnapshotReader, error) {
	r, err := aof.OpenSnapshot(s.fs, filepath.Join(s.dir, name))
	if err != nil {
		return nil, nil, err
	}
	meta, err := readMeta(r)
	if err == nil && aof.SnapshotName(meta.Index, meta.Term) != name {
		err = &aof.DamageError{File: name, Reason: fmt.Sprintf("it holds the snapshot of index %d, term %d", meta.Index, meta.Term)}
	}
	if err != nil {
		_ = r.Close() // it was only read
		return nil, nil, err
	}
	meta.ID = name
	return meta, r, nil
}

// List implements raft.SnapshotStore.
func (s *Snapshots) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.fail.Err(); err != nil || s.newest == "" {
		return nil, err
	}
	meta, r, err := s.open(s.newest)
	if err != nil {
		return nil, s.fail.Set(fmt.Errorf("%s: %w", s.dir, err))
	}
	_ = r.Close() // it was only read
	return []*raft.SnapshotMeta{meta}, nil
}

// Newest returns index and term of the newest snapshot and how large its file is; zeros if there is none.
func (s *Snapshots) Newest() (index, term uint64, bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	index, term, _ = aof.ParseSnapshotName(s.newest)
	return index, term, s.bytes.Load()
}

// OpenNewest opens the file of the newest snapshot. The file stays readable when the snapshot is replaced; whoever opened it closes it.
func (s *Snapshots) OpenNewest() (name string, file aof.File, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.fail.Err(); err != nil {
		return "", nil, err
	}
	if s.newest == "" {
		return "", nil, errors.New("there is no snapshot yet")
	}
	file, err = s.fs.Open(filepath.Join(s.dir, s.newest), false)
	return s.newest, file, err
}

// Open implements raft.SnapshotStore. What the reader returns was verified, and with the last byte all of the file.
func (s *Snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.fail.Err(); err != nil {
		return nil, nil, err
	}
	if id == "" || id != s.newest {
		return nil, nil, fmt.Errorf("snapshot %q is not here any more", id)
	}
	return s.readNewest()
}

// ReadNewest is Open for the newest snapshot. All results are nil if there is none.
func (s *Snapshots) ReadNewest() (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.fail.Err(); err != nil || s.newest == "" {
		return nil, nil, err
	}
	return s.readNewest()
}

func (s *Snapshots) readNewest() (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, r, err := s.open(s.newest)
	if err != nil {
		return nil, nil, s.fail.Set(fmt.Errorf("%s: %w", s.dir, err))
	}
	return meta, &stateReader{store: s, file: r, left: meta.Size}, nil
}

// stateReader reads the state in a snapshot.
type stateReader struct {
	store *Snapshots
	file  *aof.SnapshotReader
	left  int64
	ended bool
}

// Read implements io.Reader. It returns the last bytes only when the end of the file is verified, because many readers know by themselves that they
// have everything and do not ask for more.
func (r *stateReader) Read(p []byte) (int, error) {
	if err := r.store.fail.Err(); err != nil {
		return 0, err
	}
	n := 0
	if r.left > 0 && len(p) > 0 {
		var err error
		if n, err = r.file.Read(p[:min(int64(len(p)), r.left)]); err != nil {
			return 0, r.failed(err)
		}
		r.left -= int64(n)
	}
	if r.left > 0 {
		return n, nil
	}
	if !r.ended {
		var rest [1]byte
		if _, err := r.file.Read(rest[:]); !errors.Is(err, io.EOF) {
			return 0, r.failed(err)
		}
		r.ended = true
	}
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

// failed ends the store. err is nil or EOF if the body's length is not what the trailer says.
func (r *stateReader) failed(err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		err = &aof.DamageError{File: r.file.Info().Name, Reason: "the state does not end where the file does"}
	}
	return r.store.fail.Set(fmt.Errorf("%s: %w", r.store.dir, err))
}

// Close implements io.Closer.
func (r *stateReader) Close() error { return r.file.Close() }

// Create implements raft.SnapshotStore.
func (s *Snapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.fail.Err(); err != nil {
		return nil, err
	}
	head, err := encodeMeta(&raft.SnapshotMeta{
		Version: version, Index: index, Term: term, Configuration: configuration, ConfigurationIndex: configurationIndex,
	})
	if err != nil {
		return nil, err
	}
	if err := s.refuse(index, term); err != nil {
		return nil, err
	}
	s.serial++
	info := aof.SnapshotInfo{Index: index, Term: term, CreatedMS: time.Now().UnixMilli()}
	f, err := aof.CreateSnapshot(s.fs, s.dir, info, fmt.Sprintf(".%d", s.serial))
	if err != nil {
		return nil, s.writeFailed(err)
	}
	k := &snapshotSink{store: s, file: f}
	_, err = k.Write(head)
	if errors.Is(err, journal.ErrNoSpace) {
		f.Abort()
	}
	return k, err
}

// writeFailed ends the store, unless a new snapshot only lacks space: the previous one and the log
// are still whole then.
func (s *Snapshots) writeFailed(err error) error {
	err = fmt.Errorf("%s: %w", s.dir, err)
	if errors.Is(err, journal.ErrNoSpace) {
		return err
	}
	return s.fail.Set(err)
}

// refuse says why a snapshot is of no use: there is one of a later state.
func (s *Snapshots) refuse(index, term uint64) error {
	if s.newest == "" || !newer(s.newest, aof.SnapshotName(index, term)) {
		return nil
	}
	return fmt.Errorf("a snapshot of index %d, term %d, is older than %s, which is here", index, term, s.newest)
}

// snapshotSink is a raft.SnapshotSink. It belongs to one goroutine.
type snapshotSink struct {
	store *Snapshots
	file  *aof.SnapshotFile
	ended bool
	err   error // of Close
}

var errCancelled = errors.New("the snapshot was cancelled")

// ID implements raft.SnapshotSink.
func (k *snapshotSink) ID() string { return k.file.Info().Name }

// Write implements io.Writer.
func (k *snapshotSink) Write(p []byte) (int, error) {
	if err := k.store.fail.Err(); err != nil {
		return 0, err
	}
	if k.ended {
		return 0, errors.New("the snapshot was closed or cancelled")
	}
	n, err := k.file.Write(p)
	if err != nil {
		return n, k.store.writeFailed(err)
	}
	return n, nil
}

// Sync lets the writer choose how much the disk gets at a time.
func (k *snapshotSink) Sync() error {
	if err := k.file.Sync(); err != nil {
		return k.store.writeFailed(err)
	}
	return nil
}

// Close implements io.Closer: the snapshot is the newest from now on, durably. The state machine calls it, and then Raft once more.
func (k *snapshotSink) Close() error {
	if !k.ended {
		k.ended, k.err = true, k.commit()
		if after := k.store.committed; after != nil && k.err == nil {
			k.err = k.store.fail.Set(after())
		}
	}
	return k.err
}

func (k *snapshotSink) commit() error {
	s := k.store
	s.mu.Lock()
	defer s.mu.Unlock()
	info := k.file.Info()
	err := s.fail.Err()
	if err == nil {
		err = s.refuse(info.Index, info.Term)
	}
	if err != nil {
		k.file.Abort()
		return err
	}
	info, err = k.file.Commit()
	if err != nil {
		return s.writeFailed(err)
	}
	if s.newest != "" && s.newest != info.Name {
		_ = aof.Discard(s.fs, filepath.Join(s.dir, s.newest)) // if it stays, the next start removes it
	}
	s.newest = info.Name
	s.bytes.Store(info.Size)
	return nil
}

// Cancel implements raft.SnapshotSink. After Close it does nothing.
func (k *snapshotSink) Cancel() error {
	if !k.ended {
		k.ended, k.err = true, errCancelled
		k.file.Abort()
	}
	return nil
}
