package session

// Fieldset holds the field names that a client has prepared for the hashes that it imports
// (HIMPORT).
type Fieldset struct {
	Fields [][]byte // names of the fields, in the order in which HIMPORT SET has their values
	Order  []int    // indexes in Fields, in the order in which hashes store them
}

// fieldsetBytes is the approximate memory overhead of a fieldset, and fieldBytes is the overhead of
// each field.
const (
	fieldsetBytes = 128
	fieldBytes    = 32
)

// Fieldsets are the fieldsets of a connection, or of a running script.
type Fieldsets struct {
	named map[string]*Fieldset
	bytes int
}

// Find returns the fieldset with a name, nil if there is none.
func (s *Fieldsets) Find(name []byte) *Fieldset { return s.named[string(name)] }

// Prepare stores a fieldset under a name, and replaces an older one. If all fieldsets together
// would take more than limit bytes, it stores nothing and returns false.
func (s *Fieldsets) Prepare(name string, f *Fieldset, limit int64) bool {
	bytes := s.bytes + size(name, f)
	if old := s.named[name]; old != nil {
		bytes -= size(name, old)
	}
	if int64(bytes) > limit {
		return false
	}
	if s.named == nil {
		s.named = map[string]*Fieldset{}
	}
	s.named[name], s.bytes = f, bytes
	return true
}

// Discard removes a fieldset, and reports whether it existed.
func (s *Fieldsets) Discard(name string) bool {
	f := s.named[name]
	if f == nil {
		return false
	}
	delete(s.named, name)
	s.bytes -= size(name, f)
	return true
}

// DiscardAll removes all fieldsets, and returns how many there were.
func (s *Fieldsets) DiscardAll() int {
	n := len(s.named)
	*s = Fieldsets{}
	return n
}

func size(name string, f *Fieldset) int {
	n := fieldsetBytes + len(name)
	for _, field := range f.Fields {
		n += fieldBytes + len(field)
	}
	return n
}
