// Package library holds the libraries of FUNCTION LOAD as data: their code, and the functions that
// the code registers. It runs no Lua, so the log, snapshots and replicas do not depend on the
// interpreter. Package script makes a Library from code, and runs its functions.
package library

import (
	"slices"
	"strings"
)

// Level is the feature level that introduced libraries.
const Level = 4

// Library is a program that registers functions. It never changes.
type Library struct {
	Name      string
	Code      string     // as it was loaded, with its first line
	Functions []Function // in the order of their registration
}

// Function describes a function that FCALL can call.
type Function struct {
	Name        string
	Description string
	Described   bool // the function has a description, which may be empty
	Flags       Flags
}

// Flags has bit i set if a function declares FlagNames[i].
type Flags uint8

// FlagNames are the flags that a function can declare. Their order is a part of the encoding.
var FlagNames = [...]string{"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"}

// Set is the libraries of a server. It never changes: Apply returns another one. The zero value is
// empty.
type Set struct {
	// Revision counts the changes in a cluster with several shards. Elsewhere it is 0.
	Revision uint64

	all       []*Library             // sorted by name
	functions map[string]functionRef // by name in lower case
	sizeBytes int
}

// functionRef says where a function is.
type functionRef struct {
	library *Library
	at      int
}

// IsZero reports whether s has neither libraries nor a revision.
func (s Set) IsZero() bool { return s.Revision == 0 && len(s.all) == 0 }

// All returns the libraries, sorted by name. The caller must not change the slice.
func (s Set) All() []*Library { return s.all }

// Functions returns the number of functions in all libraries.
func (s Set) Functions() int { return len(s.functions) }

// SizeBytes returns an upper bound for the size of the libraries' encodings.
func (s Set) SizeBytes() int { return s.sizeBytes }

// Get returns the library with a name, nil if there is none.
func (s Set) Get(name string) *Library {
	at, found := slices.BinarySearchFunc(s.all, name, func(l *Library, name string) int { return strings.Compare(l.Name, name) })
	if !found {
		return nil
	}
	return s.all[at]
}

// Find returns the library that has a function, and the index in its Functions. The case of the
// name does not matter. The library is nil if there is no such function.
func (s Set) Find(name []byte) (l *Library, at int) {
	p := s.functions[string(appendLower(make([]byte, 0, 64), name))]
	return p.library, p.at
}

func appendLower(dst, name []byte) []byte {
	for _, c := range name {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		dst = append(dst, c)
	}
	return dst
}

// ValidName reports whether a library or a function may have a name.
func ValidName(name string) bool {
	return name != "" && !strings.ContainsFunc(name, func(c rune) bool {
		return c != '_' && (c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z')
	})
}
