package script

import (
	"strings"

	"github.com/streamd/streamd/server/script/lua"
)

// The patterns of Lua's strings (reference manual of Lua 5.1, 5.4.1), matched by going back where a longer or shorter repetition is needed.

const (
	mostCaptures = 32
	// deepestMatch bounds how many repetitions and captures of a pattern are open at a time.
	deepestMatch = 10000
	// stepsPerLook is how many steps a match takes between two looks at whether its script has to end.
	stepsPerLook = 1 << 14
)

// Lengths of captures that are none.
const (
	openCapture     = -1
	positionCapture = -2
)

// matcher looks for a pattern in a text.
type matcher struct {
	L        *lua.State
	text     string
	pattern  string
	level    int // captures in use
	captures [mostCaptures]struct{ start, size int }
	depth    int
	steps    int
}

func newMatcher(L *lua.State, text, pattern string) *matcher {
	return &matcher{L: L, text: text, pattern: pattern}
}

func (m *matcher) fail(problem string) { m.L.Fail("%s", problem) }

// at returns where a match ends that begins at s, -1 if there is none.
func (m *matcher) at(s, p int) int {
	m.level = 0
	return m.match(s, p)
}

// search returns where the first match at or behind from begins and ends, -1 if there is none.
func (m *matcher) search(from int) (s, end int) {
	p := 0
	if strings.HasPrefix(m.pattern, "^") {
		p = 1
	}
	for s = from; s <= len(m.text); s++ {
		if end = m.at(s, p); end >= 0 {
			return s, end
		}
		if p > 0 {
			break
		}
	}
	return -1, -1
}

// match matches the pattern from p on at s.
func (m *matcher) match(s, p int) int {
	if m.depth++; m.depth > deepestMatch {
		m.fail("pattern too complex")
	}
	end := m.items(s, p)
	m.depth--
	return end
}

// items matches one item of the pattern after the other.
func (m *matcher) items(s, p int) int {
	for p < len(m.pattern) {
		switch c := m.pattern[p]; {
		case c == '(' && strings.HasPrefix(m.pattern[p:], "()"):
			return m.capture(s, p+2, positionCapture)
		case c == '(':
			return m.capture(s, p+1, openCapture)
		case c == ')':
			return m.endCapture(s, p+1)
		case c == '$' && p+1 == len(m.pattern):
			if s == len(m.text) {
				return s
			}
			return -1
		case c == '%' && p+1 < len(m.pattern) && strings.IndexByte("bf0123456789", m.pattern[p+1]) >= 0:
			if s, p = m.special(s, p); s < 0 {
				return -1
			}
			continue
		}
		end := m.classEnd(p)
		if end < len(m.pattern) && strings.IndexByte("?*+-", m.pattern[end]) >= 0 {
			return m.repeat(s, p, end)
		}
		if !m.one(s, p, end) {
			return -1
		}
		s, p = s+1, end
	}
	return s
}

// special matches %b, %f and what an earlier capture was, and returns where both sides go on.
func (m *matcher) special(s, p int) (text, pattern int) {
	switch c := m.pattern[p+1]; c {
	case 'b':
		return m.balance(s, p+2), p + 4
	case 'f':
		if p += 2; p == len(m.pattern) || m.pattern[p] != '[' {
			m.fail("missing '[' after '%f' in pattern")
		}
		end := m.classEnd(p)
		before, here := byte(0), byte(0)
		if s > 0 {
			before = m.text[s-1]
		}
		if s < len(m.text) {
			here = m.text[s]
		}
		if m.inSet(before, p, end) || !m.inSet(here, p, end) {
			return -1, 0
		}
		return s, end
	default:
		i := int(c) - '1'
		if i < 0 || i >= m.level || m.captures[i].size == openCapture {
			m.fail("invalid capture index")
		}
		was := m.captures[i]
		if was.size < 0 || !strings.HasPrefix(m.text[s:], m.text[was.start:was.start+was.size]) {
			return -1, 0
		}
		return s + was.size, p + 2
	}
}

// balance matches a text between two characters, which may be nested.
func (m *matcher) balance(s, p int) int {
	if p+1 >= len(m.pattern) {
		m.fail("unbalanced pattern")
	}
	begin, end, open := m.pattern[p], m.pattern[p+1], 1
	if s == len(m.text) || m.text[s] != begin {
		return -1
	}
	for s++; s < len(m.text); s++ {
		switch m.text[s] {
		case end:
			if open--; open == 0 {
				return s + 1
			}
		case begin:
			open++
		}
	}
	return -1
}

func (m *matcher) capture(s, p, size int) int {
	if m.level == mostCaptures {
		m.fail("too many captures")
	}
	m.captures[m.level].start, m.captures[m.level].size = s, size
	m.level++
	end := m.match(s, p)
	if end < 0 {
		m.level--
	}
	return end
}

func (m *matcher) endCapture(s, p int) int {
	i := m.level - 1
	for ; i >= 0 && m.captures[i].size != openCapture; i-- {
	}
	if i < 0 {
		m.fail("invalid pattern capture")
	}
	m.captures[i].size = s - m.captures[i].start
	end := m.match(s, p)
	if end < 0 {
		m.captures[i].size = openCapture
	}
	return end
}

// repeat matches the class from p to end as often as the character at end says.
func (m *matcher) repeat(s, p, end int) int {
	least, most := 0, len(m.text)-s
	switch m.pattern[end] {
	case '?':
		most = 1
	case '+':
		least = 1
	case '-':
		for {
			if to := m.match(s, end+1); to >= 0 {
				return to
			}
			if !m.one(s, p, end) {
				return -1
			}
			s++
		}
	}
	n := 0
	for n < most && m.one(s+n, p, end) {
		n++
	}
	for ; n >= least; n-- {
		m.step()
		if to := m.match(s+n, end+1); to >= 0 {
			return to
		}
	}
	return -1
}

// step ends the script in the middle of a match, if it has to end.
func (m *matcher) step() {
	if m.steps++; m.steps%stepsPerLook == 0 {
		m.L.Poll()
	}
}

// classEnd returns where the class that begins at p ends.
func (m *matcher) classEnd(p int) int {
	switch m.pattern[p] {
	case '%':
		if p+1 == len(m.pattern) {
			m.fail("malformed pattern (ends with '%')")
		}
		return p + 2
	case '[':
		if p++; p < len(m.pattern) && m.pattern[p] == '^' {
			p++
		}
		for first := true; first || p < len(m.pattern) && m.pattern[p] != ']'; first = false { // a ']' that comes first is one of the set
			if p < len(m.pattern) && m.pattern[p] == '%' {
				p++
			}
			p++
		}
		if p >= len(m.pattern) {
			m.fail("malformed pattern (missing ']')")
		}
	}
	return p + 1
}

// one tells whether the character at s is of the class from p to end.
func (m *matcher) one(s, p, end int) bool {
	m.step()
	if s >= len(m.text) {
		return false
	}
	switch c := m.text[s]; m.pattern[p] {
	case '.':
		return true
	case '%':
		return isOf(c, m.pattern[p+1])
	case '[':
		return m.inSet(c, p, end)
	default:
		return c == m.pattern[p]
	}
}

// inSet tells whether a character is of the set from p to end, brackets included.
func (m *matcher) inSet(c byte, p, end int) bool {
	set := m.pattern[p+1 : end-1]
	set, not := strings.CutPrefix(set, "^")
	for i := 0; i < len(set); i++ {
		switch {
		case set[i] == '%' && i+1 < len(set):
			if i++; isOf(c, set[i]) {
				return !not
			}
		case i+2 < len(set) && set[i+1] == '-':
			if set[i] <= c && c <= set[i+2] {
				return !not
			}
			i += 2
		case set[i] == c:
			return !not
		}
	}
	return not
}

// isOf tells whether a character is of a class such as %a; capitals are the others' opposites, and what is no letter means itself.
func isOf(c, class byte) bool {
	lower, upper, digit := 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9'
	var is bool
	switch class | 0x20 {
	case 'a':
		is = lower || upper
	case 'c':
		is = c < ' ' || c == 0x7f
	case 'd':
		is = digit
	case 'l':
		is = lower
	case 'p':
		is = ' ' < c && c < 0x7f && !lower && !upper && !digit
	case 's':
		is = c == ' ' || '\t' <= c && c <= '\r'
	case 'u':
		is = upper
	case 'w':
		is = lower || upper || digit
	case 'x':
		is = digit || 'a' <= c|0x20 && c|0x20 <= 'f'
	case 'z':
		is = c == 0
	default:
		return c == class
	}
	return is == (class >= 'a')
}

// count returns the number of captures; a pattern without any has its whole match as the first.
func (m *matcher) count() int { return max(m.level, 1) }

// value returns capture i, from 0 on, of a match from s to end.
func (m *matcher) value(i, s, end int) lua.Value {
	switch {
	case i == 0 && m.level == 0:
		return lua.String(m.text[s:end])
	case i < 0 || i >= m.level:
		m.fail("invalid capture index")
	case m.captures[i].size == openCapture:
		m.fail("unfinished capture")
	case m.captures[i].size == positionCapture:
		return lua.Number(m.captures[i].start + 1)
	}
	c := m.captures[i]
	return lua.String(m.text[c.start : c.start+c.size])
}

// push leaves all captures on the stack and returns how many there are.
func (m *matcher) push(s, end int) int {
	for i := range m.count() {
		m.L.Push(m.value(i, s, end))
	}
	return m.count()
}
