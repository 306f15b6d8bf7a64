// Package filter has the expressions that choose entries by their fields:
//
//	.type == "paid" and .amount > 100 and .region in ["eu", "us"]
//
// Parse checks an expression once and turns it into a tree. A Matcher evaluates the tree on the
// fields where they are stored. It allocates only for strings of JSON that have escapes, and for
// numbers of more than 18 digits.
//
// Groups and totals store their expressions, and each replica evaluates them. So the meaning of a
// valid expression in a field.Grammar must never change. docs/filters.md describes the language.
package filter

import (
	"github.com/streamd/streamd/internal/decimal"
	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/rfc3339"
)

// MaxBytes bounds the text of an expression.
const MaxBytes = 32 << 10

// Filter is a parsed expression. It never changes, so goroutines may share it.
type Filter struct {
	text    string
	root    *node
	paths   *[]field.Path // one for each mention of a field; a pointer keeps Filter comparable
	nodes   int
	grammar field.Grammar
	doubt   string
}

// Paths returns the fields that f names. f may be nil. The caller must not change them.
func (f *Filter) Paths() []field.Path {
	if f == nil {
		return nil
	}
	return *f.paths
}

// Equal reports whether f and other have the same text and grammar. Both may be nil.
func (f *Filter) Equal(other *Filter) bool {
	return f == other || f != nil && other != nil && f.text == other.text && f.grammar == other.grammar
}

// Doubt describes a part of f that is valid but probably a mistake, or returns "". The text
// continues a sentence whose subject is the filter.
func (f *Filter) Doubt() string { return f.doubt }

// String returns the expression as it was given, "" if f is nil.
func (f *Filter) String() string {
	if f == nil {
		return ""
	}
	return f.text
}

// Steps returns the cost of evaluating f for an entry of a size. A step takes a few tenths of a
// microsecond at most. The result decides how far an op gets, so it must never change.
func (f *Filter) Steps(entryBytes int) int { return 1 + f.nodes/16 + len(f.Paths())*entryBytes/512 }

// SizeBytes estimates the memory of f, which may be nil.
func (f *Filter) SizeBytes() int64 {
	const nodeBytes = 128
	if f == nil {
		return 0
	}
	return int64(3*len(f.text) + nodeBytes*f.nodes)
}

// kind says what a node does.
type kind uint8

const (
	// Values.
	fieldValue kind = iota
	textValue
	numberValue
	trueValue
	falseValue
	nullValue
	listValue
	timeValue
	// Calculations, whose results are numbers.
	negate
	add
	subtract
	multiply
	divide
	remainder
	power
	// Conditions.
	equal
	notEqual
	less
	lessOrEqual
	greater
	greaterOrEqual
	in
	notIn
	not
	and
	or
)

func (k kind) isCondition() bool { return k >= equal }
func (k kind) isNumber() bool    { return k == numberValue || k >= negate && k <= power }
func (k kind) isBool() bool      { return k == trueValue || k == falseValue }

// node is a value, or an operator with its operands.
type node struct {
	kind        kind
	left, right *node
	path        field.Path
	time        *rfc3339.Time
	text        []byte
	number      decimal.Number
	list        *list
	at          int // offset of the node in the expression
}

// list has the values between brackets, texts and numbers in ascending order.
type list struct {
	texts   [][]byte
	numbers []decimal.Number
	times   []*rfc3339.Time
}
