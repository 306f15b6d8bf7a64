package main

import (
	"github.com/spf13/cobra"

	"github.com/streamd/streamd/bench"
)

// floorCommand is the hidden command with which `bench suite` measures the floor of a row: see
// bench.Floor.
func floorCommand() *cobra.Command {
	var f bench.Floor
	cmd := &cobra.Command{
		Use:    "floor",
		Short:  "Answer requests of a fixed size with replies of a fixed size",
		Args:   usage(cobra.NoArgs),
		Hidden: true,
		RunE:   func(*cobra.Command, []string) error { return f.Serve() },
	}
	flags := cmd.Flags()
	flags.IntVar(&f.Port, "port", 0, "port on 127.0.0.1")
	flags.IntVar(&f.Request, "request", 100, "bytes of a request")
	flags.IntVar(&f.Reply, "reply", 20, "bytes of a reply")
	flags.StringVar(&f.Log, "log", "", "write requests to this `FILE`")
	flags.BoolVar(&f.Always, "always", false, "sync the file before replies are sent")
	return cmd
}
