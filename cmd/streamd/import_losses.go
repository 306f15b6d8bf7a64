package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/definitions"
)

// confirmLosses prints what the target's policies delete at the switch. It returns an error if the
// switch must not go on.
func (f *importFlags) confirmLosses(ctx context.Context, cmd *cobra.Command) error {
	client, err := connect.Open(ctx, connect.Options{Endpoint: f.Target, RetryTimeout: 30 * time.Second})
	if err != nil {
		return err
	}
	defer client.Close()
	server, err := definitions.Meet(client)
	if err != nil {
		return err
	}
	losses, unfinished, err := server.TakeoverLosses()
	text := listUnder("At the switch, the policies of "+f.Target.Addr+" delete entries:", losses)
	if connect.Unavailable(err) {
		text += fmt.Sprintf("The entries that policies delete at the switch could not be counted: %v\n", err)
	} else if err != nil {
		return fmt.Errorf("count the entries that policies delete at the switch: %w", err)
	}
	if unfinished {
		text += "Unread or pending entries may be among them.\n"
	}
	_, err = io.WriteString(f.Out, text)
	switch {
	case err != nil, text == "", f.yes:
		return err
	case atTerminal(cmd):
		return confirmUntil(ctx, cmd, "Switch, and delete these entries?")
	case unfinished:
		return fmt.Errorf("the switch may delete unread or pending entries: add --yes to accept that. To keep them, "+
			"send REPLICAOF NO ONE and FLUSHALL to %s (in a cluster, to each leader), change the policies, "+
			"and run --follow again", f.Target.Addr)
	}
	return nil
}
