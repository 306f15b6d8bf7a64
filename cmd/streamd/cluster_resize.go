package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/clusterctl"
	"github.com/streamd/streamd/cmd/streamd/internal/pod"
)

func resizeCommand() *cobra.Command {
	var removeOnly bool
	cmd := asking("resize NAME...", "Wait until these nodes are members, remove all others, and rebalance",
		cobra.MinimumNArgs(1), func(a *clusterctl.Admin, names []string) error { return resize(a, names, removeOnly) })
	cmd.Flags().BoolVar(&removeOnly, "remove-only", false, "only remove the other nodes, before an orchestrator stops them")
	return cmd
}

// resize is also the job that the Helm chart runs before a rollback (with removeOnly) and after it.
func resize(a *clusterctl.Admin, names []string, removeOnly bool) error {
	rollback, err := pod.RollbackOf(os.Getenv)
	if err != nil {
		return err
	}
	if rollback != nil && removeOnly {
		if err := rollback.Check(a.Context()); err != nil {
			return err
		}
	}
	if rollback != nil && !rollback.Resizes() {
		_, err := fmt.Fprintln(a.Out, "the rollback keeps the number of nodes")
		return err
	}
	return a.Resize(names, removeOnly)
}
