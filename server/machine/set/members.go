package set

import "github.com/streamd/streamd/server/machine"

// A set can be a source of ZUNION and the like.
var _ machine.Members = (*Set)(nil)

// Image implements machine.Members.
func (s *Set) Image() machine.Members { return s.Freeze() }

// UnchangedSince implements machine.Members.
func (s *Set) UnchangedSince(image machine.Members) bool { return s.Same(image.(*Set)) }

// ChangesSince implements machine.Members.
func (s *Set) ChangesSince(image machine.Members, limit int) (members [][]byte, ok bool) {
	return ChangesOf(s, image.(*Set), limit, machine.MostAtOnce)
}
