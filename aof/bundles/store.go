package bundles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/stream"
)

// Name is the name of a bundle.
type Name = stream.BundleName

// Part is a block of a bundle, or its directory.
type Part struct {
	Name  Name
	Block int // block number, or Head
}

const (
	// Head stands for the directory of a bundle in Part.Block.
	Head = -1
	// Folder is the folder of the files inside a data directory.
	Folder = aof.BundlesName
	// DefaultCacheBytes is the size of the cache if none is given.
	DefaultCacheBytes = 64 << 20

	fileSuffix = aof.BundleSuffix
	tempSuffix = ".tmp"
)

// ErrClosed is the error of calls that Close has cut off, or that come after it.
var ErrClosed = errors.New("the store of bundles is closed")

// Options are the settings of a Store.
type Options struct {
	CacheBytes  int64 // 0: DefaultCacheBytes
	Compression Compression
	// Forget makes the cache drop every part that is not pinned, so that each wrong prediction of
	// what an op reads shows as a stall.
	Forget bool
	// Offline is for tools: the store neither checks files by itself nor keeps notes.
	Offline bool
	// ReadOnly is Offline, and changes no file. Keep then blocks to verify the bundle's file, and
	// keeps a bundle without a good one in memory.
	ReadOnly bool
	Log      *slog.Logger // nil: discarded
	// Changed is called on a goroutine of its own after the pending bytes fell, a write failed, or
	// the list of damage changed. Close waits for it.
	Changed func()
}

// Stats are the figures of a Store.
type Stats struct {
	Bundles      int64 // number of files
	FileBytes    int64
	PendingBytes int64 // uncompressed
	CachedBytes  int64
	Reads        int64 // directories and blocks that were read into the cache
	Damaged      int64 // bundles with a damaged part
	Healed       int64 // damaged bundles whose file was replaced
	Stalls       int64
	WriteErrors  int64
}

// Store manages the bundles of one data directory.
type Store struct {
	fs      aof.FS
	folder  string
	options Options
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup

	// naming is held while a file is renamed into place or removed and Store.files is updated to
	// match. It is taken before mu.
	naming semaphore
	// noting is held while the notes are written.
	noting                    semaphore
	cpu                       *codec
	reading, ahead, repairing semaphore

	pendingBytes atomic.Int64
	readDelay    atomic.Int64 // a time.Duration
	anyDamage    atomic.Bool
	temps        atomic.Uint64 // numbers the unfinished files

	mu           sync.Mutex // guards all fields below; never held during disk I/O
	files        fileTable
	clock        Mark // rises with each change of a file or of its use
	filePins     map[Name]int
	allFilesPins int
	unsynced     map[Name]bool // installed files whose names may not be durable
	compression  Compression
	stats        Stats
	cache
	writeQueue
	damageList
	watching, notifying, news bool
}

// file is the metadata that the store keeps about a bundle's file.
type file struct {
	bytes   int64
	version Mark // when the file got its name; 0 if there is no file
	wanted  Mark // when the bundle was last kept, installed or pinned by Hold
}

// fileTable has the files by the first byte of their names, so that no walk holds the lock for
// long.
type fileTable [256]map[Name]file

func (t *fileTable) get(name Name) file { return t[name[0]][name] }

// Open is New and Load.
func Open(fsys aof.FS, dataDir string, o Options) (*Store, error) {
	s := New(fsys, dataDir, o)
	if err := s.Load(); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// New returns a Store that knows no files yet. Call Load before the first Keep or Install.
func New(fsys aof.FS, dataDir string, o Options) *Store {
	o.Offline = o.Offline || o.ReadOnly
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	s := &Store{
		fs: fsys, folder: filepath.Join(dataDir, Folder), options: o, compression: o.Compression,
		naming: make(semaphore, 1), noting: make(semaphore, 1),
		cpu:     newCodec(),
		reading: make(semaphore, maxReads), ahead: make(semaphore, maxReadsAhead),
		repairing: make(semaphore, maxRepairs),
		filePins:  map[Name]int{}, unsynced: map[Name]bool{},
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.items, s.pending, s.damaged = map[Part]*item{}, map[Name]*pendingBundle{}, map[Name]*damage{}
	s.recent.newer, s.recent.older = &s.recent, &s.recent
	s.wake = make(chan struct{}, 1)
	s.SetCacheBytes(o.CacheBytes)
	s.SetForget(o.Forget)
	return s
}

// Load lists the files of the data directory, which the caller has locked. It reads only those that
// the last run found damaged.
func (s *Store) Load() error {
	if err := s.list(); err != nil {
		return fmt.Errorf("open %s: %w", s.folder, err)
	}
	if s.Stats().Bundles > 0 && !s.options.Offline {
		s.readNotes()
		s.mu.Lock()
		s.startWatch()
		s.mu.Unlock()
	}
	return nil
}

// list finds the files, and removes those that a crash left unfinished.
func (s *Store) list() error {
	entries, err := s.fs.ReadDir(s.folder)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		if name, ok := ParseFileName(e.Name); ok && !e.Dir {
			s.mu.Lock()
			s.addFile(name, e.Size)
			s.mu.Unlock()
		} else if unfinished(e.Name) && !s.options.ReadOnly {
			_ = s.fs.Remove(filepath.Join(s.folder, e.Name)) // a leftover file only wastes space
		}
	}
	if s.options.ReadOnly {
		return nil
	}
	// A killed process may have renamed a file without syncing the folder.
	return s.fs.SyncDir(s.folder)
}

// Close ends the goroutines. It does not write the pending bundles, which a replay makes again.
func (s *Store) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.running.Wait()
}

// ParseFileName returns the name of the bundle that a file of this name contains.
func ParseFileName(base string) (Name, bool) {
	hex, isBundle := strings.CutSuffix(base, fileSuffix)
	name, ok := stream.ParseBundleName(hex)
	return name, ok && isBundle
}

// unfinished reports whether a file name is one of the temporary names that create uses.
func unfinished(base string) bool {
	hex, _, _ := strings.Cut(base, "-")
	_, ok := stream.ParseBundleName(hex)
	return ok && strings.HasSuffix(base, tempSuffix)
}

// Path returns where the file of a bundle is or would be.
func (s *Store) Path(name Name) string { return filepath.Join(s.folder, name.String()+fileSuffix) }

// SetCompression sets the compression of new files.
func (s *Store) SetCompression(c Compression) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.compression = c
}

// SetCacheBytes sets the size of the cache; 0 is DefaultCacheBytes. Only pins exceed it.
func (s *Store) SetCacheBytes(n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.limitBytes = cmp.Or(n, DefaultCacheBytes)
	s.shrink()
}

// SetForget changes Options.Forget.
func (s *Store) SetForget(forget bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgetful = forget
	s.shrink()
}

// SetReadDelay makes each read of a file take longer, to show what a slow disk would do.
func (s *Store) SetReadDelay(d time.Duration) { s.readDelay.Store(int64(d)) }

// CacheBytes returns the size of the cache.
func (s *Store) CacheBytes() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.limitBytes
}

// CountStall counts a read that blocked other clients.
func (s *Store) CountStall() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stats.Stalls++
}

// Stats returns the figures.
func (s *Store) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	stats := s.stats
	stats.PendingBytes, stats.Damaged = s.pendingBytes.Load(), int64(len(s.damaged))
	return stats
}

// FileBytes returns the size of a bundle's file, or 0 if it has none.
func (s *Store) FileBytes(name Name) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.files.get(name).bytes
}

// tick advances the clock. The caller holds mu, as for all functions down to notify.
func (s *Store) tick() Mark {
	s.clock++
	return s.clock
}

func (s *Store) addFile(name Name, size int64) {
	s.dropFile(name)
	if s.files[name[0]] == nil {
		s.files[name[0]] = map[Name]file{}
	}
	now := s.tick()
	s.files[name[0]][name] = file{size, now, now}
	s.stats.Bundles++
	s.stats.FileBytes += size
}

func (s *Store) dropFile(name Name) {
	if f := s.files.get(name); f.version != 0 {
		delete(s.files[name[0]], name)
		s.stats.Bundles--
		s.stats.FileBytes -= f.bytes
	}
}

// spawn starts a goroutine that Close waits for. It reports false after Close.
func (s *Store) spawn(work func()) bool {
	if s.ctx.Err() != nil {
		return false
	}
	s.running.Go(work)
	return true
}

// notify wakes the goroutines that wait for the writers, and schedules a call of Options.Changed.
func (s *Store) notify() {
	if s.progress != nil {
		close(s.progress)
		s.progress = nil
	}
	s.news = true
	if s.options.Changed == nil || s.notifying {
		return
	}
	s.notifying = s.spawn(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		for s.news && s.ctx.Err() == nil {
			s.news = false
			s.mu.Unlock()
			s.options.Changed()
			s.mu.Lock()
		}
		s.notifying = false
	})
}

// await blocks until done is closed.
func (s *Store) await(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-s.ctx.Done():
		return ErrClosed
	}
}

// sleep waits for the given time. It returns false if Close has interrupted it.
func (s *Store) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-s.ctx.Done():
		return false
	}
}

// semaphore bounds how many goroutines do something at a time.
type semaphore chan struct{}

func (p semaphore) take()  { p <- struct{}{} }
func (p semaphore) leave() { <-p }
