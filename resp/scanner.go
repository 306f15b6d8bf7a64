package resp

import (
	"bytes"
	"fmt"
	"math"
)

// A Scanner finds where replies end in bytes that come in pieces, and keeps none of them: a reply of any size passes through. The zero
// value is at the beginning of a reply.
type Scanner struct {
	left  [maxReplyDepth]int64 // elements still missing, by depth
	depth int
	bulk  int64 // bytes still missing of a string, its CR LF included
}

// maxReplyLine bounds what is not a string of known length: simple strings and numbers.
const maxReplyLine = 64 << 10

// maxErrorLine is larger, because a script's error may quote its arguments.
const maxErrorLine = 4 << 20

// Scan takes n bytes of b, up to the end of a reply, which done reports, or as many as it can. What it leaves when done is false is the
// beginning of a line: it is to be offered again with what follows. An error wraps ErrReply and is final.
func (s *Scanner) Scan(b []byte) (n int, done bool, err error) {
	for {
		if s.bulk > 0 {
			part := min(s.bulk, int64(len(b)-n))
			n, s.bulk = n+int(part), s.bulk-part
			if s.bulk > 0 {
				return n, false, nil
			}
			if s.ended() {
				return n, true, nil
			}
			continue
		}
		end := bytes.IndexByte(b[n:], '\n')
		if end < 0 {
			if left := len(b) - n; left > maxErrorLine || left > maxReplyLine && b[n] != '-' {
				return n, false, fmt.Errorf("%w: a line without an end", ErrReply)
			}
			return n, false, nil
		}
		whole, err := s.line(b[n : n+end])
		if err != nil {
			return n, false, err
		}
		if n += end + 1; whole && s.ended() {
			return n, true, nil
		}
	}
}

// line takes one line, without its LF. It reports whether that is an element, or the beginning of one.
func (s *Scanner) line(b []byte) (whole bool, err error) {
	if len(b) < 2 || b[len(b)-1] != '\r' {
		return false, fmt.Errorf("%w: no line %.20q", ErrReply, b)
	}
	kind, text := b[0], b[1:len(b)-1]
	each, more := int64(1), int64(0)
	switch kind {
	case '+', '-', ':', '_', '#', ',', '(':
		return true, nil
	case '$', '=', '!':
		n, ok := ParseInt(text)
		if !ok || n < -1 || n > maxReplyBulk {
			return false, fmt.Errorf("%w: a string of %.20q bytes", ErrReply, text)
		}
		if n >= 0 {
			s.bulk = n + 2
		}
		return n < 0, nil
	case '*', '~', '>':
	case '%':
		each = 2
	case '|':
		each, more = 2, 1 // what it tells of follows
	default:
		return false, fmt.Errorf("%w: no such kind as %q", ErrReply, kind)
	}
	n, ok := ParseInt(text)
	switch {
	case !ok || n < -1 || n > math.MaxInt32:
		return false, fmt.Errorf("%w: an aggregate of %.20q elements", ErrReply, text)
	case n <= 0 && more == 0:
		return true, nil
	case s.depth == len(s.left):
		return false, fmt.Errorf("%w: more than %d levels", ErrReply, len(s.left))
	}
	s.left[s.depth] = max(n, 0)*each + more
	s.depth++
	return false, nil
}

// ended counts an element. It reports whether that ended the reply.
func (s *Scanner) ended() bool {
	for s.depth > 0 {
		s.left[s.depth-1]--
		if s.left[s.depth-1] > 0 {
			return false
		}
		s.depth--
	}
	return true
}
