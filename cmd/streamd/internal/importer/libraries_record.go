package importer

import "github.com/zeebo/xxh3"

// libraryID returns the entry of a library in a record. No key has it, because no database is -2.
func libraryID(name string) uint64 { return keyHash(-2, 0, []byte(name)) }

// mirrorLibraries gives the target the libraries of the source. If complete is true, `all` has all
// of them: then it first deletes the unchanged copies of libraries that the source no longer has.
// The pipes are drained.
func (c *Copier) mirrorLibraries(all libraries, complete bool) (changed int64, err error) {
	r := c.record
	if len(r.keys) > 0 {
		changed, err = c.to.deleteLibraries(func(name, code string) bool {
			id := libraryID(name)
			noted, known := r.keys[id]
			gone := known && complete && all[name] == ""
			if gone && noted.is(xxh3.HashString(code)) {
				return true
			}
			r.keep(id)
			if gone {
				c.left(leftLibrary(name, "the source no longer has it, but its copy was changed on the target, and stays"))
			}
			return false
		})
		if err != nil {
			return 0, err
		}
	}
	for name, code := range all {
		r.note(libraryID(name), xxh3.HashString(code))
	}
	if err := r.flush(); err != nil {
		return changed, err
	}
	stored, err := c.storeLibraries(all)
	return changed + stored, err
}

// copyLibraries is the part of a pass that is about libraries.
func (s *Scanner) copyLibraries() (changed int64, err error) {
	all, left, err := s.from.libraries()
	if err != nil {
		return 0, err
	}
	for _, l := range left {
		s.leave(l)
	}
	return s.copier.mirrorLibraries(all, len(left) == 0)
}
