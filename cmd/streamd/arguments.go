package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/settings"
)

// directiveList holds the directives of a command line in order. The order matters for includes.
type directiveList struct {
	// directives before the word redis-server; a configuration file overrides them
	defaults []settings.Pair
	pairs    []settings.Pair
}

// directive is the flag value for one configuration directive.
type directive struct {
	name, text string
	all        *directiveList
}

func (d *directive) String() string { return d.text }

func (d *directive) Type() string { return "string" }

func (d *directive) Set(text string) error {
	d.text = text
	d.all.pairs = append(d.all.pairs, settings.Pair{Name: d.name, Value: text})
	return nil
}

// otherDirective is a flag for directives that are not settings, such as include: "NAME VALUE".
type otherDirective struct{ directive }

func (d *otherDirective) Set(text string) error {
	name, value, _ := strings.Cut(text, " ")
	d.all.pairs = append(d.all.pairs, settings.Pair{Name: name, Value: value})
	return nil
}

// program is the flag that stands for the program name, such as redis-server, in a command line
// written for Redis.
type program struct{ directive }

func (p *program) Set(string) error {
	p.all.defaults, p.all.pairs = append(p.all.defaults, p.all.pairs...), nil
	return nil
}

// Names of the hidden flags of the types otherDirective and program.
const (
	otherFlag   = "directive"
	programFlag = "redis-server"
)

// addDirectives defines a flag for every setting.
func addDirectives(cmd *cobra.Command) {
	flags, all := cmd.Flags(), &directiveList{}
	for _, r := range settings.New().Rows() {
		flags.Var(&directive{r.Name, r.Default, all}, r.Name, strings.ReplaceAll(r.Doc, "`", ""))
		if r.Accepted() {
			_ = flags.MarkHidden(r.Name) // the flag exists
		}
	}
	flags.Var(&otherDirective{directive{all: all}}, otherFlag, "")
	flags.Var(&program{directive{all: all}}, programFlag, "")
	flags.Lookup(programFlag).NoOptDefVal = "yes"
	_ = flags.MarkHidden(otherFlag)   // the flag exists
	_ = flags.MarkHidden(programFlag) // the flag exists
}

// givenOn returns the directives of a parsed command line.
func givenOn(cmd *cobra.Command) *directiveList {
	return cmd.Flags().Lookup(programFlag).Value.(*program).all
}

// commandLine is a command line that is being converted to the form that cobra needs.
type commandLine struct {
	root  *cobra.Command
	rest  []string
	out   []string
	files int // number of words that are not flags or their values
}

// arguments joins every directive of a command line with its values. As in Redis, the values are
// all words up to the next directive: "--save 60 1" becomes "--save=60 1". A Redis command line,
// which begins with the program name, may follow other flags. This happens in a container whose
// entrypoint has its own flags.
func arguments(root *cobra.Command, args []string) ([]string, error) {
	l := &commandLine{root: root, rest: args}
	for len(l.rest) > 0 {
		word := l.rest[0]
		switch {
		case word == "--", word == "help", isCompletion(word), l.files == 0 &&
			slices.ContainsFunc(root.Commands(), func(c *cobra.Command) bool { return c.Name() == word }):
			return append(l.out, l.rest...), nil
		case isProgram(word) && l.files == 0:
			l.out, l.rest = append(l.out, "--"+programFlag), l.rest[1:]
		case !strings.HasPrefix(word, "--"):
			if !strings.HasPrefix(word, "-") {
				l.files++
			}
			l.out, l.rest = append(l.out, word), l.rest[1:]
		default:
			if err := l.flag(); err != nil {
				return nil, cli.Usage(err)
			}
		}
	}
	return l.out, nil
}

// isProgram reports whether a word is the name of a Redis or Valkey server.
func isProgram(word string) bool {
	name := filepath.Base(word)
	return name == "redis-server" || name == "valkey-server"
}

// flag consumes the first flag in l.rest, together with its values.
func (l *commandLine) flag() error {
	word := l.rest[0]
	l.rest = l.rest[1:]
	if blank, equal := strings.IndexAny(word, " \t"), strings.IndexByte(word, '='); blank >= 0 && (equal < 0 || blank < equal) {
		words, err := resp.SplitWords([]byte(word)) // "--save 60 1" may come as a single argument
		if err != nil {
			return fmt.Errorf("%q: unbalanced quotes", word)
		}
		word, l.rest = words[0], append(words[1:], l.rest...)
	}
	name, value, complete := strings.Cut(word[2:], "=")
	name, row, known := l.lookup(name)
	flag := l.root.Flags().Lookup(name)
	switch {
	case name == "help" || name == helpAllFlag || name == "version":
		l.out = append(l.out, word)
		return nil
	case !known:
		return l.unknown(name)
	case complete:
		l.add(name, value)
		return nil
	case flag != nil && flag.NoOptDefVal != "":
		if len(l.rest) > 0 && (strings.EqualFold(l.rest[0], "yes") || strings.EqualFold(l.rest[0], "no")) {
			l.add(name, fmt.Sprint(strings.EqualFold(l.rest[0], "yes")))
			l.rest = l.rest[1:]
			return nil
		}
		l.out = append(l.out, word)
		return nil
	}
	return l.words(name, row)
}

// words consumes the values of a flag: either one word, or all words up to the next flag.
func (l *commandLine) words(name string, row *settings.Row) error {
	next := ""
	if len(l.rest) > 0 {
		next = l.rest[0]
	}
	other, _, _ := strings.Cut(strings.TrimPrefix(next, "--"), "=")
	_, _, follows := l.lookup(other)
	follows = follows && strings.HasPrefix(next, "--")
	switch {
	case name == "sentinel":
		l.add(name, "")
		return nil
	case name == "save" && (follows || len(l.rest) == 0):
		l.add(name, "") // as in Redis, for argument lists that end with an empty value
		return nil
	case len(l.rest) == 0:
		return fmt.Errorf("flag needs an argument: --%s%s", name, choices(row))
	case follows:
		return fmt.Errorf("flag needs an argument: --%s%s; it is followed by %s", name, choices(row), next)
	}
	many := row != nil && row.Many() || row == nil && name != "include" && l.root.Flags().Lookup(name) == nil
	count := 1
	for many {
		if count == len(l.rest) || strings.HasPrefix(l.rest[count], "--") || isProgram(l.rest[count]) || l.isFile(count) {
			break
		}
		count++
	}
	l.add(name, strings.Join(l.rest[:count], " "))
	l.rest = l.rest[count:]
	return nil
}

// isFile reports whether the word l.rest[at] is the configuration file rather than a value of the
// preceding flag. It is if no file was named yet and the word looks like a file name.
func (l *commandLine) isFile(at int) bool {
	word := l.rest[at]
	last := at+1 == len(l.rest) || strings.HasPrefix(l.rest[at+1], "--")
	if strings.ContainsAny(word[:min(len(word), 1)], "~&><#!%(") { // a rule of --user
		return false
	}
	return l.files == 0 && last && (word == "-" || strings.HasSuffix(word, ".conf") || strings.Contains(word, "/"))
}

func (l *commandLine) add(name, value string) {
	if l.root.Flags().Lookup(name) == nil {
		name, value = otherFlag, name+" "+value
	}
	l.out = append(l.out, "--"+name+"="+value)
}

// lookup finds a flag or a directive by any of its names. row is nil if it is not a setting.
func (l *commandLine) lookup(name string) (known string, row *settings.Row, ok bool) {
	if row := settings.Find(name); row != nil {
		return row.Name, row, true
	}
	for _, f := range shortFlags() {
		if f.name == name {
			return name, settings.Find(f.directive), true
		}
	}
	return name, nil, l.root.Flags().Lookup(name) != nil || settings.IsDirective(name)
}

func (l *commandLine) unknown(name string) error {
	names := []string{"help", helpAllFlag, "version"}
	for _, r := range settings.New().Rows() {
		names = append(names, r.Name)
	}
	for _, f := range shortFlags() {
		names = append(names, f.name)
	}
	if near := settings.Nearest(name, names); near != "" {
		return fmt.Errorf("unknown flag: --%s: did you mean --%s?", name, near)
	}
	return fmt.Errorf("unknown flag: --%s", name)
}

// choices returns the possible values of a directive, if there are few.
func choices(row *settings.Row) string {
	switch {
	case row == nil:
		return ""
	case row.Kind == settings.Bool:
		return " (yes or no)"
	case len(row.Values) > 0:
		return " (one of " + strings.Join(row.Values, ", ") + ")"
	}
	return ""
}
