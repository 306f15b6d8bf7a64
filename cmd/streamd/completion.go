package main

import (
	"github.com/spf13/cobra"

	"github.com/streamd/streamd/server/settings"
)

// isCompletion reports whether a shell asks for completions of a command line.
func isCompletion(word string) bool {
	return word == cobra.ShellCompRequestCmd || word == cobra.ShellCompNoDescRequestCmd
}

// addCompletions defines shell completions for configuration files, and for the values of
// directives with a fixed set of values.
func addCompletions(root *cobra.Command) {
	root.ValidArgsFunction = func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		return []string{"conf"}, cobra.ShellCompDirectiveFilterFileExt
	}
	for _, r := range settings.New().Rows() {
		values := r.Values
		if r.Kind == settings.Bool {
			values = []string{"yes", "no"}
		}
		if len(values) == 0 {
			continue
		}
		list := make([]cobra.Completion, len(values))
		copy(list, values)
		_ = root.RegisterFlagCompletionFunc(r.Name, cobra.FixedCompletions(list, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	}
}
