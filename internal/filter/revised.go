package filter

import (
	"regexp"
	"strings"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/rfc3339"
)

// This file has the parts of the parser that only the grammar field.Revised uses.

func (p *parser) revised() bool { return p.filter.grammar == field.Revised }

func (p *parser) differs(d field.Difference) { p.difference = max(p.difference, d) }

// Differs returns how far the grammars disagree about an expression.
func Differs(text string) field.Difference {
	if text == "" {
		return field.Same
	}
	if p := parse(text, field.Revised); p.err == nil {
		return p.difference
	}
	return field.Other
}

// path reads the path that is next.
func (p *parser) path() field.Path {
	if !p.revised() {
		return field.Path{Text: p.name()}
	}
	path, d, end, err := field.Scan(p.text, p.at)
	p.differs(d)
	if err != nil {
		p.fail(err.At, err.Why)
	} else {
		p.skip(end - p.at)
	}
	return path
}

// collection parses what follows `in`. Parentheses there are a list, as in SQL and Python, unless
// they have a field or a list in them.
func (p *parser) collection() *node {
	inner := strings.TrimLeft(p.text[p.at:], "( \t\r\n")
	at := p.at
	if inner != "" && !strings.Contains(".$[", inner[:1]) && p.take("(") {
		n := p.node(listValue, at, nil, nil)
		n.list = p.list(")")
		p.differs(field.Other)
		return n
	}
	n := p.sum()
	if n.kind == fieldValue {
		p.differs(field.Wider)
	}
	return n
}

// Texts that begin with a digit and would pass for calculations.
var (
	otherDate = regexp.MustCompile(
		`^((19|2[01])\d\d[-/]\d\d?[-/]\d\d?|\d\d?[-/]\d\d?[-/](19|2[01])\d\d|(19|2[01])\d\d-(0\d|1[0-2]))($|[^\d.])`)
	otherCode = regexp.MustCompile(`^(\d{13}-\d{1,3}\b|\d+-0($|[^.])|0\d+[-/]\d|\d+/0\d)`)
	tightSign = regexp.MustCompile(`^\d+(-\d+)+`)
)

// lookAhead bounds the text that numberOrTime examines for each number.
const lookAhead = 64

// numberOrTime reads the value that begins with the next digit into n.
func (p *parser) numberOrTime(n *node) {
	ahead := p.text[p.at:min(p.at+lookAhead, len(p.text))]
	rest := strings.TrimLeft(ahead, "0123456789")
	if p.revised() && rest != "" && (rest[0] == '-' || rest[0] == '/') {
		t, size := rfc3339.Scan([]byte(ahead))
		switch after := p.peek(size); {
		case size > 0 && !inName(after) && after != '.' && after != ':':
			n.kind, n.time = timeValue, &t
			p.differs(field.Other)
			p.skip(size)
			return
		case size > 0 || otherDate.MatchString(ahead):
			p.fail(p.at, "this is no date such as 2026-12-01 or 2026-12-01T09:30:00Z; text goes in quotes, and a calculation needs blanks")
		case otherCode.MatchString(ahead):
			p.fail(p.at, "text goes in quotes, and a calculation needs blanks")
		case tightSign.MatchString(ahead) && p.filter.doubt == "":
			p.filter.doubt = "subtracts in " + tightSign.FindString(ahead) + ": text goes in quotes"
		}
	}
	n.kind, n.number = numberValue, p.number()
}

// checkOperands looks for operands of n that are valid, but probably meant otherwise.
func (p *parser) checkOperands(n *node) {
	if n.kind >= in {
		if n.kind <= notIn && n.left.kind == fieldValue && n.right.kind == textValue {
			p.filter.doubt = `has a text after 'in', so each part of that text matches: a list is written ["eu", "us"]`
		}
		return
	}
	for _, pair := range [...][2]*node{{n.left, n.right}, {n.right, n.left}} {
		x, other := pair[0], pair[1]
		if p.isFraction(x) && (other == nil || other.left != nil || other.kind == fieldValue && !p.isFraction(other)) {
			p.fail(x.at, "write 0."+x.path.Text+` for the number, or ."`+x.path.Text+`" for the field`)
		}
	}
}

// isFraction reports whether n is a field that looks like a number, such as .5.
func (p *parser) isFraction(n *node) bool {
	return n != nil && n.kind == fieldValue && p.err == nil && isDigit(p.text[n.at+1]) && strings.Trim(n.path.Text, "0123456789") == ""
}
