package machine

import "iter"

// chunkLen is the number of items in a full chunk of a stack.
const chunkLen = 1 << 10

// stack is a list that grows and shrinks in chunks. A slice would be copied as it grows, and one
// such allocation can take the last memory of the process.
type stack[T any] struct {
	full [][]T
	top  []T
}

func (s *stack[T]) len() int { return len(s.full)*chunkLen + len(s.top) }

// push adds an item. The result points to it until the next push.
func (s *stack[T]) push(item T) *T {
	if len(s.top) == chunkLen {
		s.full = append(s.full, s.top)
		s.top = make([]T, 0, chunkLen)
	}
	s.top = append(s.top, item)
	return &s.top[len(s.top)-1]
}

// pop removes the last item, and returns it.
func (s *stack[T]) pop() (item T) {
	if len(s.top) == 0 {
		last := len(s.full) - 1
		s.top = s.full[last]
		s.full[last] = nil
		s.full = s.full[:last]
	}
	last := len(s.top) - 1
	item, s.top[last] = s.top[last], item
	s.top = s.top[:last]
	return item
}

// drain removes the items, and yields them from the last to the first.
func (s *stack[T]) drain() iter.Seq[T] {
	return func(yield func(T) bool) {
		for s.len() > 0 && yield(s.pop()) {
		}
	}
}

// reset removes all items, and keeps one chunk for the next ones.
func (s *stack[T]) reset() {
	clear(s.top)
	s.top = s.top[:0]
	s.full = nil
}
