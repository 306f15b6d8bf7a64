package field

import "slices"

const (
	// minRemembered is the size of a field from which a Memo is quicker than parsing again.
	minRemembered = 48
	// maxRemembered bounds the bytes of the values in a Memo.
	maxRemembered = 1 << 20
	// minOutlined and maxOutlined bound the size of a field whose members a Memo lists.
	minOutlined, maxOutlined = 1 << 10, 4 << 20
	// keptPaths is the maximum number of paths whose memory a Memo reuses for the next entry.
	keptPaths = 64
)

// Memo caches the values that JSON paths have found in one entry, so that each path is followed
// once. It stores copies, so the entry may move meanwhile. The zero value is ready.
type Memo struct {
	// Lazy says that few paths are followed twice, so only large fields are worth remembering.
	Lazy bool

	found    map[pathKey]result
	values   []byte
	outlines map[string][]span // members of the object in a field; nil if it is not an object
	parsed   int               // bytes parsed
}

type pathKey struct {
	text  string
	field string // where a Revised path begins
	names int    // number of names after the field; 0: the path is Original
}

type result struct {
	value []byte
	ok    bool
}

// span locates a member in the text of its object.
type span struct {
	name     string
	from, to int
}

// Reset prepares m for another entry.
func (m *Memo) Reset() {
	if len(m.found) > keptPaths {
		m.found = nil
	} else if len(m.found) > 0 {
		clear(m.found)
	}
	m.values, m.outlines = m.values[:0], nil
}

// StepBytes is how many bytes of JSON are parsed in a step of package budget.
const StepBytes = 128

// TakeSteps returns the steps that parsing has taken since the last call.
func (m *Memo) TakeSteps() (steps int) {
	steps, m.parsed = m.parsed/StepBytes, m.parsed%StepBytes
	return steps
}

// Of is Path.Of. m may be nil.
func (m *Memo) Of(p Path, e Entry, room *Room) (value []byte, ok bool) {
	return m.Find(p, func(name string) ([]byte, bool) { return e.Field(name, room) })
}

// Find is Path.Find, and makes the same calls of get. m may be nil.
func (m *Memo) Find(p Path, get func(field string) (value []byte, ok bool)) (value []byte, ok bool) {
	if m == nil {
		return p.Find(get)
	}
	s, value, ok := p.begin(get)
	if !ok || !p.descends(s) {
		return value, ok
	}
	if len(value) < minRemembered || m.Lazy && len(value) < minOutlined {
		m.parsed += len(value)
		return p.descend(s, value)
	}
	key := pathKey{text: p.Text}
	if p.route != nil {
		key = pathKey{p.route.key, s.field, len(s.rest)}
	}
	if r, known := m.found[key]; known {
		return r.value, r.ok
	}
	value, ok = m.follow(p, s, value)
	if at := len(m.values); at+len(value) <= maxRemembered {
		if m.found == nil {
			m.found = map[pathKey]result{}
		}
		m.values = append(m.values, value...)
		m.found[key] = result{slices.Clip(m.values[at:]), ok}
	}
	return value, ok
}

// follow is Path.descend. If several paths lead into a large object, it lists the members once.
func (m *Memo) follow(p Path, s start, text []byte) (value []byte, ok bool) {
	var members []span
	if len(m.found) > 1 && len(s.rest) > 0 && len(text) >= minOutlined && len(text) <= maxOutlined {
		members = m.outline(s.field, text)
	}
	if members == nil {
		m.parsed += len(text)
		return p.descend(s, text)
	}
	m.parsed += len(members)
	for _, member := range slices.Backward(members) {
		if member.name != s.rest[0] {
			continue
		}
		m.parsed += member.to - member.from
		if value, ok = plain(text[member.from:member.to]); ok {
			return follow(value, s.rest[1:])
		}
		break
	}
	return nil, false
}

func (m *Memo) outline(field string, text []byte) []span {
	members, known := m.outlines[field]
	if known {
		return members
	}
	m.parsed += len(text)
	valid := eachMember(text, func(name, value, rest []byte) {
		end := len(text) - len(rest)
		members = append(members, span{string(name), end - len(value), end})
	})
	if !valid {
		members = nil
	}
	if m.outlines == nil {
		m.outlines = map[string][]span{}
	}
	m.outlines[field] = members
	return members
}
