package main

import (
	"bufio"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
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
