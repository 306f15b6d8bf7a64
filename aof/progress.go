package aof

import "path/filepath"

// progressFS is a file system that reports to Options.Progress how much of the log was read at
// startup.
type progressFS struct {
	FS
	progress func(read, all int64) error
	read     int64 // bytes of the files that were read before the open one
	all      int64
}

// withProgress wraps fs so that it reports progress while the snapshot and the segments in names
// are read. Without Options.Progress it returns fs itself.
func (o *Options) withProgress(fs FS, names *layout) (FS, error) {
	if o.Progress == nil {
		return fs, nil
	}
	snapshot, found := names.newest()
	_, live := names.live(snapshot.index)
	h := &progressFS{FS: fs, progress: o.Progress}
	if found {
		h.all = dataIn(fs, filepath.Join(o.Dir, snapshot.name))
	}
	for _, s := range live {
		h.all += dataIn(fs, filepath.Join(o.Dir, s.name))
	}
	return h, h.tell(0)
}

// dataIn returns how many bytes of a file are read at startup, or 0 if that is unknown. It ignores
// errors, because reading the file will report them.
func dataIn(fs FS, path string) int64 {
	f, err := fs.Open(path, false)
	if err != nil {
		return 0
	}
	defer func() { _ = f.Close() }() // nothing was written
	size, err := f.Size()
	if err != nil {
		return 0
	}
	if s, ok := f.(sparse); ok {
		return s.DataEnd(size)
	}
	return size
}

func (h *progressFS) tell(at int64) error { return h.progress(min(h.read+at, h.all), h.all) }

// Open implements FS.
func (h *progressFS) Open(path string, write bool) (File, error) {
	f, err := h.FS.Open(path, write)
	if err != nil {
		return nil, err
	}
	return &progressFile{File: f, h: h}, nil
}

// progressFile is a file that a progressFS has opened. Only one is open at a time.
type progressFile struct {
	File
	h    *progressFS
	read int64 // offset up to which the file was read
}

var _ sparse = (*progressFile)(nil)

// ReadAt implements File. It fails if Options.Progress returns an error, which aborts the startup.
func (f *progressFile) ReadAt(b []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(b, off)
	f.read = max(f.read, off+int64(n))
	if end := f.h.tell(f.read); end != nil {
		return 0, end
	}
	return n, err
}

// DataEnd implements sparse.
func (f *progressFile) DataEnd(size int64) int64 {
	if s, ok := f.File.(sparse); ok {
		return s.DataEnd(size)
	}
	return size
}

// Forget implements sparse.
func (f *progressFile) Forget(end int64) {
	if s, ok := f.File.(sparse); ok {
		s.Forget(end)
	}
}

// Close implements File.
func (f *progressFile) Close() error {
	f.h.read += f.read
	return f.File.Close()
}
