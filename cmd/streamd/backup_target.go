package main

import (
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"
)

// guessedCommands are words that people try after `backup`.
var guessedCommands = []string{
	"check", "create", "delete", "help", "info", "list", "ls", "now", "prune", "restore", "run", "show",
	"start", "state", "status", "stop", "takeover", "verify",
}

// confirmTarget asks at a terminal before a backup creates a target that looks like a subcommand.
func confirmTarget(cmd *cobra.Command, args []string) error {
	target := args[0]
	if _, err := os.Stat(target); err == nil || !atTerminal(cmd) || !slices.Contains(guessedCommands, target) {
		return nil
	}
	if confirm(cmd, fmt.Sprintf("%s is no subcommand. Copy all data into ./%[1]s?", target)) != nil {
		return fmt.Errorf("nothing was copied. `streamd status` shows the state of backups; see also `%s --help`", cmd.CommandPath())
	}
	return nil
}
