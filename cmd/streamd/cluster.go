package main

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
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

// clusterFlags say which node is asked.
type clusterFlags struct {
	login
	addr string
	json bool
}

// ifInterrupted is the annotation of a command that says what Ctrl-C leaves behind.
const ifInterrupted = "interrupted"

// asking makes a command that asks a node.
func asking(use, short string, args cobra.PositionalArgs, run func(a *asker, args []string) error) (*cobra.Command, *clusterFlags) {
	f := &clusterFlags{}
	cmd := &cobra.Command{Use: use, Short: short, Args: usage(args)}
	cmd.Flags().StringVar(&f.addr, "addr", "127.0.0.1:6379", "a node of the cluster, `HOST:PORT`")
	f.define(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		network := ""
		if strings.HasPrefix(f.addr, "/") {
			network = "unix"
		} else if _, _, err := net.SplitHostPort(f.addr); err != nil {
			return usageError{fmt.Errorf("%q is not an address: give HOST:PORT", f.addr)}
		}
		secure, err := f.config()
		if err != nil {
			return err
		}
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
		defer stop()
		a := &asker{ctx: ctx, network: network, addr: f.addr, user: f.user, password: f.password, secure: secure, out: cmd.OutOrStdout(), json: f.json}
		defer a.close()
		err = run(a, args)
		if ctx.Err() != nil {
			return errors.New("interrupted; " + cmp.Or(cmd.Annotations[ifInterrupted], "what was begun may go on in the cluster"))
		}
		return err
	}
	return cmd, f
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
		cmd, f := asking(v.name, v.short, cobra.NoArgs, func(a *asker, _ []string) error {
			s, err := a.status()
			if err != nil {
				return err
			}
			t := &clusterTable{s: s}
			if a.json {
				b, err := json.MarshalIndent(v.part(t), "", "  ")
				if err == nil {
					_, err = a.out.Write(append(b, '\n'))
				}
				return err
			}
			v.table(t)
			return t.write(a.out)
		})
		cmd.Flags().BoolVar(&f.json, "json", false, "print JSON instead of a table")
		all = append(all, cmd)
	}
	return all
}

// changeCommands ask the cluster to change.
func changeCommands() []*cobra.Command {
	var peerPort int
	var shard string
	add, _ := asking("add HOST:PORT", "Take a node into the cluster that was started with --cluster and an empty directory", cobra.ExactArgs(1),
		func(a *asker, args []string) error { return a.add(args[0], peerPort) })
	add.Flags().IntVar(&peerPort, "peer-port", 0, "its port for other nodes (default PORT + 10000)")
	remove, _ := asking("remove NODE", "Take a node out of the cluster for ever; what it has is given to others first", cobra.ExactArgs(1),
		func(a *asker, args []string) error { return a.remove(args[0]) })
	drain, _ := asking("drain NODE", "Move leaderships, and replicas that others can have, away from a node until it is started again", cobra.ExactArgs(1),
		func(a *asker, args []string) error { return a.onNode(args[0], "drained", "DRAIN") })
	transfer, _ := asking("transfer NODE", "Make a node the leader of the shards that it has replicas of", cobra.ExactArgs(1),
		func(a *asker, args []string) error {
			if shard == "" {
				return a.onNode(args[0], "the leader of its shards", "TRANSFER")
			}
			number, id, err := a.findShard(shard)
			if err != nil {
				return err
			}
			return a.onNode(args[0], "the leader of shard "+strconv.Itoa(number), "TRANSFER", id)
		})
	transfer.Flags().StringVar(&shard, "shard", "", "only of this `SHARD`: its number, its id or the beginning of it")
	rebalance, _ := asking("rebalance", "Replace the replicas of dead nodes, and spread leaders and replicas over zones and nodes", cobra.NoArgs, func(a *asker, _ []string) error {
		return a.rebalance()
	})
	snapshot, _ := asking("snapshot [NODE]", "Have a node, the one at --addr if none is given, write snapshots of its shards", cobra.MaximumNArgs(1),
		func(a *asker, args []string) error { return a.snapshot(args) })
	return []*cobra.Command{add, remove, drain, rebalance, transfer, snapshot, splitCommand(), slotRulesCommand()}
}

func (a *asker) rebalance() error {
	if _, err := a.do("CLUSTER", "REBALANCE"); err != nil {
		return err
	}
	_, err := fmt.Fprintln(a.out, "leaders and replicas are spread evenly")
	return err
}

// add asks the node at an address to join. The command wants an IP address.
func (a *asker) add(address string, peerPort int) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return usageError{fmt.Errorf("%q is not an address: give HOST:PORT", address)}
	}
	ips, err := net.DefaultResolver.LookupHost(a.ctx, host)
	if err != nil {
		return err
	}
	words := []string{"CLUSTER", "MEET", ips[0], port}
	if peerPort != 0 {
		words = append(words, strconv.Itoa(peerPort))
	}
	if _, err := a.do(words...); err != nil {
		return err
	}
	fmt.Fprintf(a.out, "the node at %s is a member of the cluster\n", address)
	return nil
}

// nodeIDBytes is the length of a whole id, as clients know nodes.
const nodeIDBytes = 20

// remove asks another node: one cannot forget itself. Who repeats it by name could mean the node that has taken the name since, so the id is
// said first, and one that no member has is removed.
func (a *asker) remove(word string) error {
	s, err := a.status()
	if err != nil {
		return err
	}
	n, err := findNode(s, word)
	if id, wrong := hex.DecodeString(word); err != nil && wrong == nil && len(id) == nodeIDBytes && s.Waiting == "" {
		fmt.Fprintf(a.out, "no member has the id %s: it is removed already\n", word)
		return nil
	}
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(a.out, "removing node %s, %s; to repeat this, give that id\n", label(n), resp.Printable(n.ID, ""))
	if n.ID == s.Self {
		if err := a.turnToOther(s); err != nil {
			return fmt.Errorf("node %s cannot remove itself, and no other can be reached: %w", label(n), err)
		}
	}
	if _, err := a.do("CLUSTER", "FORGET", n.ID); err != nil {
		return err
	}
	fmt.Fprintf(a.out, "node %s is removed; to come back it needs an empty data directory\n", label(n))
	if warning := removalWarning(s, n.ID); warning != "" {
		a.say("warning: %s", warning)
	}
	return nil
}

// removalWarning says how a cluster is less safe without a node, or returns "".
func removalWarning(s *admin.ClusterStatus, id string) string {
	left, zones, zone := 0, map[string]bool{}, ""
	for _, n := range s.Nodes {
		if n.ID == id {
			zone = n.Zone
		} else if n.State != "leaving" && n.Health != "failed" {
			left, zones[n.Zone] = left+1, true
		}
	}
	switch {
	case left < s.Replicas:
		return fmt.Sprintf("shards have only %d of their %d replicas on live nodes: add a node", left, s.Replicas)
	case zone != "" && !zones[zone] && len(zones) < 3:
		return fmt.Sprintf("the cluster does not survive the loss of a zone: add a node in zone %s", zone)
	}
	return ""
}

// onNode sends a subcommand about a node. done is what the node is then.
func (a *asker) onNode(word, done, subcommand string, more ...string) error {
	s, err := a.status()
	if err != nil {
		return err
	}
	n, err := findNode(s, word)
	if err != nil {
		return err
	}
	if _, err := a.do(append([]string{"CLUSTER", subcommand, n.ID}, more...)...); err != nil {
		return err
	}
	fmt.Fprintf(a.out, "node %s is %s\n", label(n), done)
	return nil
}

func (a *asker) snapshot(nodes []string) error {
	s, err := a.status()
	if err != nil {
		return err
	}
	word := s.Self
	if len(nodes) > 0 {
		word = nodes[0]
	}
	n, err := findNode(s, word)
	if err != nil {
		return err
	}
	if n.ID != s.Self {
		if err := a.turnTo(n); err != nil {
			return err
		}
	}
	if _, err := a.do("CLUSTER", "SNAPSHOT"); err != nil {
		return err
	}
	fmt.Fprintf(a.out, "node %s has written snapshots of its shards\n", label(n))
	return nil
}
