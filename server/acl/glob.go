package acl

import (
	"bytes"

	"github.com/streamd/streamd/resp"
)

// glob is a pattern as in resp.Match. Most patterns are a literal name or a prefix followed by '*',
// and both forms have a fast path.
type glob struct {
	text  []byte
	plain int  // number of bytes of text before the first special character
	exact bool // text has no special character
	tail  bool // the only special character is a '*' at the end of text
}

func newGlob(pattern string) glob {
	g := glob{text: []byte(pattern), plain: len(pattern)}
	if i := bytes.IndexAny(g.text, `*?[\`); i >= 0 {
		g.plain = i
	}
	g.exact, g.tail = g.plain == len(pattern), pattern[g.plain:] == "*"
	return g
}

func (g *glob) matches(name []byte) bool {
	switch {
	case g.tail:
		return len(name) >= g.plain && string(name[:g.plain]) == string(g.text[:g.plain])
	case g.exact:
		return string(name) == string(g.text)
	}
	return resp.Match(g.text, name)
}
