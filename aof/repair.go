package aof

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
)

// repair makes the corrections that examine found. No step leaves the directory in a state that
// examine would judge worse than before.
func (p *examination) repair(report *CheckReport) error {
	for _, name := range p.bad {
		if err := p.setAside(name); err != nil {
			return err
		}
	}
	if p.damage != nil {
		p.mending.unseal(p.next - 1)
	}
	edits := map[string][]fix{}
	for _, m := range p.mending.list {
		if m.snapshot != nil {
			if err := p.rewriteSnapshot(m); err != nil {
				return err
			}
			continue
		}
		edits[m.file] = append(edits[m.file], m)
	}
	end := len(p.live)
	if p.damage != nil && (p.problem == badFrames || p.problem == missingStart) {
		end = p.damaged()
	}
	for i := len(p.live) - 1; i > end; i-- { // the last one first, so that a crash leaves no gap
		if err := p.setAside(p.live[i].name); err != nil {
			return err
		}
	}
	for _, s := range p.live[:end] {
		if err := p.edit(s.name, edits[s.name], -1); err != nil {
			return err
		}
	}
	switch {
	case p.problem == missingLog && p.damage != nil:
		return p.beginAt(p.base.Index + 1)
	case end == len(p.live):
		return p.fs.SyncDir(p.dir)
	case p.problem == badFrames && p.damage.Offset > 0 && p.next > p.base.Index:
		if err := p.edit(p.damage.File, edits[p.damage.File], p.damage.Offset); err != nil {
			return err
		}
		return p.fs.SyncDir(p.dir)
	}
	if err := p.setAside(p.live[end].name); err != nil {
		return err
	}
	return p.beginAt(max(p.next, p.base.Index+1))
}

// setAside renames a file so that it is no longer a part of the log.
func (p *examination) setAside(name string) error {
	aside := p.asideName(name)
	p.aside = append(p.aside, Aside{From: aside, To: name})
	return p.fs.Rename(filepath.Join(p.dir, name), filepath.Join(p.dir, aside))
}

func (p *examination) asideName(name string) string {
	for n := 1; ; n++ {
		aside := name + droppedSuffix
		if n > 1 {
			aside = fmt.Sprintf("%s.%d%s", name, n, droppedSuffix)
		}
		f, err := p.fs.Open(filepath.Join(p.dir, aside), false)
		if err != nil {
			return aside
		}
		_ = f.Close()
	}
}

// edit saves a copy of a segment, then writes the corrections to the segment. Unless cut is
// negative, it also zeroes the segment from offset cut on. Afterwards the file has its full length.
func (p *examination) edit(name string, mends []fix, cut int64) error {
	if len(mends) == 0 && cut < 0 {
		return nil
	}
	f, err := p.fs.Open(filepath.Join(p.dir, name), true)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return err
	}
	if err := p.keepCopy(f, name, size); err != nil {
		return fmt.Errorf("keep a copy of %s: %w", name, err)
	}
	if cut >= 0 {
		if err := zeroFill(f, cut, size, atOnce); err != nil {
			return fmt.Errorf("cut %s: %w", name, err)
		}
	}
	for _, m := range mends {
		if _, err := f.WriteAt(m.bytes, m.offset); err != nil {
			return fmt.Errorf("mend %s: %w", name, err)
		}
	}
	if err := f.Sync(); err != nil {
		return fmt.Errorf("sync %s: %w", name, err)
	}
	r := &segmentReader{name: name, file: f}
	if err := r.readHeader(); err != nil || !r.short() {
		return err
	}
	return Short{File: name, Size: r.size, Made: r.made}.lengthen(p.fs, p.dir)
}

func (p *examination) keepCopy(f File, name string, size int64) error {
	copyName := p.asideName(name)
	aside, err := p.fs.Create(filepath.Join(p.dir, copyName))
	if err != nil {
		return err
	}
	p.aside = append(p.aside, Aside{From: copyName, To: name})
	defer func() { _ = aside.Close() }()
	buf := make([]byte, min(readWindow, size))
	for at := int64(0); at < size; at += int64(len(buf)) {
		part := buf[:min(int64(len(buf)), size-at)]
		if n, err := f.ReadAt(part, at); n < len(part) {
			return fmt.Errorf("read at offset %d: %w", at, err)
		}
		if _, err := aside.WriteAt(part, at); err != nil {
			return err
		}
	}
	return aside.Sync()
}

// rewriteSnapshot rewrites a snapshot whose body is intact, and gives it the right header.
func (p *examination) rewriteSnapshot(m fix) error {
	f, err := p.fs.Open(filepath.Join(p.dir, m.file), false)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	r := newSnapshotReader(f, m.file)
	if r.info.Size, err = f.Size(); err != nil {
		return err
	}
	r.off, r.lenient = snapshotHeaderSize, true
	if err := r.useHeader(m.snapshot); err != nil {
		return err
	}
	_ = p.fs.Remove(filepath.Join(p.dir, m.file+tempSuffix)) // a leftover of an earlier repair
	w, err := CreateSnapshot(p.fs, p.dir, r.info, "")
	if err != nil {
		return err
	}
	defer w.Abort()
	buf := make([]byte, chunkSize)
	for {
		n, err := r.Read(buf)
		if _, failed := w.Write(buf[:n]); failed != nil {
			return failed
		}
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
	}
	if err := p.keepCopy(f, m.file, r.info.Size); err != nil {
		return fmt.Errorf("keep a copy of %s: %w", m.file, err)
	}
	_, err = w.Commit()
	return err
}

// beginAt creates an empty segment for the entries from first on.
func (p *examination) beginAt(first uint64) error {
	name := segmentName(first)
	if !slices.ContainsFunc(p.aside, func(a Aside) bool { return a.To == name }) {
		p.aside = append(p.aside, Aside{From: name, To: p.asideName(name)})
	}
	l := &Log{opts: Options{Dir: p.dir, FS: p.fs}.withDefaults(), fs: p.fs}
	_ = l.fs.Remove(l.path(firstTemp)) // a leftover of an earlier repair
	if err := l.begin(first); err != nil {
		return err
	}
	return l.last().file.Close()
}
