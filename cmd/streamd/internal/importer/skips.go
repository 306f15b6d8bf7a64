package importer

import (
	"errors"
	"fmt"
	"strings"

	"github.com/streamd/streamd/resp"
)

// Left describes a key, or another item, that was left out.
type Left struct {
	DB     int
	Key    []byte // nil: it is no key, and Reason names it
	Reason string
	// Unusable reports whether the value belongs to a module or is damaged, so that no streamd
	// could store it.
	Unusable bool
}

// Name returns a short name for the last line of a step.
func (l Left) Name() string {
	if l.Key == nil {
		return l.Reason
	}
	return fmt.Sprintf("%s in database %d", resp.Quote(l.Key), l.DB)
}

// Skips sums up the items that a step has left out.
type Skips struct {
	Count    int64
	Unusable int64    // how many of Count are values of modules or damaged keys
	Names    []string // names of the first few items
}

// Add counts an item.
func (s *Skips) Add(l Left) {
	s.Count++
	if l.Unusable {
		s.Unusable++
	}
	if len(s.Names) < maxNamed {
		s.Names = append(s.Names, l.Name())
	}
}

// String returns, for example, `left out 7: "a" in database 0 and 6 more`.
func (s Skips) String() string {
	if len(s.Names) == 0 {
		return fmt.Sprintf("left out %d", s.Count)
	}
	return fmt.Sprintf("left out %d: %s", s.Count, s.List())
}

// List returns the names, and says how many items have none.
func (s Skips) List() string {
	text := strings.Join(s.Names, ", ")
	if more := s.Count - int64(len(s.Names)); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// Tolerance says which items a step may leave out and still succeed. The zero value allows values
// of modules and damaged keys.
type Tolerance struct {
	Accept bool // --accept-skipped: all
	Strict bool // --strict: none
}

// ErrSkipped is wrapped by the error of a step that has left out more than it may.
var ErrSkipped = errors.New("the copy is not complete")

// Judge returns an error that names the skipped items, unless t allows them.
func (t Tolerance) Judge(s Skips) error {
	switch {
	case s.Count == 0, t.Accept, s.Count == s.Unusable && !t.Strict:
		return nil
	case t.Strict:
		return fmt.Errorf("%w: %s; --strict allows no gap", ErrSkipped, s)
	}
	return fmt.Errorf("%w: %s; remove the cause, or go on without them with --accept-skipped", ErrSkipped, s)
}
