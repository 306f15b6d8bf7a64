package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/definitions"
)

func definitionsCommand() *cobra.Command {
	var c connection
	cmd := &cobra.Command{
		Use:   "definitions",
		Short: "Print policies, groups, options, schedules and totals as a file for apply",
		Long: `definitions prints the policies, and all that is set on the streams of one database, as YAML. The
file has no messages and no positions of groups. Equal definitions give equal files.`,
		Example: "  streamd definitions > queues.yaml",
		Args:    usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			client, err := c.open(cmd.Context(), cmd)
			if err != nil {
				return err
			}
			defer client.Close()
			server, err := definitions.Meet(client)
			if err != nil {
				return err
			}
			set, err := server.Read()
			if err != nil {
				return err
			}
			if hidden, err := server.HidesPolicies(); err != nil {
				return err
			} else if hidden {
				remark(cmd, "this user may not read all keys, so policies that reach other keys are left out")
			}
			for _, db := range server.OtherDatabases {
				remark(cmd, fmt.Sprintf("database %d has keys too: --db %d prints its streams", db, db))
			}
			_, err = io.WriteString(cmd.OutOrStdout(), set.YAML())
			return err
		},
	}
	c.define(cmd)
	return cmd
}
