package entryfile

import (
	"github.com/streamd/streamd/internal/field"
)

// Selection picks fields of entries, or values within their JSON.
type Selection struct {
	names []string
	paths []field.Path
	found []bool // in some entry
	part  Entry
}

// Select returns the Selection for names of fields, or paths as in a filter.
func Select(names []string) *Selection {
	s := &Selection{names: names, found: make([]bool, len(names))}
	for _, name := range names {
		path, _, err := field.Parse(name)
		if err != nil {
			path = field.Path{Text: name}
		}
		s.paths = append(s.paths, path)
	}
	return s
}

// Of returns the selected part of e, in the order of the names. It is valid until the next call.
func (s *Selection) Of(e *Entry) *Entry {
	s.part.Reset()
	s.part.ID = e.ID
	for at, name := range s.names {
		before := s.part.Words()
		for i := 0; i < e.Words(); i += 2 {
			if string(e.Word(i)) == name {
				s.add(at, e.Word(i+1))
			}
		}
		if s.part.Words() == before {
			if value, ok := s.paths[at].Of(e, nil); ok {
				s.add(at, value)
			}
		}
	}
	return &s.part
}

func (s *Selection) add(at int, value []byte) {
	s.part.add([]byte(s.names[at]))
	s.part.add(value)
	s.found[at] = true
}

// Missing returns the names that no entry has had.
func (s *Selection) Missing() (names []string) {
	for at, name := range s.names {
		if !s.found[at] {
			names = append(names, name)
		}
	}
	return names
}
