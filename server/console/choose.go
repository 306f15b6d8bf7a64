package console

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// originParams are the parameters that choose dead letters by their origin.
var originParams = []string{"stream", "group", "reason", "error", "cause"}

// exactParam asks for a search that nodes below feature level 4 understand.
const exactParam = "exact"

// form returns the parameters of the request.
func (v *visit) form() form {
	if !v.upgraded() {
		v.request.Form.Set(exactParam, "yes")
	}
	return form(v.request.Form)
}

// ErrorParam returns the parameter by which the page chooses and counts errors: "cause", or "error"
// for their first lines. A link keeps its meaning when the feature level rises.
func (v *visit) ErrorParam() string {
	if v.has("error") || !v.hasLevel(5) {
		return "error"
	}
	return "cause"
}

// choosers returns the options of XSEARCH and XREDRIVE for the parameters of a page.
func choosers(f form) (words []string) {
	for _, name := range originParams {
		switch {
		case f[name] == nil:
		case name == "cause":
			words = append(words, "ERROR", f.get(name), "BYCAUSE")
		default:
			words = append(words, strings.ToUpper(name), f.get(name))
		}
	}
	switch s := readSearch(cmp.Or(f.typed("q"), f.get("search"))); { // as typed, or as a button passes it on
	case s.Filter != "":
		return append(words, "FILTER", s.Filter)
	case s.Text == "":
		return words
	case f[exactParam] != nil:
		return append(words, "TEXT", s.Text)
	default:
		return append(words, "TEXT", s.Text, "NOCASE", "WITHERRORS")
	}
}

// typedSearch is the parsed form of a search that the user has typed.
type typedSearch struct {
	Filter string // "": it is a search for Text
	Text   string // with a filter: a text that the user may look for instead
}

// Quoted returns the search for Text in quotes, or "" if Text cannot be quoted.
func (s typedSearch) Quoted() string {
	if strings.ContainsAny(s.Text, `"\`) || s.Text == "" {
		return ""
	}
	return `"` + s.Text + `"`
}

// Search returns the meaning of the page's search.
func (v *visit) Search() typedSearch { return readSearch(v.typed("q")) }

const (
	pathPattern   = `[\pL\w.-](?:\."[^"]*"|[\pL\w.-]|\[-?\d+\])*`
	quotedPattern = `"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'`
)

var (
	// expression matches a search that is written as a filter.
	expression = regexp.MustCompile(`^(\(|!|(?i:not) )*\$?\.|["'] (not )?in \.`)
	// equality matches a search for the value of one field.
	equality = regexp.MustCompile(`^(` + pathPattern + `) ?= ?([^=].*)$`)
	// comparison matches a part of a filter without its dot: a prefix, a field, an operator, a
	// value, and closing brackets.
	comparison = regexp.MustCompile(`^((?:\(|!|(?i:not) )*)("[^"]*"|` + pathPattern +
		`(?: [\pL\w]+)*?) *([=!<>]=|[=<>]| (?:not )?in ) *(\([^()]*\)|[^=<> ].*?)(\)*)$`)
	// joint matches the words between comparisons, and the quoted texts in which they do not count.
	joint   = regexp.MustCompile(quotedPattern + `|( (?i:and|or) | ?(?:&&|\|\|) ?)`)
	quoted  = regexp.MustCompile(`^(?:` + quotedPattern + `)$`)
	literal = regexp.MustCompile(`^(?:-?\d[\d.:TZ+-]*|true|false|null|\.` + pathPattern + `)$`)
	path    = regexp.MustCompile(`^[\pL_](?:` + pathPattern + `)?$`)
)

// readSearch reads a search as its author meant it: as a filter with or without dots, as
// field=value, or as a text. Quotes around all of it make it a text.
func readSearch(typed string) typedSearch {
	switch {
	case len(typed) > 2 && quoted.MatchString(typed):
		return typedSearch{Text: typed[1 : len(typed)-1]}
	case expression.MatchString(typed):
		return typedSearch{typed, typed}
	}
	filter, comparisons := withDots(typed)
	if parts := equality.FindStringSubmatch(typed); parts != nil && comparisons < 2 {
		return typedSearch{"." + parts[1] + " == " + asText(parts[2]), strings.Trim(parts[2], `"'`)}
	}
	return typedSearch{filter, typed}
}

// asText returns a value as a text of a filter.
func asText(value string) string {
	if quoted.MatchString(value) {
		return value
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(value) + `"`
}

// withDots returns the filter for a search that has nothing but comparisons, and their number.
func withDots(typed string) (filter string, comparisons int) {
	joints := slices.DeleteFunc(joint.FindAllStringSubmatchIndex(typed, -1), func(at []int) bool { return at[2] < 0 })
	parts, from := []string(nil), 0
	for _, at := range append(joints, []int{len(typed), len(typed)}) {
		one := readComparison(strings.TrimSpace(typed[from:at[0]]))
		if one == "" {
			return "", 0
		}
		parts, from = append(parts, one+typed[at[0]:at[1]]), at[1]
	}
	return strings.Join(parts, ""), len(parts)
}

// readComparison returns a comparison as a filter has it, "" if the text is none.
func readComparison(typed string) string {
	parts := comparison.FindStringSubmatch(typed)
	if parts == nil || strings.HasSuffix(parts[2], "-") { // an arrow
		return ""
	}
	field, operator, value := strings.TrimPrefix(parts[2], "."), strings.TrimSpace(parts[3]), parts[4]
	if strings.Contains(field, " ") && !strings.Contains(field, `"`) { // a column of a spreadsheet
		field = asText(field)
	}
	switch {
	case strings.HasSuffix(operator, "in"):
		if !strings.ContainsAny(value[:1], "[(") {
			return ""
		}
	case operator == "=":
		operator, value = "==", asText(value)
	case literal.MatchString(value) || quoted.MatchString(value):
	case operator == "==" || operator == "!=":
		value = asText(value)
	case path.MatchString(value):
		value = "." + value
	case !strings.ContainsAny(value[:1], "-0123456789"): // the server tells what is wrong with a number
		return ""
	}
	return parts[1] + "." + field + " " + operator + " " + value + parts[5]
}
