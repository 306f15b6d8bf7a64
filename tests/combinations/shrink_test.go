package combinations

import (
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/server/machine"
)

// failure is a run that ends with a finding.
type failure struct {
	*finding
	setup     setup
	steps     []step
	unwatched bool
}

// try takes over another setup and other steps if they give the same kind of finding, and reports
// whether they do.
func (f *failure) try(s setup, steps []step) bool {
	found := play(s, steps, f.unwatched, nil)
	if found == nil || found.kind != f.kind {
		return false
	}
	f.finding, f.setup, f.steps = found, s, steps
	return true
}

// shrink removes the steps, commands and arguments that the finding does not need.
func (f *failure) shrink() {
	for before := ""; before != fmt.Sprint(f.steps); {
		before = fmt.Sprint(f.steps)
		for size := len(f.steps) / 2; size > 0; size /= 2 {
			for from := len(f.steps) - size; from >= 0; from -= size {
				f.try(f.setup, without(f.steps, from, size))
			}
		}
		f.try(setup{level: machine.NewestLevel}, f.steps)
		for i := range f.steps {
			for again := true; again; {
				again = slices.ContainsFunc(simpler(f.steps[i]), func(s step) bool {
					return f.try(f.setup, with(f.steps, i, s))
				})
			}
		}
	}
}

// simpler returns steps that are a little simpler than s.
func simpler(s step) (list []step) {
	if s.kind != plain && len(s.commands) == 1 {
		list = append(list, send(s.commands[0]...))
	}
	if s.kind == restart || s.kind == jump && s.n > 0 {
		list = append(list, step{kind: stall, n: s.n})
	}
	for i, args := range s.commands {
		if len(s.commands) > 1 {
			list = append(list, step{s.kind, s.n, without(s.commands, i, 1)})
		}
		for _, shorter := range shortened(args) {
			list = append(list, step{s.kind, s.n, with(s.commands, i, shorter)})
		}
	}
	return list
}

// shortened returns a command without one of its options or fields. A message keeps its token.
func shortened(args []string) (list [][]string) {
	end := len(args)
	if token := max(slices.Index(args, tokenField), slices.Index(args, runField)); token >= 0 {
		for from := token + 2; from+2 <= len(args); from += 2 {
			list = append(list, without(args, from, 2))
		}
		end = token - 1
	}
	for from := 2; from < end; from++ {
		isToken := args[from] != strings.ToLower(args[from])
		for size := min(5, end-from); isToken && size > 0; size-- {
			if shorter := without(args, from, size); specOf(shorter) != nil && parses(specOf(shorter), shorter) {
				list = append(list, shorter)
			}
		}
	}
	return list
}

func without[T any](list []T, from, n int) []T { return slices.Concat(list[:from], list[from+n:]) }
func with[T any](list []T, i int, v T) []T     { return slices.Concat(list[:i], []T{v}, list[i+1:]) }

// transcript returns the steps with their replies, and the finding.
func (f *failure) transcript() string {
	var log strings.Builder
	fmt.Fprintln(&log, f.setup)
	if f.unwatched {
		fmt.Fprintln(&log, "# without reads between the steps")
	}
	play(f.setup, f.steps, f.unwatched, &log)
	fmt.Fprintf(&log, "# %s: %s\n", f.kind, strings.ReplaceAll(f.detail, "\n", "\n# "))
	return log.String()
}

// signature tells failures apart: by their finding, and the step that has shown it.
func (f *failure) signature() string {
	last := f.steps[len(f.steps)-1]
	switch {
	case f.unwatched || strings.HasPrefix(f.kind, "a panic"):
		return f.kind
	case last.kind == plain && specOf(last.commands[0]) != nil:
		return f.kind + " at " + specOf(last.commands[0]).Name
	case len(last.commands) > 0:
		return f.kind + " in a transaction or script"
	}
	return f.kind
}
