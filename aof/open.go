package aof

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
)

// Open opens the log in a directory, or begins one: restore is called with the newest snapshot, if there is one, then apply
// for each later frame in order. The end of the log that a crash left unsynced is cut off and reported. Whatever else is
// wrong is an error, a *DamageError for files that are not what was written, and nothing has been changed then. restore must
// leave nothing behind when it fails; payload is valid during the call only.
func Open(o Options, restore func(r io.Reader, index uint64) error, apply func(payload []byte, index uint64) error) (*Log, Report, error) {
	l, report, err := open(o, &replay{restore: restore, apply: apply}, false)
	return l, report, err
}

// open opens a log of either kind; p says what to do with what is in it.
func open(o Options, p *replay, shared bool) (*Log, Report, error) {
	o = o.withDefaults()
	// Refused before anything is made in it: the directory is likely the wrong one.
	if err := startable(o.FS, o.Dir, shared, o.Others...); err != nil {
		return nil, Report{}, err
	}
	if err := o.FS.MkdirAll(o.Dir); err != nil {
		return nil, Report{}, fmt.Errorf("create data directory: %w", err)
	}
	lock, err := o.FS.Lock(filepath.Join(o.Dir, lockName))
	if err != nil {
		return nil, Report{}, err
	}
	l := &Log{opts: o, fs: o.FS, lock: lock, shared: shared, syncMu: newTurn()}
	l.prefill.Store(o.Policy == Always)
	report, err := l.open(p, shared)
	if err != nil {
		for _, s := range l.segments {
			if s.file != nil {
				_ = s.file.Close()
			}
		}
		return nil, report, errors.Join(err, lock.Close())
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if c, ok := l.fs.(copyOnWriteFS); ok && !shared {
		l.reserve.wanted = c.CopiesOnWrite(o.Dir)
	}
	_, own := l.fs.(*osFS)
	l.checksPaths = own && !shared && !l.replaced(l.last().name, l.last().file)
	l.prepareSpare()
	return l, report, nil
}

// startable refuses a directory whose names say that a log of this kind cannot be opened or begun there.
func startable(fsys FS, dir string, shared bool, others ...string) error {
	names, err := readLayout(fsys, dir, others...)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = names.kind(shared, dir)
	}
	return err
}

func (l *Log) open(p *replay, shared bool) (Report, error) {
	names, err := readLayout(l.fs, l.opts.Dir, l.opts.Others...)
	if err == nil {
		err = names.kind(shared, l.opts.Dir)
	}
	if err != nil {
		return Report{}, err
	}
	p.dir, p.layout = l.opts.Dir, names
	if p.fs, err = l.opts.withProgress(l.fs, &names); err != nil {
		return Report{}, err
	}
	err = p.run()
	if l.opts.Applied != nil {
		if index, cause := l.opts.Applied(); cause != nil {
			err = p.failure(index, cause)
		}
	}
	if err != nil {
		return Report{}, err
	}
	report := p.report()
	if p.cut != nil {
		l.opts.Logger.Warn("the log ends with what a crash left of frames that were never synced; cut off",
			"file", p.cut.File, "offset", p.cut.Offset, "index", p.cut.Index, "bytes", p.cut.Bytes,
			"frames", p.cut.Frames, "files", p.cut.Files, "reason", p.cut.Reason)
	}
	for _, s := range p.short {
		l.opts.Logger.Warn("a segment of the log has lost the end that nothing was written to yet; it is added again, no data is missing",
			"file", s.File, "bytes", s.Size, "made", s.Made)
	}
	if err := l.clean(p); err != nil {
		return report, err
	}
	l.chain = p.chain
	if shared {
		if err := l.adoptBase(p); err != nil {
			return report, err
		}
	} else {
		l.snapBase = p.base
	}
	if len(p.live) == 0 {
		err = l.begin(1)
	} else {
		err = l.adopt(p)
	}
	l.marked = p.marked
	l.taken.Store(p.next - 1)
	l.written.Store(p.next - 1)
	l.synced.Store(p.next - 1)
	if err == nil {
		err = l.raiseBase(l.last().first, p.next-1)
	}
	return report, err
}

// failure is what run returns if apply fails with cause at the frame with this index: it looks again where that is.
func (p *replay) failure(index uint64, cause error) error {
	again := &replay{fs: p.fs, dir: p.dir, layout: p.layout, apply: func(_ []byte, at uint64) error {
		if at == index {
			return cause
		}
		return nil
	}}
	if err := again.run(); err != nil {
		return err
	}
	return cause
}

func (p *replay) report() Report {
	report := Report{
		Fresh: len(p.live) == 0, Segments: len(p.live), Frames: p.frames, LastIndex: max(p.next, 1) - 1,
		Cut: p.cut, Short: p.short, Shared: p.layout.shared, Ignored: p.layout.ignored,
	}
	if !p.layout.shared {
		report.Snapshot = p.base
	}
	for _, end := range p.ends {
		report.Bytes += end.tail
	}
	return report
}

// clean removes what the replay does not need, then what it cut. A crash in between leaves a directory that replays the same.
func (l *Log) clean(p *replay) error {
	remove := append([]string(nil), p.layout.temps...)
	for _, s := range p.covered {
		remove = append(remove, s.name)
	}
	for _, s := range p.layout.snapshots {
		if s.name != p.base.Name {
			remove = append(remove, s.name)
		}
	}
	if p.cut != nil {
		remove = append(remove, p.cut.Files...)
	}
	for _, name := range remove {
		if err := l.fs.Remove(l.path(name)); err != nil {
			return fmt.Errorf("remove leftover: %w", err)
		}
	}
	for _, s := range p.short {
		if err := s.lengthen(l.fs, l.opts.Dir); err != nil {
			return err
		}
	}
	if p.cut == nil || p.cut.Bytes == 0 {
		return nil
	}
	f, err := l.fs.Open(l.path(p.cut.File), true)
	if err != nil {
		return fmt.Errorf("cut the end of the log: %w", err)
	}
	err = zeroFill(f, p.cut.Offset, p.cut.Offset+p.cut.Bytes, atOnce)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("cut the end of %s: %w", p.cut.File, err)
	}
	return nil
}

// adopt takes over the live segments. After a crash of the process alone some of their bytes may still be with the kernel only,
// and if a sync failed before, only in its cache, never to be written: what nothing says was synced is written once more.
func (l *Log) adopt(p *replay) error {
	for i, s := range p.live {
		f, err := l.fs.Open(l.path(s.name), true)
		if err != nil {
			return fmt.Errorf("open segment: %w", err)
		}
		end := p.ends[i]
		seg := &segment{name: s.name, first: s.first, file: f, seed: end.seed, chain: end.chain, tail: end.tail, sealed: end.sealed}
		l.segments = append(l.segments, seg)
		l.size.Add(seg.tail)
		at := slices.IndexFunc(p.doubt, func(d stretch) bool { return d.segment == i })
		if at >= 0 {
			err = rewrite(f, p.doubt[at].from, seg.tail)
		}
		if err == nil {
			err = f.Sync()
		}
		if err != nil {
			return fmt.Errorf("sync %s: %w", s.name, err)
		}
		if i < len(p.live)-1 {
			seg.file = nil
			if err := f.Close(); err != nil {
				return fmt.Errorf("close %s: %w", s.name, err)
			}
			continue
		}
		if seg.size, err = f.Size(); err != nil {
			return fmt.Errorf("open segment %s: %w", s.name, err)
		}
	}
	return l.syncDir()
}

// rewrite writes [from, to) of a file as it is.
func rewrite(f File, from, to int64) error {
	buf := make([]byte, min(readWindow, to-from))
	for from < to {
		part := buf[:min(int64(len(buf)), to-from)]
		if n, err := f.ReadAt(part, from); n < len(part) {
			return err
		}
		if _, err := f.WriteAt(part, from); err != nil {
			return err
		}
		from += int64(len(part))
	}
	return nil
}

// firstTemp is what the first segment is called before it is complete.
const firstTemp = "spare-0" + tempSuffix

// begin makes the first segment of an empty directory. Until it has its name, durably, the directory counts as empty.
func (l *Log) begin(first uint64) error {
	name := segmentName(first)
	f, err := l.fs.Create(l.path(firstTemp))
	if err != nil {
		return fmt.Errorf("begin the log: %w", err)
	}
	seg := &segment{name: name, first: first, file: f, chain: l.chain, tail: segmentHeaderSize, size: min(firstSegmentBytes, l.opts.SegmentBytes)}
	l.segments = append(l.segments, seg)
	seg.seed, seg.cold, err = formatSegment(f, seg.size, l.prefill.Load(), atOnce)
	if err == nil {
		err = l.fs.Rename(l.path(firstTemp), l.path(name))
	}
	if err != nil {
		return fmt.Errorf("begin the log: %w", err)
	}
	l.size.Add(seg.tail)
	return l.syncDir()
}

func (l *Log) syncDir() error {
	if err := l.fs.SyncDir(l.opts.Dir); err != nil {
		return fmt.Errorf("sync directory %s: %w", l.opts.Dir, err)
	}
	return nil
}

// Replay reads the whole log again, as Open did, while it stays open. The caller sees to it that nothing is appended
// meanwhile.
func (l *Log) Replay(restore func(r io.Reader, index uint64) error, apply func(payload []byte, index uint64) error) error {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	if err := l.sync(); err != nil {
		return err
	}
	names, err := readLayout(l.fs, l.opts.Dir, l.opts.Others...)
	if err != nil {
		return err
	}
	p := &replay{fs: l.fs, dir: l.opts.Dir, restore: restore, apply: apply, layout: names}
	if err := p.run(); err != nil {
		return err
	}
	if p.next != l.written.Load()+1 {
		return fmt.Errorf("the log on disk ends at index %d, %d frames were written", p.next-1, l.written.Load())
	}
	return nil
}
