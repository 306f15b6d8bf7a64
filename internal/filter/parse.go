package filter

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/streamd/streamd/internal/decimal"
	"github.com/streamd/streamd/internal/field"
)

// The grammar, from the loosest to the tightest operator:
//
//	or          and { (or | ||) and }
//	and         negation { (and | &&) negation }
//	negation    (not | !) negation  |  comparison
//	comparison  sum [ (== | != | < | <= | > | >= | in | not in) sum ]
//	sum         product { (+ | -) product }
//	product     signed { (* | / | %) signed }
//	signed      - signed  |  value [ ** signed ]
//	value       .field | text | number | true | false | null | [ list ] | ( or )
//
// The grammar field.Revised also has times as values, and ( list ) after `in`.

// maxDepth bounds how deeply parentheses and signs nest.
const maxDepth = 100

const howToCompare = "comparisons are written == != < <= > >="

type parser struct {
	scanner
	filter     *Filter
	depth      int
	difference field.Difference // how far the grammars disagree about the text so far
}

// Parse checks an expression. The error gives the position of the first mistake.
func Parse(text string) (*Filter, error) { return ParseAs(text, field.Revised) }

// ParseAs is Parse for a stored expression, which has its own grammar.
func ParseAs(text string, g field.Grammar) (*Filter, error) {
	p := parse(text, g)
	if p.err != nil {
		return nil, p.err
	}
	return p.filter, nil
}

func parse(text string, g field.Grammar) *parser {
	p := &parser{scanner: scanner{text: text}, filter: &Filter{text: text, grammar: g, paths: new([]field.Path)}}
	if len(text) > MaxBytes {
		p.err = fmt.Errorf("it has %d bytes, and may have %d", len(text), MaxBytes)
		return p
	}
	p.skip(0)
	root := p.or()
	switch c := p.peek(0); {
	case c == '=':
		p.fail(p.at, howToCompare)
	case c == ')':
		p.fail(p.at, "the opening parenthesis is missing")
	case p.at < len(text):
		p.fail(p.at, "an operator is expected, such as == or 'and'")
	}
	p.filter.root = p.condition(root)
	return p
}

func (p *parser) node(k kind, at int, left, right *node) *node {
	p.filter.nodes++
	n := &node{kind: k, at: at, left: left, right: right}
	if left != nil && p.revised() {
		p.checkOperands(n)
	}
	return n
}

// nested calls parse, one level deeper.
func (p *parser) nested(parse func() *node) *node {
	p.depth++
	if p.depth > maxDepth {
		p.fail(p.at, fmt.Sprintf("it nests more than %d levels deep", maxDepth))
	}
	n := parse()
	p.depth--
	return n
}

// condition returns n, and fails if n is neither true nor false.
func (p *parser) condition(n *node) *node {
	if !n.kind.isCondition() && !n.kind.isBool() && n.kind != fieldValue {
		p.fail(n.at, `a condition is expected, such as .type == "paid"`)
	}
	return n
}

// numeric returns n, and fails if n is never a number.
func (p *parser) numeric(n *node) *node {
	if !n.kind.isNumber() && n.kind != fieldValue {
		p.fail(n.at, "only numbers and fields can be calculated with")
	}
	return n
}

func (p *parser) or() *node {
	n := p.and()
	for p.take("or", "||") {
		n = p.node(or, n.at, p.condition(n), p.condition(p.and()))
	}
	return n
}

func (p *parser) and() *node {
	n := p.negation()
	for p.take("and", "&&") {
		n = p.node(and, n.at, p.condition(n), p.condition(p.negation()))
	}
	return n
}

func (p *parser) negation() *node {
	at := p.at
	if p.take("not", "!") {
		return p.node(not, at, p.condition(p.nested(p.negation)), nil)
	}
	return p.comparison()
}

// operator is a sign or a word between two operands.
type operator struct {
	text string
	kind kind
}

// The operators of each precedence level. An operator is listed before the shorter ones that are
// its prefixes.
var (
	comparisons = []operator{
		{"==", equal}, {"!=", notEqual}, {"<=", lessOrEqual}, {">=", greaterOrEqual},
		{"<", less}, {">", greater}, {"in", in}, {"not", notIn},
	}
	sums     = []operator{{"+", add}, {"-", subtract}}
	products = []operator{{"*", multiply}, {"/", divide}, {"%", remainder}}
)

// operator passes over the next operator if it is one of a level.
func (p *parser) operator(level []operator) (k kind, ok bool) {
	for _, o := range level {
		if p.take(o.text) {
			return o.kind, true
		}
	}
	return k, false
}

func (p *parser) comparison() *node {
	left := p.sum()
	at := p.at
	k, ok := p.operator(comparisons)
	switch {
	case p.peek(0) == '=' || k == less && p.peek(0) == '>':
		p.fail(at, howToCompare)
	case !ok:
		return left
	case k == notIn && !p.take("in"):
		p.fail(p.at, "'in' is expected")
	}
	operand := p.sum
	if k >= in && p.revised() {
		operand = p.collection
	}
	right := operand()
	if left.kind == nullValue && k <= notEqual {
		left, right = right, left
	}
	if why := misfit(left.kind, k, right.kind); why != "" {
		p.fail(at, why)
	}
	at = p.at
	if _, more := p.operator(comparisons); more {
		p.fail(at, "two comparisons need 'and' between them")
	}
	return p.node(k, min(left.at, right.at), left, right)
}

// misfit returns why two operands cannot be compared by an operator, "" if they can.
func misfit(left, op, right kind) string {
	isWord := func(k kind) bool { return k.isBool() || k == nullValue }
	switch {
	case left.isCondition() || right.isCondition():
		return "only values can be compared, and this is a condition"
	case left == listValue || right == listValue && op < in:
		return "a list goes after 'in'"
	case isWord(left) || isWord(right):
		if op > notEqual || left != fieldValue && right != fieldValue {
			return "true, false and null are compared with a field, by == or !="
		}
	case left == timeValue && right != fieldValue || right == timeValue && left != fieldValue:
		return "a date is compared with a field"
	case op >= in && (right.isNumber() || right == timeValue):
		return `'in' needs a list such as ["eu", "us"], a text or a field`
	case left == textValue && right.isNumber() || left.isNumber() && right == textValue:
		return "a text cannot be compared with a number"
	}
	return ""
}

func (p *parser) sum() *node     { return p.chain(sums, p.product) }
func (p *parser) product() *node { return p.chain(products, p.signed) }

// chain parses operands with operators of one level between them.
func (p *parser) chain(level []operator, operand func() *node) *node {
	n := operand()
	for {
		k, ok := p.operator(level)
		if !ok {
			return n
		}
		n = p.node(k, n.at, p.numeric(n), p.numeric(operand()))
	}
}

func (p *parser) signed() *node {
	at := p.at
	if p.take("-") {
		n := p.numeric(p.nested(p.signed))
		if n.kind != numberValue {
			return p.node(negate, at, n, nil)
		}
		n.number, n.at = n.number.Neg(), at
		return n
	}
	n := p.value()
	if p.take("**") {
		return p.node(power, n.at, p.numeric(n), p.numeric(p.nested(p.signed)))
	}
	return n
}

func (p *parser) value() *node {
	if p.take("(") {
		n := p.nested(p.or)
		if !p.take(")") {
			p.fail(p.at, "a closing parenthesis is expected")
		}
		return n
	}
	n := p.node(nullValue, p.at, nil, nil)
	switch c := p.peek(0); {
	case c == '.' || c == '$' && p.peek(1) == '.' && p.revised():
		n.kind, n.path = fieldValue, p.path()
		*p.filter.paths = append(*p.filter.paths, n.path)
	case isQuote(c):
		n.kind, n.text = textValue, p.quoted(nil)
		p.skip(0)
	case isDigit(c):
		p.numberOrTime(n)
	case p.take("["):
		n.kind, n.list = listValue, p.list("]")
	case p.take("true"):
		n.kind = trueValue
	case p.take("false"):
		n.kind = falseValue
	case p.take("null"):
	case isLetter(c):
		p.fail(p.at, "a field needs a dot before its name, and a text needs quotes")
	default:
		p.fail(p.at, "a field, a text or a number is expected")
	}
	return n
}

// list parses the rest of a list, up to the sign `end`. A search for a text or a number is fast,
// so only times count as nodes.
func (p *parser) list(end string) *list {
	l, nodes := &list{}, p.filter.nodes
	for more := !p.take(end); more; {
		switch item := p.nested(p.signed); item.kind {
		case textValue:
			l.texts = append(l.texts, item.text)
		case numberValue:
			l.numbers = append(l.numbers, item.number)
		case timeValue:
			l.times = append(l.times, item.time)
		default:
			p.fail(item.at, "a list has texts and numbers only")
		}
		if more = p.take(","); !more && !p.take(end) {
			p.fail(p.at, "a comma or "+end+" is expected")
		}
		if more && p.revised() && p.take(end) { // Python writes a list of one item as ("eu",)
			p.differs(field.Other)
			break
		}
	}
	slices.SortFunc(l.texts, bytes.Compare)
	slices.SortFunc(l.numbers, decimal.Number.Compare)
	p.filter.nodes = nodes + len(l.times)
	return l
}
