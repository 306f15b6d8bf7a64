package lua

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"
)

// The parser's lexer refuses some of Lua 5.1: form feeds and vertical tabs, line comments that
// begin with `--[=`, hexadecimal numbers with an exponent, and `goto` as a name. So the text is
// rewritten for the lexer, with the same line numbers.

// parseText returns the syntax tree of a text that errors shall call name.
func parseText(text, name string) ([]ast.Stmt, error) {
	r := respeller{text: text}
	if err := r.respell(); err != nil {
		return nil, fmt.Errorf("%s:%w", name, err)
	}
	chunk, err := parse.Parse(strings.NewReader(r.out.String()), name)
	if syntax := (*parse.Error)(nil); errors.As(err, &syntax) && r.alias != "" && syntax.Token == r.alias {
		syntax.Token = "goto"
	}
	if err != nil {
		return nil, syntaxError(text, name, err)
	}
	if r.alias != "" {
		restoreGoto(reflect.ValueOf(chunk), r.alias)
	}
	return chunk, nil
}

type respeller struct {
	text  string
	out   strings.Builder
	alias string // the stand-in for the name goto, "" if there is none
}

func (r *respeller) respell() error {
	r.out.Grow(len(r.text))
	last := token{kind: symbolToken, text: ";"}
	for rest := r.text; rest != ""; {
		t := firstToken(rest)
		spelled, after := t.text, rest[len(t.text):]
		switch {
		case t.kind == badEscapeToken:
			line := 1 + strings.Count(r.text[:len(r.text)-len(after)], "\n")
			return fmt.Errorf("%d: escape sequence too large near '%s'", line, t.text)
		case t.kind == lineCommentToken:
			spelled = "--"
		case t.text == "\f", t.text == "\v":
			spelled = " "
		case t.kind == hexFloatToken:
			f, _ := ReadNumber(t.text)
			spelled = strings.Replace(strconv.FormatFloat(f, 'e', -1, 64), "+Inf", "1e999", 1) + " "
		case t.text == "goto" && (!last.precedesStatement() || !beginsWithName(after)):
			spelled = r.gotoAlias()
		}
		r.out.WriteString(spelled)
		rest = after
		if !t.blank() {
			last = t
		}
	}
	return nil
}

// gotoAlias returns a name that does not occur in the text. The name contains the text's hash,
// which a text cannot contain.
func (r *respeller) gotoAlias() string {
	if r.alias == "" {
		hash := sha256.Sum256([]byte(r.text))
		r.alias = fmt.Sprintf("goto%x", hash[:8])
	}
	return r.alias
}

// restoreGoto replaces alias in a part of a syntax tree.
func restoreGoto(v reflect.Value, alias string) {
	switch v.Kind() {
	case reflect.String:
		if v.String() == alias {
			v.SetString("goto")
		}
	case reflect.Pointer, reflect.Interface:
		restoreGoto(v.Elem(), alias)
	case reflect.Slice:
		for i := range v.Len() {
			restoreGoto(v.Index(i), alias)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			restoreGoto(v.Field(i), alias)
		}
	}
}

// The reserved words of Lua 5.1, by whether a statement can follow them.
var (
	closingWords = strings.Fields("break do else end false nil repeat then true")
	openingWords = strings.Fields("and elseif for function if in local not or return until while")
)

// precedesStatement reports whether a statement can begin after t. Lua 5.1 has no statement that
// begins with two names, so there `goto label` can keep the meaning that it has in later versions.
func (t token) precedesStatement() bool {
	if t.kind == symbolToken {
		return slices.Contains([]string{")", "]", "}", ";", "::", "..."}, t.text)
	}
	return !slices.Contains(openingWords, t.text)
}

// beginsWithName reports whether text begins with a name, apart from blanks and comments.
func beginsWithName(text string) bool {
	for text != "" {
		t := firstToken(text)
		if !t.blank() {
			return t.kind == wordToken && !slices.Contains(closingWords, t.text) && !slices.Contains(openingWords, t.text)
		}
		text = text[len(t.text):]
	}
	return false
}
