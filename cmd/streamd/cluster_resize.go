package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/server/admin"
)

func resizeCommand() *cobra.Command {
	var removeOnly bool
	cmd, _ := asking("resize NAME...", "Wait until these nodes are members, remove all others, and rebalance", cobra.MinimumNArgs(1),
		func(a *asker, names []string) error { return a.resize(names, removeOnly) })
	cmd.Flags().BoolVar(&removeOnly, "remove-only", false, "only remove the other nodes, before an orchestrator stops them")
	return cmd
}

// resize removes no node before all named ones are online, so a mistyped name removes none.
func (a *asker) resize(names []string, removeOnly bool) error {
	for said := ""; ; {
		s, err := a.status()
		if err != nil {
			return err
		}
		missing, surplus := compareMembers(s, names)
		switch waiting := strings.Join(missing, ", "); {
		case removeOnly && len(surplus) == 0 && s.Waiting == "":
			return nil
		case len(surplus) > 0 && len(names) < s.Replicas:
			return usageError{fmt.Errorf("a shard has %d replicas: name all nodes that stay, not only the new ones", s.Replicas)}
		case len(missing) > 0 && waiting != said:
			said = waiting
			_, _ = fmt.Fprintln(a.out, "waiting for", waiting)
		case len(missing) > 0:
		case len(surplus) > 0:
			if err := a.remove(surplus[0]); err != nil {
				return err
			}
		default:
			return a.rebalance()
		}
		select {
		case <-a.ctx.Done():
			return a.ctx.Err()
		case <-time.After(500 * time.Millisecond):
		}
	}
}

// compareMembers returns the names without a node that is online, and the ids of all other nodes.
// Dead ones come first, because a majority may still need the live ones.
func compareMembers(s *admin.ClusterStatus, names []string) (missing, surplus []string) {
	missing = slices.Clone(names)
	for _, n := range s.Nodes {
		switch stays, online := slices.Contains(names, n.Name), n.Health == "online"; {
		case !stays && online:
			surplus = append(surplus, n.ID)
		case !stays:
			surplus = slices.Insert(surplus, 0, n.ID)
		case online && s.Waiting == "":
			missing = slices.DeleteFunc(missing, func(name string) bool { return name == n.Name })
		}
	}
	return missing, surplus
}
