package command

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/policy"
)

// Markdown renders the table as docs/reference/commands.md.
func (t *Table) Markdown() []byte {
	groups := map[string][]*Spec{}
	var names []string
	for _, s := range t.specs {
		if s.Container && s.Local == nil || strings.HasSuffix(s.Name, "|help") {
			continue
		}
		if groups[s.Group] == nil {
			names = append(names, s.Group)
		}
		groups[s.Group] = append(groups[s.Group], s)
	}
	slices.SortFunc(names, func(x, y string) int { return strings.Compare(sortKey(x), sortKey(y)) })
	var b bytes.Buffer
	b.WriteString(strings.ReplaceAll(commandsIntro, "'", "`"))
	for _, name := range names {
		specs := groups[name]
		slices.SortFunc(specs, func(x, y *Spec) int { return strings.Compare(x.Name, y.Name) })
		writeGroup(&b, title(name), specs)
	}
	return b.Bytes()
}

// commandsIntro begins the page, with ' for the backquotes that a raw string cannot have. Its table
// describes impliedCategories.
const commandsIntro = `# Commands

Generated from the command table ('go test ./server/admin -run Docs -update'); do not edit.

*Since* is the release of Redis that brought the command, or with 0.x that of streamd.
[Options](options.md) have their own page. The complexity is O(1) where none is given. A command
with the flag loading has stale too. Besides the ACL categories in its row and its section, a
command has those that follow from its flags:

| flag | ACL categories |
|---|---|
| write, blocking, pubsub | @write, @blocking, @pubsub, respectively |
| readonly | @read, except for scripts and functions |
| admin | @admin and @dangerous |
| fast | @fast; all other commands are in @slow |
`

// writeGroup writes the section of one group. The ACL category and the meaning of N that most rows
// would repeat stand once, above the table.
func writeGroup(b *bytes.Buffer, heading string, specs []*Spec) {
	fmt.Fprintf(b, "\n## %s\n\n", heading)
	category, rows := mostFrequent(specs, ownCategories)
	if rows > len(specs)/2 {
		fmt.Fprintf(b, "The ACL category is %s.\n", category)
	} else {
		category = ""
	}
	unit, rows := mostFrequent(specs, func(s *Spec) []string { return unitOfN.FindAllString(s.Complexity, 1) })
	if rows >= 5 {
		fmt.Fprintf(b, "Complexities are%s, unless a row says otherwise.\n", unit)
	} else {
		unit = ""
	}
	if category != "" || unit != "" {
		b.WriteByte('\n')
	}
	b.WriteString("| command | since | flags and categories | summary | complexity |\n|---|---|---|---|---|\n")
	for _, s := range specs {
		flags := s.Flags &^ s.Hidden
		if flags&Loading != 0 {
			if flags&Stale == 0 {
				panic("the page says that commands with the flag loading have stale too, unlike " + s.Name)
			}
			flags &^= Stale
		}
		traits := append(namesOf(flagNames(), flags), ownCategories(s)...)
		if at := slices.Index(traits, category); at >= 0 {
			traits = slices.Delete(traits, at, at+1)
		} else if category != "" {
			traits = append(traits, "(not "+category+")")
		}
		args := strings.Replace(s.Args, optionGrammar(policy.OfStreams), "[option value ...]", 1)
		args = strings.Replace(args, optionGrammar(policy.OfGroups), "[option value ...]", 1)
		complexity := strings.TrimSuffix(s.Complexity, unit)
		if complexity == "O(1)" {
			complexity = ""
		}
		usage := strings.TrimRight(strings.ToUpper(strings.ReplaceAll(s.Name, "|", " "))+" "+args, " ")
		fmt.Fprintf(b, "| `%s` | %s | %s | %s | %s |\n", cell(usage), s.Since, strings.Join(traits, " "),
			cell(s.Summary), cell(complexity))
	}
}

// unitOfN matches the end of a complexity such as "O(N) for N fields".
var unitOfN = regexp.MustCompile(` for [A-Z] [^;]+$`)

// ownCategories returns the ACL categories of a command that do not follow from its flags.
func ownCategories(s *Spec) []string {
	names := namesOf(categoryNames(), s.Cats&^impliedCategories(s.Flags&^s.Hidden, s.Cats))
	for i := range names {
		names[i] = "@" + names[i]
	}
	return names
}

// mostFrequent returns the text that texts gives for most of the commands, and their number.
func mostFrequent(specs []*Spec, texts func(*Spec) []string) (best string, count int) {
	counts := map[string]int{}
	for _, s := range specs {
		for _, text := range texts(s) {
			if counts[text]++; counts[text] > count {
				best, count = text, counts[text]
			}
		}
	}
	return best, count
}

// sortKey orders the groups of commands: streams first, then the others by their headings.
func sortKey(group string) string {
	if group == "stream" {
		return ""
	}
	return title(group)
}

// cell escapes what would end a cell of a table.
func cell(s string) string { return strings.ReplaceAll(s, "|", `\|`) }

// title names a group of commands as a heading.
func title(group string) string {
	switch group {
	case "pubsub":
		return "Publish and subscribe"
	case "generic":
		return "Keys"
	case "sorted-set":
		return "Sorted sets"
	case "hash":
		return "Hashes"
	case "bitmap":
		return "Bitmaps"
	case "hyperloglog":
		return "HyperLogLogs"
	case "string", "stream", "list", "set":
		return strings.ToUpper(group[:1]) + group[1:] + "s"
	}
	return strings.ToUpper(group[:1]) + group[1:]
}
