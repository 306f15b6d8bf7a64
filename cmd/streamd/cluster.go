package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/clusterctl"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/demo"
)

func clusterCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cluster COMMAND",
		Short: "Try, prepare, watch and change a cluster",
		Long: `demo runs a cluster on this machine, and certs makes the certificates by which nodes know each other. The others ask the node at
--addr with CLUSTER commands, as redis-cli could; any node will do. NODE is a node's name, its id or the beginning of it, or its address.

A node is started with streamd --cluster and one of --bootstrap, --join and --peers.`,
		Example: `  streamd cluster demo
  streamd cluster status --addr 10.0.0.1:6379
  streamd cluster add 10.0.0.4:6379
  streamd cluster remove c`,
		Args: usage(func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return noSuch(cmd, "command", args[0])
			}
			return nil
		}),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(demoCommand(), certsCommand(), clusterBackupCommand(), salvageCommand(), initPodCommand(), resizeCommand())
	cmd.AddCommand(viewCommands()...)
	cmd.AddCommand(changeCommands()...)
	return cmd
}

// ifInterrupted is the annotation of a command that says what Ctrl-C leaves behind.
const ifInterrupted = "interrupted"

// asking makes a command that asks a node. It has no timeout by default: a change may take long.
func asking(use, short string, args cobra.PositionalArgs, run func(a *clusterctl.Admin, args []string) error) *cobra.Command {
	var c connection
	cmd := &cobra.Command{Use: use, Short: short, Args: usage(args)}
	c.defineServer(cmd, 0, deadlineUsage)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		at, err := c.endpoint(cmd)
		if err != nil {
			return err
		}
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
		defer stop()
		err = c.once(ctx, at, func(conn *connect.Conn) error {
			return run(&clusterctl.Admin{Conn: conn, Out: cmd.OutOrStdout()}, args)
		})
		switch left := cmp.Or(cmd.Annotations[ifInterrupted], "what was begun may go on in the cluster"); {
		case ctx.Err() != nil:
			return errors.New("interrupted; " + left)
		case errors.As(err, new(connect.UnreachableError)):
			return advisedError{err, "Start that node, or say with --addr which one to ask: any node of the cluster that runs will do."}
		case connect.InDoubt(err), errors.Is(err, context.DeadlineExceeded):
			return fmt.Errorf("%w; %s", err, left)
		}
		return err
	}
	return cmd
}

// viewCommands show what a node knows.
func viewCommands() []*cobra.Command {
	var all []*cobra.Command
	for _, v := range []struct {
		name, short string
		table       func(*clusterTable)
		part        func(*clusterTable) any
	}{
		{"status", "Show whether the cluster works", (*clusterTable).status, func(t *clusterTable) any { return t.s }},
		{"nodes", "List the nodes", (*clusterTable).nodes, func(t *clusterTable) any { return t.s.Nodes }},
		{"shards", "List the shards and their replicas", (*clusterTable).shards, func(t *clusterTable) any { return t.s.Shards }},
	} {
		var asJSON bool
		cmd := asking(v.name, v.short, cobra.NoArgs, func(a *clusterctl.Admin, _ []string) error {
			s, err := clusterctl.Status(a.Conn)
			if err != nil {
				return err
			}
			t := &clusterTable{s: s}
			if asJSON {
				return printJSON(a.Out, v.part(t))
			}
			v.table(t)
			return t.Print(a.Out)
		})
		cmd.Annotations = map[string]string{ifInterrupted: "nothing was changed"}
		cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON instead of a table")
		all = append(all, cmd)
	}
	return all
}

// changeCommands ask the cluster to change.
func changeCommands() []*cobra.Command {
	var peerPort int
	var shard string
	add := asking("add HOST:PORT", "Take a node into the cluster that was started with --cluster and an empty directory", cobra.ExactArgs(1),
		func(a *clusterctl.Admin, args []string) error { return a.Add(args[0], peerPort) })
	add.Flags().IntVar(&peerPort, "peer-port", 0, "its port for other nodes (default PORT + 10000)")
	remove := asking("remove NODE", "Take a node out of the cluster for ever; what it has is given to others first", cobra.ExactArgs(1),
		func(a *clusterctl.Admin, args []string) error { return a.Remove(args[0]) })
	drain := asking("drain NODE", "Move leaderships, and replicas that others can have, away from a node until it is started again", cobra.ExactArgs(1),
		func(a *clusterctl.Admin, args []string) error { return a.Drain(args[0]) })
	transfer := asking("transfer NODE", "Make a node the leader of the shards that it has replicas of", cobra.ExactArgs(1),
		func(a *clusterctl.Admin, args []string) error { return a.Transfer(args[0], shard) })
	transfer.Flags().StringVar(&shard, "shard", "", "only of this `SHARD`: its number, its id or the beginning of it")
	rebalance := asking("rebalance", "Replace the replicas of dead nodes, and spread leaders and replicas over zones and nodes", cobra.NoArgs, func(a *clusterctl.Admin, _ []string) error {
		return a.Rebalance()
	})
	snapshot := asking("snapshot [NODE]", "Have a node, the one at --addr if none is given, write snapshots of its shards", cobra.MaximumNArgs(1),
		(*clusterctl.Admin).Snapshot)
	return []*cobra.Command{add, remove, drain, rebalance, transfer, snapshot, splitCommand(), slotRulesCommand()}
}

func demoCommand() *cobra.Command {
	d := &demo.Cluster{}
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run a cluster of three nodes on this machine until Ctrl-C",
		Long: `demo runs three nodes as processes of their own, on ports 7001 to 7003 for clients, 8001 to 8003 for the console and 17001
to 17003 for each other, with certificates made for them. Started again it goes on with the data in its directory. A node that is killed is started again: try it. One that
was removed from the cluster stays away until its data is removed.

At the ports 7651 to 7653 (standalone-port) the cluster looks like one Redis, so any client works
there. If one of them is in use, its node runs without it.`,
		Args: usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			d.Out, d.Attributes = cmd.OutOrStdout(), ownGroup()
			signals := make(chan os.Signal, 1)
			signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
			defer signal.Stop(signals)
			return d.Run(signals)
		},
	}
	cmd.Flags().StringVar(&d.Dir, "dir", "streamd-demo", "directory for the data, the certificates and the logs; made when missing")
	cmd.Flags().IntVar(&d.Port, "port", 7001, "port of the first node; the others follow")
	cmd.Flags().IntVar(&d.Shards, "shards", 1, "shards of the cluster, when it is made")
	return cmd
}
