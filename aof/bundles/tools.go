package bundles

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/stream"
)

// NeededError refuses a snapshot as a backup because its bundles would be missing. The value is the
// number of bundles.
type NeededError int

func (e NeededError) Error() string {
	return fmt.Sprintf("this snapshot needs %d bundles: use streamd backup", int(e))
}

// Names returns the bundles that have a file, in no order.
func (s *Store) Names() (names []Name) {
	for b := range len(fileTable{}) {
		names = append(names, s.namesOf(byte(b))...)
	}
	return names
}

// Noted returns the files that the last server found damaged. It blocks.
func (s *Store) Noted() []Name {
	_, names := s.loadNotes()
	return names
}

// InstallDamaged copies what can be read of a bad file, for the sake of its good blocks.
func (s *Store) InstallDamaged(name Name, from *Store) error {
	return from.ReadDamaged(name, func(r io.Reader) error { return s.InstallUnverified(name, r) })
}

// ReadDamaged passes a damaged file to the function use, with zeros for its bad sectors. A missing
// file is no error.
func (s *Store) ReadDamaged(name Name, use func(io.Reader) error) error {
	in, file, err := s.open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer func() { _ = in.Close() }() // it was only read
	return use(io.NewSectionReader(zeroIfBad{in}, 0, file.size))
}

// InstallUnverified is Install for a copy that is known to be damaged.
func (s *Store) InstallUnverified(name Name, from io.Reader) error {
	if err := s.create(name, func(f aof.File) (int64, error) {
		return io.Copy(io.NewOffsetWriter(f, 0), from)
	}); err != nil {
		return err
	}
	_ = s.Check(name) // records the damage
	return s.syncFolder()
}

type zeroIfBad struct{ from io.ReaderAt }

// ReadAt implements io.ReaderAt.
func (z zeroIfBad) ReadAt(p []byte, at int64) (int, error) {
	n, _ := z.from.ReadAt(p, at)
	clear(p[n:])
	return len(p), nil
}

// Examine verifies a file outside of a Store, and returns its directory and its bad blocks.
func Examine(fsys aof.FS, path string) (*stream.Directory, map[int]error, error) {
	name, ok := ParseFileName(filepath.Base(path))
	if !ok {
		return nil, nil, fmt.Errorf("%s was renamed: a bundle is verified by its name", path)
	}
	s := New(fsys, "", Options{ReadOnly: true})
	defer s.Close()
	s.folder = filepath.Dir(path)
	h, faults := s.verify(name, hashes)
	bad := map[int]error{}
	for _, f := range faults {
		bad[f.block] = f.err
	}
	if bad[Head] != nil {
		return nil, nil, s.damageError(Part{name, Head}, bad[Head])
	}
	return h.directory, bad, nil
}
