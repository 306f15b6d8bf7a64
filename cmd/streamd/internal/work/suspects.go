package work

import "sync"

const (
	maxInARow   = 10 // so many different messages in a row prove that the program is broken
	maxSuspects = 10_000
)

// verdict says who is to blame for the exit code 126 or 127.
type verdict int

const (
	undecided      verdict = iota
	stillUndecided         // the message came again, and no other has run since or runs now
	blameMessage
	blameProgram
)

// suspects tells a program that cannot run from a message that makes it exit with 126 or 127. Only
// the runs for other messages show the difference.
type suspects struct {
	mu      sync.Mutex // guards all fields
	running int
	runs    int            // that ended with another exit code
	inARow  int            // new suspects since the last such run
	since   map[string]int // for each suspect, runs when it became one
}

// begin notes the start of a run. The caller ends it with ran or couldNotRun.
func (s *suspects) begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running++
}

func (s *suspects) ran(message string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running--
	s.runs++
	s.inARow = 0
	delete(s.since, message)
}

func (s *suspects) couldNotRun(message string) verdict {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running--
	since, known := s.since[message]
	if !known {
		if s.since == nil || len(s.since) >= maxSuspects {
			s.since = map[string]int{}
		}
		s.since[message] = s.runs
		s.inARow++
	}
	switch {
	case s.inARow >= maxInARow:
		return blameProgram
	case known && (since < s.runs || s.runs > 0 && s.inARow == 1):
		return blameMessage
	case known && s.running == 0:
		return stillUndecided
	}
	return undecided
}
