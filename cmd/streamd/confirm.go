package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/progress"
)

// confirm asks a question, and returns an error unless standard input says yes.
func confirm(cmd *cobra.Command, question string) error {
	if _, err := fmt.Fprint(cmd.ErrOrStderr(), question, " [y/N] "); err != nil {
		return err
	}
	answer, err := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
	if slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer))) {
		return nil
	} else if err != nil {
		_, _ = fmt.Fprintln(cmd.ErrOrStderr()) // ends the line of the question
		return errors.New("no answer to the question, so nothing was changed: add --yes to skip it")
	}
	return errors.New("nothing was changed")
}

// confirmUntil is confirm for a command that catches Ctrl-C, which ends ctx but no read.
func confirmUntil(ctx context.Context, cmd *cobra.Command, question string) error {
	answer := make(chan error, 1)
	go func() { answer <- confirm(cmd, question) }()
	select {
	case err := <-answer:
		return err
	case <-ctx.Done():
		return errors.New("interrupted")
	}
}

// atTerminal reports whether standard input is a terminal.
func atTerminal(cmd *cobra.Command) bool {
	in, ok := cmd.InOrStdin().(*os.File)
	return ok && progress.IsTerminal(in)
}
