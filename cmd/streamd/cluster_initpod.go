package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/store"
)

func initPodCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "init-pod POD DIR [-- BACKUP [FLAGS OF RESTORE]]",
		Short: "Prepare the volume of a pod, as the init container of a StatefulSet",
		Long: `init-pod empties DIR if the cluster has removed its node, so that the pod joins as a new node.
With BACKUP, it restores into the new volume of the pod with the number 0. It leaves any other
directory as it is.`,
		Example: "  streamd cluster init-pod streamd-0 /data -- s3://backups/orders --until 14:02",
		Args:    usage(cobra.MinimumNArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			pod, dir, source := args[0], args[1], args[2:]
			if removed, err := store.ClearRemoved(dir); err != nil {
				return err
			} else if removed {
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s held a removed node, and is empty now\n", dir)
				return err
			}
			hasData := aof.Vacant(aof.OS(), dir) != nil && aof.CheckRestored(aof.OS(), dir) == nil
			if len(source) == 0 || !strings.HasSuffix(pod, "-0") || hasData {
				return nil
			}
			cmd.Root().SetArgs(append([]string{"restore", source[0], dir, "--cluster"}, source[1:]...))
			return cmd.Root().Execute()
		},
	}
}
