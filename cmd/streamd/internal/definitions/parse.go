package definitions

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/settings"
)

const (
	// MaxFileBytes bounds a file.
	MaxFileBytes = 64 << 20
	// maxRepeated bounds the names and values that aliases add to a file.
	maxRepeated = 2_000_000
	maxMerges   = 16 // inside each other
	maxMistakes = 20 // that are reported
)

// Mistake is an error in a file.
type Mistake struct {
	Line int
	Text string
}

// Mistakes is the error for a file that cannot be applied.
type Mistakes []Mistake

func (all Mistakes) Error() string {
	lines := make([]string, len(all))
	for i, m := range all {
		lines[i] = fmt.Sprintf("line %d: %s", m.Line, m.Text)
	}
	return strings.Join(lines, "\n")
}

func (all *Mistakes) add(line int, text string) {
	m := Mistake{line, strings.TrimPrefix(text, "ERR ")}
	if len(*all) < maxMistakes && !slices.Contains(*all, m) {
		*all = append(*all, m)
	}
}

func (all Mistakes) err() error {
	if len(all) == 0 {
		return nil
	}
	slices.SortStableFunc(all, func(a, b Mistake) int { return a.Line - b.Line })
	return all
}

type parser struct {
	set      Set
	mistakes Mistakes
	left     int   // names and values that may still be read
	room     int64 // definitions that may still be added
	lines    []string
	tagged   map[[2]int]bool // lines and columns at which a lone ! stands before a text
}

var (
	lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u0085", "\n", "\u2028", "\n", "\u2029", "\n")
	loneTag  = regexp.MustCompile(`(&[\w-]+\s+)?!(\s|$)`)
	textTags = strings.Fields("!!str !!binary !!int !!float !!bool !!null !!timestamp !!merge")
)

// index fills lines and tagged. The library drops a lone ! without a trace, which would turn the
// filter `! .paid` into its opposite.
func (p *parser) index(text string) {
	p.lines, p.tagged = strings.Split(lineEnds.Replace(text), "\n"), map[[2]int]bool{}
	for i, line := range p.lines {
		if !strings.Contains(line, "!") {
			continue
		}
		at, column := 0, 1
		for _, found := range loneTag.FindAllStringIndex(line, -1) {
			at, column = found[0], column+utf8.RuneCountInString(line[at:found[0]])
			p.tagged[[2]int{i + 1, column}] = true
		}
	}
}

// Parse reads a file, unless applying it would take more than memoryBytes. Its error is of type
// Mistakes.
func Parse(text string, memoryBytes int64) (Set, error) {
	p := parser{set: newSet(), left: len(text) + maxRepeated, room: memoryBytes / bytesPerDefinition}
	if treeBytes(text) > memoryBytes {
		return p.set, tooLarge(memoryBytes)
	}
	documents, err := decode(text)
	if err != nil {
		return p.set, Mistakes{syntaxMistake(text, err)}
	}
	p.index(text)
	empty := true
	for _, document := range documents {
		for _, m := range p.members(document, "the file", 0) {
			empty = empty && strings.HasPrefix(m.name, "x-")
			switch strings.ToLower(m.name) {
			case kinds[aPolicy].section:
				p.section(m, id{kind: aPolicy})
			case kinds[aStream].section:
				p.section(m, id{kind: aStream})
			default:
				if !strings.HasPrefix(m.name, "x-") { // a place for anchors
					p.unknown(m, "the file", []string{kinds[aPolicy].section, kinds[aStream].section})
				}
			}
		}
	}
	if p.room < 0 {
		return p.set, tooLarge(memoryBytes)
	}
	if empty && p.mistakes == nil {
		p.mistakes.add(1, "the file has neither policies nor streams: `streamd definitions` writes one")
	}
	return p.set, p.mistakes.err()
}

func decode(text string) (documents []*yaml.Node, err error) {
	for in := yaml.NewDecoder(strings.NewReader(text)); ; {
		var document yaml.Node
		if err := in.Decode(&document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, err
		}
		documents = append(documents, document.Content...)
	}
}

var (
	syntaxPrefix = regexp.MustCompile(`^yaml: (line (\d+): )?`)
	needsQuotes  = regexp.MustCompile(`(^\s*|: +)[*{@%!&]|: .*: `)
)

// syntaxMistake finds the line of a syntax error. The library may name only the line where the
// block begins, so this looks for the shortest beginning of the text with the same error.
func syntaxMistake(text string, err error) Mistake {
	lines := strings.SplitAfter(text, "\n")
	first, last := 1, len(lines)
	if found := syntaxPrefix.FindStringSubmatch(err.Error()); found != nil && found[2] != "" {
		named, _ := strconv.Atoi(found[2])
		first = min(max(named-1, 1), last)
	}
	for first < last {
		middle := (first + last) / 2
		if _, e := decode(strings.Join(lines[:middle], "")); e != nil && e.Error() == err.Error() {
			last = middle
		} else {
			first = middle + 1
		}
	}
	why := syntaxPrefix.ReplaceAllString(err.Error(), "")
	switch line := lines[first-1]; {
	case !utf8.ValidString(line):
		why = "the text is not UTF-8: save the file in that encoding"
	case strings.HasPrefix(strings.TrimLeft(line, " "), "\t"):
		why = "YAML indents with spaces, not with tabs"
	case strings.HasPrefix(line, "```"):
		why = "``` is Markdown: remove this line"
	case strings.Contains(lines[max(first-2, 0)]+line, "\u00a0"):
		why = "this line or the one before has a non-breaking space: type a plain one"
	case needsQuotes.MatchString(line):
		why += ". A text needs quotes if it begins with * { @ % ! or &, or has ': ' in it"
	default:
		why += ". Check the indentation, colons and quotes here and in the line before"
	}
	return Mistake{first, why}
}

// member is a name and its value in a mapping.
type member struct {
	name  string
	line  int
	value *yaml.Node
}

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

// content returns the parts of n, unless too much was read.
func (p *parser) content(n *yaml.Node) []*yaml.Node {
	p.left -= len(n.Content)
	if p.left < 0 {
		p.mistakes.add(1, "the file's YAML aliases expand to too much data")
		return nil
	}
	return n.Content
}

// members returns those of a mapping, with those that << merges into it.
func (p *parser) members(n *yaml.Node, what string, depth int) (list []member) {
	n = resolved(n)
	if n.Kind != yaml.MappingNode && !isNull(n) || depth > maxMerges {
		p.mistakes.add(n.Line, what+" takes lines of the form 'name: value', without '-'")
		return nil
	}
	seen, merged := map[string]int{}, []member(nil)
	for pair := range slices.Chunk(p.content(n), 2) {
		m := member{p.text(pair[0], "a name"), pair[0].Line, resolved(pair[1])}
		switch first, twice := seen[m.name]; {
		case pair[0].Tag == "!!merge" && m.value.Kind == yaml.SequenceNode:
			for _, from := range p.content(m.value) {
				merged = append(merged, p.members(from, "<<", depth+1)...)
			}
		case pair[0].Tag == "!!merge":
			merged = append(merged, p.members(m.value, "<<", depth+1)...)
		case twice:
			p.mistakes.add(m.line, fmt.Sprintf("%s is already defined in line %d", quoted(m.name), first))
		default:
			seen[m.name], list = m.line, append(list, m)
		}
	}
	for _, m := range merged {
		if _, own := seen[m.name]; !own {
			seen[m.name], list = m.line, append(list, m)
		}
	}
	return list
}

// text returns a value as it was typed, so 007 and no stay what they are.
func (p *parser) text(n *yaml.Node, what string) string {
	n = resolved(n)
	switch {
	case n.Kind != yaml.ScalarNode || !slices.Contains(textTags, n.Tag) || p.tagged[[2]int{n.Line, n.Column}]:
		p.mistakes.add(n.Line, what+" must be a single string. It needs quotes if it begins with { [ or !")
	case isNull(n) && n.Value == "":
		p.mistakes.add(n.Line, what+" needs a value; an empty text is ''")
	case n.Tag == "!!binary":
		data, err := base64.StdEncoding.DecodeString(n.Value)
		if err != nil {
			p.mistakes.add(n.Line, what+" is not in base64")
		}
		return string(data)
	}
	return n.Value
}

func (p *parser) texts(m member) (list []string) {
	for _, n := range p.content(m.value) {
		list = append(list, p.text(n, "an item of "+m.name))
	}
	return list
}

func (p *parser) unknown(m member, of string, known []string) {
	name, advice := strings.ToLower(m.name), "it has "+strings.Join(known, ", ")
	if near := settings.Nearest(name, known); near != "" {
		advice = "did you mean " + near + "?"
	} else {
		for _, k := range slices.Backward(kinds[aStream:]) {
			if slices.Contains(k.options, name) || slices.Contains(k.others, name) {
				advice = "that belongs to a " + k.name
			}
		}
	}
	p.mistakes.add(m.line, fmt.Sprintf("%s has no '%.128s': %s", of, m.name, advice))
}

// section reads all definitions of one kind. a lacks only their names.
func (p *parser) section(m member, a id) {
	for _, one := range p.members(m.value, m.name, 0) {
		if a.kind == aStream {
			a.key = one.name
		} else {
			a.name = one.name
		}
		if first := p.set.all[a]; first != nil {
			p.mistakes.add(one.line, fmt.Sprintf("%s is already defined in line %d", a, first.line))
		}
		p.room--
		if p.room < 0 {
			return
		}
		p.definition(p.set.add(a), one)
	}
}

func (p *parser) definition(d *definition, from member) {
	k, sound := &kinds[d.kind], true
	lines := map[string]int{}
	d.line = from.line
	for _, m := range p.members(from.value, d.String(), 0) {
		name, before := strings.ToLower(m.name), len(p.mistakes)
		switch {
		case lines[name] != 0:
			p.mistakes.add(m.line, fmt.Sprintf("%s is already defined in line %d", name, lines[name]))
		case slices.Contains(k.others, name):
			p.other(d, name, m)
		case !slices.Contains(k.options, name):
			p.unknown(m, "a "+k.name, slices.Concat(k.options, k.others))
		case name == "backoff" && m.value.Kind == yaml.SequenceNode:
			d.options[name] = strings.Join(p.texts(m), ",")
		default:
			d.options[name] = p.option(name, m.value)
		}
		lines[name] = m.line
		if len(p.mistakes) > before {
			delete(d.options, name)
			sound = d.kind.holdsData() // another definition would seem to lack the option
		}
	}
	if sound {
		p.check(d, lines)
	}
}

// switches are the options that take yes or no.
var switches = strings.Fields("deleteacked keyorder keyturns paused missed overlap")

func (p *parser) option(name string, n *yaml.Node) string {
	text := p.text(n, name)
	if n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 {
		text = strings.TrimRight(text, "\n")
	}
	if n.Style == 0 && strings.IndexAny(text, "‘“„") == 0 {
		p.mistakes.add(n.Line, name+" has typographic quotes: use plain ones")
	}
	if isNull(n) && text != "" {
		p.mistakes.add(n.Line, fmt.Sprintf("%s cannot be %s: leave it out, or write '%[2]s' for this text", name, text))
	}
	if n.Style == 0 && name != "filter" && strings.Contains(text, " ") && !strings.Contains(p.lines[min(n.Line, len(p.lines))-1], text) {
		p.mistakes.add(n.Line, name+" continues on the next line: check the indentation and the colon there")
	}
	if slices.Contains(switches, name) {
		switch strings.ToLower(text) {
		case "true", "on":
			return "yes"
		case "false", "off":
			return "no"
		}
	}
	return text
}

// other reads a member that is no option.
func (p *parser) other(d *definition, name string, m member) {
	switch {
	case name == "start":
		d.start = p.text(m.value, name)
		if _, err := parseCommand([]string{"XGROUP", "CREATE", d.key, d.name, d.start}); err != nil {
			p.mistakes.add(m.line, "start takes 0 for all entries, $ for new ones, or an id")
		}
	case name == "fields" && m.value.Kind == yaml.SequenceNode:
		d.fields = p.texts(m)
	case name == "fields":
		for _, f := range p.members(m.value, name, 0) {
			d.fields = append(d.fields, f.name, p.text(f.value, "the field "+quoted(f.name)))
		}
	}
	for k := aGroup; k <= aTotal; k++ {
		if name == kinds[k].section {
			p.section(m, id{k, d.db, d.key, ""})
		}
	}
}

// check normalizes d. It blames an error on the first option with which that error arises.
func (p *parser) check(d *definition, lines map[string]int) {
	switch {
	case d.kind == aPolicy && d.options["match"] == "":
		p.mistakes.add(d.line, "a policy needs a pattern of keys, such as match: 'jobs:*'")
		return
	case d.kind == aSchedule && (len(d.fields) == 0 || len(d.fields)%2 != 0):
		p.mistakes.add(d.line, "a schedule needs the names and values of its entry, such as fields: {kind: report}")
		return
	}
	usual := options{} // XCFGSET takes only numbers for IDMP
	for _, name := range []string{idmpDuration, idmpMaxSize} {
		if strings.EqualFold(d.options[name], policy.Default) {
			usual[name] = policy.Default
			delete(d.options, name)
		}
	}
	err := d.normalize()
	if err == nil && d.kind == aPolicy {
		err = d.normalize() // it may have had nothing but defaults
	}
	if err == nil {
		maps.Copy(d.options, usual)
		return
	}
	line, some := d.line, options{}
	for _, name := range kinds[d.kind].options {
		if _, e := parseCommand(d.setting(some)); e != nil && e.Error() == err.Error() {
			break
		}
		if value, ok := d.options[name]; ok {
			line, some[name] = lines[name], value
		}
	}
	p.mistakes.add(line, err.Error())
}
