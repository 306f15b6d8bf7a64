package settings

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/textfile"
	"github.com/streamd/streamd/resp"
)

// file carries out the directives of a file. It returns an error only if the file cannot be read.
func (l *loader) file(path string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(l.reading, func(outer os.FileInfo) bool { return os.SameFile(outer, info) }) {
		return errors.New("this file includes itself")
	}
	l.reading = append(l.reading, info)
	l.text(path, data)
	l.reading = l.reading[:len(l.reading)-1]
	return nil
}

// text carries out the directives in data, one per line.
func (l *loader) text(name string, data []byte) {
	text, err := textfile.Decode(data)
	if err != nil {
		l.problem(name, err)
		return
	}
	earlier := map[int]fileLine{}
	began := l.order
	for n, line := range strings.Split(text, "\n") {
		l.order++
		if strings.HasPrefix(line, rewriteMark) {
			began = l.order // CONFIG REWRITE overrides included files on purpose
		}
		where := fmt.Sprintf("%s:%d", name, n+1)
		words, comment, err := splitLine(line)
		if err == nil && len(words) > 0 {
			err = cmp.Or(l.checkComment(words[0], comment), l.directive(where, words))
		}
		if err != nil {
			if strings.ContainsRune(line, '\u00a0') {
				err = fmt.Errorf("%w (the line has a no-break space, which only looks like a blank)", err)
			}
			l.problem(where, err)
		} else if len(words) > 0 {
			l.noteOverride(earlier, began, where, n+1, words[0])
		}
	}
}

// checkComment returns an error for a comment that may be meant as a part of the value:
// "requirepass one #two".
func (l *loader) checkComment(name, comment string) error {
	i, known := l.s.index[strings.ToLower(name)]
	if !known || l.s.rows[i].Kind != String || len(comment) < 2 || strings.ContainsRune(" \t#", rune(comment[1])) {
		return nil
	}
	return fmt.Errorf("%s: a # that begins a word may belong to the value or begin a comment: "+
		"put the value in quotes, or a space after the #", name)
}

// directive carries out a directive, given by its words.
func (l *loader) directive(where string, words []string) error {
	name, args := strings.ToLower(words[0]), words[1:]
	i, known := l.s.index[name]
	if !known {
		return l.other(where, words)
	}
	r := &l.s.rows[i]
	switch {
	case len(args) == 0, len(args) > 1 && !r.Many() && r.Kind != String:
		return fmt.Errorf("%s: wrong number of arguments", name)
	case len(args) > 1 && !r.Many():
		return fmt.Errorf("%s: wrong number of arguments: put a value with blanks in quotes", name)
	}
	if err := l.give(where, name, strings.Join(args, " "), true); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// other carries out a directive that is not a setting.
func (l *loader) other(where string, words []string) error {
	name, args := strings.ToLower(words[0]), words[1:]
	reason, refused := l.refused[name]
	switch {
	case name == "include" && len(args) == 1:
		if err := l.include(args[0]); err != nil {
			return fmt.Errorf("include: %w", err)
		}
	case name == "include":
		return errors.New("include: wrong number of arguments")
	case name == "user" && len(args) == 0:
		return errors.New("user: wrong number of arguments")
	case name == "user":
		return l.user(where, args)
	case refused && harmless(name, args):
	case refused:
		return fmt.Errorf("%s: %s", name, reason)
	case l.idles[name], strings.HasPrefix(name, ofSearch):
		l.idle = append(l.idle, name)
	case strings.Contains(name, "."):
		return fmt.Errorf("%q belongs to a module: modules cannot be loaded", words[0])
	case len(l.problems) < maxProblems:
		if near := Nearest(name, l.s.names()); near != "" {
			return fmt.Errorf("unknown directive %q: did you mean %s?", words[0], near)
		}
		fallthrough
	default:
		return fmt.Errorf("unknown directive %q", words[0])
	}
	return nil
}

// harmless reports whether a directive in refusedNames asks only for the usual behaviour.
func harmless(name string, args []string) bool {
	switch name {
	case "rename-command":
		return len(args) == 2 && strings.EqualFold(args[0], args[1])
	case "rdma-port":
		return len(args) == 1 && args[0] == "0"
	}
	return name != "sentinel" && name != "loadmodule" && len(args) == 1 && args[0] == ""
}

// names returns the names of all settings, as candidates for correcting a mistyped name.
func (s *Settings) names() []string {
	names := []string{"include"}
	for name := range s.index {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// include reads a file, or all files that match a pattern, ordered by name. A pattern may match
// none.
func (l *loader) include(pattern string) error {
	pattern = join(l.base, pattern)
	l.s.origin.Paths = append(l.s.origin.Paths, pattern)
	if !strings.ContainsAny(pattern, "*?[") {
		return l.file(pattern)
	}
	paths, err := filepath.Glob(strings.ReplaceAll(pattern, "[!", "[^"))
	if err != nil {
		return fmt.Errorf("%q: %w", pattern, err)
	}
	for _, path := range paths {
		if hidden(path) && !hidden(pattern) { // shell patterns do not match hidden files, which editors and Kubernetes create
			continue
		}
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			continue
		}
		if err := l.file(path); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

func hidden(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }

// join returns path, relative to dir.
func join(dir, path string) string {
	if dir == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

var errQuotes = errors.New("unbalanced quotes")

// splitLine returns the words of a line, and the comment after them. A line with only a comment has
// no words.
func splitLine(line string) (words []string, comment string, err error) {
	line = strings.TrimSpace(line)
	if line == "" || line[0] == '#' {
		return nil, "", nil
	}
	if at := commentAt(line); at >= 0 && !userLine(line) {
		line, comment = line[:at], line[at:]
	}
	if words, err = resp.SplitWords([]byte(line)); err != nil {
		return nil, "", errQuotes
	}
	return words, comment, nil
}

// userLine reports whether a line is about a user. In such lines a # begins the hash of a password.
func userLine(line string) bool {
	end := strings.IndexAny(line, " \t")
	return end >= 0 && strings.EqualFold(line[:end], "user")
}

// commentAt returns the index of a comment after the value of a directive, -1 if there is none. A #
// inside a word, in quotes or at the beginning of the value belongs to the value. The same is true
// in Redis, which has no trailing comments.
func commentAt(line string) int {
	quote, word, inside := byte(0), 0, false
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case quote != 0:
			if c == '\\' && (quote == '"' || strings.HasPrefix(line[i+1:], "'")) {
				i++
			} else if c == quote {
				quote = 0
			}
		case c == ' ' || c == '\t':
			inside = false
		case c == '"' || c == '\'':
			if !inside {
				word++
			}
			quote, inside = c, true
		case !inside:
			word++
			inside = true
			alone := i+1 < len(line) && (line[i+1] == ' ' || line[i+1] == '\t')
			if c == '#' && (word > 2 || word == 2 && alone) {
				return i
			}
		}
	}
	return -1
}
