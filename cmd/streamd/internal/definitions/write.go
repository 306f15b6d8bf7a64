package definitions

import (
	"encoding/base64"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// maxKeyBytes bounds a key of YAML that no question mark announces.
const maxKeyBytes = 1000

var plain = regexp.MustCompile(`^[\pL\d_]([\pL\d_.:/*-]*[\pL\d_*])?$`)

// quoted returns a text as YAML on one line, without characters that a terminal would interpret.
func quoted(text string) string {
	switch {
	case !utf8.ValidString(text):
		return "!!binary " + base64.StdEncoding.EncodeToString([]byte(text))
	case plain.MatchString(text) && !strings.EqualFold(text, "null"):
		return text
	case strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }):
		return strconv.Quote(text)
	}
	return "'" + strings.ReplaceAll(text, "'", "''") + "'"
}

// quotedFields returns an entry as a mapping, or as a list if a mapping cannot hold it.
func quotedFields(fields []string) string {
	var pairs, items []string
	names := map[string]bool{}
	for pair := range slices.Chunk(fields, 2) {
		name, value := quoted(pair[0]), quoted(pair[1])
		pairs, items = append(pairs, name+": "+value), append(items, name, value)
		if len(name) <= maxKeyBytes {
			names[name] = true
		}
	}
	if len(names) < len(pairs) {
		return "[" + strings.Join(items, ", ") + "]"
	}
	return "{" + strings.Join(pairs, ", ") + "}"
}

// YAML returns the file for s. Equal sets give equal files. A stream that has nothing but entries
// is left out.
func (s Set) YAML() string {
	var b strings.Builder
	line := func(depth int, name, value string) {
		indent := strings.Repeat("  ", depth)
		name = quoted(name)
		if len(name) > maxKeyBytes {
			name = "? " + name + "\n" + indent
		}
		b.WriteString(indent + name + strings.TrimSpace(": "+value) + "\n")
	}
	list, last := s.sorted(), kind(-1)
	for i, d := range list {
		if d.kind == aStream && len(d.options) == 0 && (i+1 == len(list) || list[i+1].kind == aStream) {
			continue
		}
		depth, name := 0, d.name
		if d.kind == aStream {
			name = d.key
		} else if d.kind > aStream {
			depth = 2
		}
		if d.kind > last {
			line(depth, kinds[d.kind].section, "")
		}
		last = d.kind
		line(depth+1, name, "")
		for pair := range slices.Chunk(d.options.words(d.kind), 2) {
			line(depth+2, strings.ToLower(pair[0]), quoted(pair[1]))
		}
		if d.kind == aSchedule {
			line(depth+2, "fields", quotedFields(d.fields))
		}
	}
	if b.Len() == 0 {
		return "policies:\nstreams:\n"
	}
	return b.String()
}
