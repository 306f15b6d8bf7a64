package bundles

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/stream"
)

const (
	// maxReads bounds the open files of loads that a caller waits for.
	maxReads = 16
	// runBytes bounds the uncompressed blocks of one read. A longer run becomes parallel reads.
	runBytes = pooledBytes
	// loadAttempts bounds the loads of a part that fails although its file passes the check.
	loadAttempts = 3
)

// Directory returns the directory of a bundle. It blocks if the directory is not in memory.
func (s *Store) Directory(ctx context.Context, name Name) (*stream.Directory, error) {
	it, err := s.get(ctx, Part{name, Head})
	if err != nil {
		return nil, err
	}
	return it.directory, nil
}

// Block returns a block of a bundle. It blocks if the block is not in memory.
func (s *Store) Block(ctx context.Context, name Name, n int) (*stream.Block, error) {
	it, err := s.get(ctx, Part{name, n})
	if err != nil {
		return nil, err
	}
	return it.block, nil
}

func (s *Store) get(ctx context.Context, part Part) (*item, error) {
	if it := s.peek(part); it != nil {
		return it, nil
	}
	items, err := s.load(ctx, []Part{part})
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unpin(items[0])
	return items[0], nil
}

// load returns a pinned item for each part. A part that cannot be loaded gets nil, and the error is
// that of the first such part.
func (s *Store) load(ctx context.Context, parts []Part) (items []*item, first error) {
	items = s.request(parts)
	healBy := time.Now().Add(healWait)
	for i, part := range parts {
		err := s.collect(ctx, items[i])
		for attempt := 1; err != nil && ctx.Err() == nil && isDamage(err); attempt++ {
			if still := s.awaitRepair(ctx, part, healBy); still != nil {
				err = still
				break
			}
			if attempt == loadAttempts {
				err = s.damageError(part, err)
				break
			}
			items[i] = s.request(parts[i : i+1])[0]
			err = s.collect(ctx, items[i])
		}
		if err != nil {
			items[i], first = nil, cmp.Or(first, ctx.Err(), err)
		}
	}
	return items, first
}

// collect waits for the load of an item, and unpins the item if it returns an error.
func (s *Store) collect(ctx context.Context, it *item) error {
	if it.loaded == nil {
		return nil
	}
	err := s.await(ctx, it.loaded)
	s.mu.Lock()
	defer s.mu.Unlock()
	err = cmp.Or(err, it.err)
	if err != nil {
		s.unpin(it)
	}
	return err
}

// isDamage reports whether a read error means that the file is damaged.
func isDamage(err error) bool { return !errors.Is(err, ErrClosed) && !isShortage(err) }

func isShortage(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) ||
		errors.Is(err, syscall.ENOMEM)
}

// request pins an item for each part, and starts the loads that are not under way.
func (s *Store) request(parts []Part) []*item {
	s.mu.Lock()
	defer s.mu.Unlock()
	items := make([]*item, len(parts))
	var fresh []*item
	for i, part := range parts {
		items[i] = s.pinCached(part)
		if items[i] != nil {
			continue
		}
		it := s.items[part]
		if it != nil {
			s.pin(it)
		} else {
			it = s.newLoad(part)
			s.pin(it)
			if known := s.damageOf(part); known != nil {
				s.finish(it, known.Err)
			} else {
				fresh = append(fresh, it)
			}
		}
		items[i] = it
	}
	s.startReads(fresh, false)
	return items
}

// newLoad adds an item that is not loaded yet; the caller must start its read. The caller holds mu.
func (s *Store) newLoad(part Part) *item {
	it := &item{Part: part, pins: 1, loaded: make(chan struct{})}
	s.items[part] = it
	return it
}

// finish ends the load of an item. The caller holds mu.
func (s *Store) finish(it *item, err error) {
	it.err = err
	if err != nil {
		s.unlist(it)
	} else {
		s.stats.Reads++
		s.charge(it)
	}
	close(it.loaded)
	s.unpin(it)
}

// startReads reads new items, neighbouring blocks together. The caller holds mu.
func (s *Store) startReads(items []*item, ahead bool) {
	slices.SortFunc(items, func(a, b *item) int {
		return cmp.Or(bytes.Compare(a.Name[:], b.Name[:]), cmp.Compare(a.Block, b.Block))
	})
	for len(items) > 0 {
		first, h := items[0], s.cachedHead(items[0].Name)
		n, size := 1, h.rawBytes(first.Block)
		for first.Block != Head && n < len(items) && items[n].Part == (Part{first.Name, first.Block + n}) &&
			size+h.rawBytes(items[n].Block) <= runBytes {
			n, size = n+1, size+h.rawBytes(items[n].Block)
		}
		if !ahead && n > 1 {
			for _, it := range items[:n] {
				it.aheadBytes = size
			}
		}
		s.startRead(read{items: items[:n], head: h, bytes: size, ahead: ahead})
		items = items[n:]
	}
}

// rawBytes returns the size of a part, or an estimate.
func (h head) rawBytes(n int) int64 {
	if h.directory == nil || n == Head {
		return guessedBytes
	}
	return int64(h.directory.BlockBytes(n))
}

// read is the load of a directory, or of neighbouring blocks.
type read struct {
	items []*item
	head  head // the cached part of the head
	bytes int64
	ahead bool
	then  func(*stream.Directory) // if not nil, runs under the lock when a directory has arrived
}

// startRead starts the goroutine of a read. The caller holds mu.
func (s *Store) startRead(r read) {
	turns, aheadBytes := s.reading, int64(0)
	if r.ahead {
		turns, aheadBytes = s.ahead, r.bytes
	}
	s.readingAheadBytes += aheadBytes
	end := func(err error) {
		s.readingAheadBytes -= aheadBytes
		for i := 0; err != nil && i < len(r.items); i++ {
			s.finish(r.items[i], err)
		}
	}
	if !s.spawn(func() {
		turns.take()
		err := s.readItems(r)
		turns.leave()
		s.mu.Lock()
		defer s.mu.Unlock()
		end(err)
	}) {
		end(ErrClosed)
	}
}

// readItems finishes all items of a read, or returns an error and finishes none. The cached rows
// may be those of a file that was replaced since: the blocks then fail, and the check that follows
// brings the new rows.
func (s *Store) readItems(r read) error {
	first, h := r.items[0], r.head
	f, file, err := s.open(first.Name)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it was only read
	if h.rows == nil {
		if h, err = file.head(first.Name); err != nil {
			return err
		}
		s.headArrived(r, h)
		if first.Block == Head {
			return nil
		}
	}
	file.blocks(h, first.Block, first.Block+len(r.items)-1, func(n int, stored []byte, err error) {
		var block *stream.Block
		if err == nil {
			s.cpu.compute(h.directory.BlockBytes(n), func() {
				var raw []byte
				if raw, err = s.cpu.expand(h, n, stored); err == nil {
					block, err = h.directory.ParseBlock(n, raw)
				}
			})
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		it := r.items[n-first.Block]
		it.block = block
		s.finish(it, err)
	})
	return nil
}

func (s *Store) headArrived(r read, h head) {
	s.mu.Lock()
	defer s.mu.Unlock()
	it := r.items[0]
	if it.Block != Head {
		s.setRows(it.Name, h.rows)
		return
	}
	it.head = h
	s.finish(it, nil)
	if r.then != nil {
		r.then(h.directory)
	}
}

// setRows replaces the rows beside a cached directory. The caller holds mu.
func (s *Store) setRows(name Name, rows []row) {
	if it := s.items[Part{name, Head}]; it != nil && it.bytes > 0 {
		it.rows = rows
		s.charge(it)
	}
}

// open opens the file of a bundle. It waits about a second for a free descriptor.
func (s *Store) open(name Name) (aof.File, reader, error) {
	if s.ctx.Err() != nil {
		return nil, reader{}, ErrClosed
	}
	f, err := s.fs.Open(s.Path(name), false)
	for pause := firstRetry; isShortage(err) && pause < longestRetry && s.sleep(pause); pause *= 2 {
		f, err = s.fs.Open(s.Path(name), false)
	}
	if err != nil {
		return nil, reader{}, err
	}
	size, err := f.Size()
	if err != nil {
		_ = f.Close() // it was only read
		return nil, reader{}, fmt.Errorf("find its size: %w", err)
	}
	if s.readDelay.Load() > 0 {
		f = slowFile{f, s}
	}
	return f, reader{f, size}, nil
}

type slowFile struct {
	aof.File
	store *Store
}

// ReadAt implements io.ReaderAt.
func (f slowFile) ReadAt(p []byte, at int64) (int, error) {
	f.store.sleep(time.Duration(f.store.readDelay.Load()))
	return f.File.ReadAt(p, at)
}
