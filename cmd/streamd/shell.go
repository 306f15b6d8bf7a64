package main

import (
	"context"
	"fmt"
	"io"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/progress"
	"github.com/streamd/streamd/cmd/streamd/internal/shell"
	"github.com/streamd/streamd/resp"
)

// This file has the parts that add, tail and export share.

// finishWithin is the time that the work under way gets after a signal.
const finishWithin = 3 * time.Second

// interruptible returns a context that ends at the first signal, and one that ends finishWithin
// later. A second signal ends the process.
func interruptible(cmd *cobra.Command) (ctx, late context.Context, stop func()) {
	signalled, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
	ctx, end := context.WithCancelCause(context.Background())
	late, endLate := context.WithCancelCause(context.Background())
	context.AfterFunc(signalled, func() {
		end(shell.ErrInterrupted)
		time.AfterFunc(finishWithin/10, stop) // timeout(1) sends its signal twice
		time.AfterFunc(finishWithin, func() { endLate(shell.ErrInterrupted) })
	})
	return ctx, late, stop
}

// openStream connects, and refuses another server than streamd.
func (c *connection) openStream(ctx context.Context, cmd *cobra.Command, key string, bar *progress.Line) (*shell.Stream, error) {
	c.note = notes(cmd, bar)
	client, err := c.open(ctx, cmd)
	if err != nil {
		return nil, err
	}
	v, _ := client.Once("INFO", "server") // the user may lack the permission
	info := connect.ParseInfo(v)
	if err := connect.NotStreamd(client.Addr(), info); err != nil {
		client.Close()
		return nil, err
	}
	return &shell.Stream{Client: client, Key: key, Note: c.note, Standalone: info.StandaloneShards() > 0}, nil
}

// notes returns a function that prints remarks above the progress line.
func notes(cmd *cobra.Command, bar *progress.Line) func(text string) {
	return func(text string) { _, _ = fmt.Fprintln(printable{bar.Above(cmd.ErrOrStderr())}, "streamd:", text) }
}

// completeStream completes the first argument with the streams of the server, and the others as
// the directive says.
func (c *connection) completeStream(others cobra.ShellCompDirective) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, begun string) (keys []string, _ cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, others
		}
		ctx, done := context.WithTimeout(context.Background(), 2*time.Second)
		defer done()
		if client, err := c.open(ctx, cmd); err == nil {
			defer client.Close()
			for _, key := range shell.SomeStreams(client, begun) {
				if resp.Printable(key, "") == key {
					keys = append(keys, key)
				}
			}
		}
		return keys, cobra.ShellCompDirectiveNoFileComp
	}
}

// completeValues makes the shell complete a flag with fixed values.
func completeValues(cmd *cobra.Command, flag string, values ...string) {
	_ = cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
}

// unfiltered returns standard output for entries, whose formats escape control characters
// themselves. printable would damage a character that two writes share.
func unfiltered(cmd *cobra.Command) io.Writer {
	if p, ok := cmd.OutOrStdout().(printable); ok {
		return p.w
	}
	return cmd.OutOrStdout()
}

// parseSeparator returns 0 for an empty text.
func parseSeparator(text string) (byte, error) {
	switch {
	case text == "":
		return 0, nil
	case text == "tab" || text == `\t`:
		return '\t', nil
	case len(text) == 1 && strings.Contains(",;\t| ^~#\x01\x1f", text):
		return text[0], nil
	}
	return 0, fmt.Errorf("--separator cannot be %q: it takes tab, a blank, or one of , ; | ^ ~ #", text)
}
