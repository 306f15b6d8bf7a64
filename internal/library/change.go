package library

import (
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/resp"
)

// Mode says what a Change does with the libraries that exist. Its numbers are in the log.
type Mode uint8

// The modes of a Change.
const (
	Append   Mode = iota // keeps all, and refuses a name that is taken
	Replace              // replaces libraries with the same names
	Flush                // deletes all first
	Delete               // deletes the library Change.Name
	Displace             // like Replace, and deletes libraries that have one of the new functions
	LastMode = Displace
)

// Change is a FUNCTION LOAD, RESTORE, DELETE or FLUSH. Its JSON is in the log of a cluster.
type Change struct {
	Mode Mode   `json:"mode"`
	Name string `json:"name,omitempty"` // the library of LOAD or DELETE
	Add  Set    `json:"add,omitzero"`
}

// MaxBytes bounds the size of a server's libraries, so that they fit into one entry of any log.
const MaxBytes = 16 << 20

// ErrNotFound is the reply to the deletion of a library that does not exist.
const ErrNotFound resp.Error = "ERR Library not found"

// Exists returns the reply to a FUNCTION LOAD whose name is taken.
func Exists(name string) error { return resp.Error("ERR Library '" + name + "' already exists") }

// NewSet returns the set of some libraries. It fails if two of them have the same name, or a
// function with the same name. The error is a reply.
func NewSet(all ...*Library) (Set, error) {
	s := Set{all: slices.Clone(all), functions: make(map[string]functionRef, len(all))}
	slices.SortFunc(s.all, func(a, b *Library) int { return strings.Compare(a.Name, b.Name) })
	for i := 1; i < len(s.all); i++ {
		if s.all[i-1].Name == s.all[i].Name {
			return Set{}, Exists(s.all[i].Name)
		}
	}
	for _, l := range all {
		s.sizeBytes += l.SizeBytes()
		for at, f := range l.Functions {
			// As in Redis, one library may have names that differ only in case.
			name := strings.ToLower(f.Name)
			if first, taken := s.functions[name]; !taken {
				s.functions[name] = functionRef{l, at}
			} else if first.library != l {
				return Set{}, resp.Error("ERR Function " + f.Name + " already exists")
			}
		}
	}
	return s, nil
}

// Apply returns the libraries after a change, with the revision of s. The error is a reply.
func (s Set) Apply(c Change) (Set, error) {
	if c.Mode == Delete && s.Get(c.Name) == nil {
		return s, ErrNotFound
	}
	for _, l := range c.Add.all {
		switch {
		case c.Mode != Append || s.Get(l.Name) == nil:
		case c.Name != "":
			return s, Exists(l.Name)
		default:
			return s, resp.Error("ERR Library " + l.Name + " already exists")
		}
	}
	next, err := NewSet(append(slices.DeleteFunc(slices.Clone(s.all), c.removes), c.Add.all...)...)
	if err != nil {
		return s, err
	}
	next.Revision = s.Revision
	return next, nil
}

// removes reports whether the change deletes or replaces l.
func (c Change) removes(l *Library) bool {
	if c.Mode == Flush || c.Name == l.Name || c.Add.Get(l.Name) != nil {
		return true
	}
	return c.Mode == Displace && slices.ContainsFunc(l.Functions, func(f Function) bool {
		other, _ := c.Add.Find([]byte(f.Name))
		return other != nil
	})
}

// Reflects reports whether s already has the effect of a change.
func (s Set) Reflects(c Change) bool {
	if c.Mode == Delete {
		return s.Get(c.Name) == nil
	}
	for _, l := range c.Add.all {
		if old := s.Get(l.Name); old == nil || old.Code != l.Code {
			return false
		}
	}
	return c.Mode != Flush || len(s.all) == len(c.Add.all)
}

// CheckSize returns a reply if libraries of some size are too large. It is no part of Apply,
// because a later release may allow more.
func CheckSize(sizeBytes, maxBytes int) error {
	if sizeBytes <= maxBytes {
		return nil
	}
	return resp.Error(
		fmt.Sprintf("ERR the libraries would take more than %d MiB, which is the most: FUNCTION DELETE removes one",
			maxBytes>>20))
}
