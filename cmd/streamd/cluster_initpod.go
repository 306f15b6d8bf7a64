package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/pod"
)

func initPodCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "init-pod POD DIR [-- BACKUP [FLAGS OF RESTORE]]",
		Short: "Prepare the volume of a pod, as the init container of a StatefulSet",
		Long: `init-pod empties DIR if the cluster has removed its node, so that the pod joins as a new node.
With BACKUP, it restores into the new volume of the pod with the number 0, unless one of
STREAMD_CLUSTER_PEERS has a cluster already. It leaves any other directory as it is.`,
		Example: "  streamd cluster init-pod streamd-0 /data -- s3://backups/orders --until 14:02",
		Args:    usage(cobra.MinimumNArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			volume := pod.Volume{Pod: args[0], Dir: args[1], Environ: os.Environ()}
			volume.Note = func(text string) { _, _ = fmt.Fprintln(printable{cmd.OutOrStdout()}, text) }
			if source := args[2:]; len(source) > 0 {
				volume.Restore = func() error {
					cmd.Root().SetArgs(append([]string{"restore", source[0], volume.Dir, "--cluster"}, source[1:]...))
					return cmd.Root().Execute()
				}
			}
			return volume.Prepare(cmd.Context())
		},
	}
}
