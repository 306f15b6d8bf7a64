package executor

// freeList keeps unused objects for the next user, which saves allocations.
type freeList[T any] struct{ list []*T }

const (
	maxSpares = 64  // maximum number of objects that are kept
	spareRoom = 128 // maximum capacity of a kept object, in elements or bytes
)

// next returns the object that take would return, without removing it.
func (s *freeList[T]) next() *T {
	if len(s.list) == 0 {
		s.list = append(s.list, new(T))
	}
	return s.list[len(s.list)-1]
}

func (s *freeList[T]) take() *T {
	x := s.next()
	s.list = s.list[:len(s.list)-1]
	return x
}

// give keeps x for the next user, unless it is too large. room is the number of elements for which
// its slices and maps have memory.
func (s *freeList[T]) give(x *T, room int) {
	if room <= spareRoom && len(s.list) < maxSpares {
		s.list = append(s.list, x)
	}
}
