package main

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/clusterctl"
	"github.com/streamd/streamd/internal/slots"
)

func splitCommand() *cobra.Command {
	var s clusterctl.Splitter
	var slotsText string
	var cmd *cobra.Command
	cmd = asking("split [SHARD]", "Add shards while clients work", cobra.MaximumNArgs(1), func(a *clusterctl.Admin, args []string) error {
		if err := readSplitRequest(&s, cmd, args, slotsText); err != nil {
			return cli.Usage(err)
		}
		s.Admin, s.Confirm = a, func(question string) error { return confirm(cmd, question) }
		return s.Run()
	})
	cmd.Long = `split gives the upper half of a shard's slots to a new shard on the same nodes. The shard pauses for
a moment. SHARD is a number from streamd cluster shards. Afterwards streamd cluster rebalance
spreads the shards over the nodes.

A split cannot be undone. Before the first one, run split --check and then slot-rules on.`
	cmd.Example = `  streamd cluster split --check
  streamd cluster split 1
  streamd cluster split 1 --slots 5000-5000
  streamd cluster split --shards 8`
	cmd.Annotations = map[string]string{ifInterrupted: "a split that has begun goes on, as `streamd cluster status` shows"}
	cmd.Flags().StringVar(&slotsText, "slots", "", "split off these slots, `FIRST-LAST`")
	cmd.Flags().IntVar(&s.Request.Shards, "shards", 0, "halve the widest shard until there are `N`")
	cmd.Flags().BoolVar(&s.Check, "check", false, "list obstacles and change nothing; exit code 1 if there are any")
	cmd.Flags().BoolVar(&s.Yes, "yes", false, "do not ask")
	cmd.Flags().BoolVar(&s.Force, "force", false, "split even if a node is down, or scripts have used keys of several slots")
	return cmd
}

func readSplitRequest(s *clusterctl.Splitter, cmd *cobra.Command, args []string, slotsText string) (err error) {
	w := &s.Request
	if len(args) > 0 {
		if w.Shard, err = strconv.Atoi(args[0]); err != nil || w.Shard < 1 {
			return fmt.Errorf("%q is not the number of a shard; `streamd cluster shards` lists them", args[0])
		}
	}
	if cmd.Flags().Changed("slots") {
		if w.Slots, err = slots.Parse(slotsText); err != nil || len(w.Slots) != 1 {
			return fmt.Errorf("--slots cannot be %q: it takes one range FIRST-LAST within 0-%d", slotsText, slots.Count-1)
		}
	}
	one := w.Shard > 0 || w.Slots != nil
	switch many := cmd.Flags().Changed("shards"); {
	case many && one:
		return errors.New("--shards chooses the shards and slots itself: give it alone")
	case many && (w.Shards < 1 || w.Shards > store.MaxShards):
		return fmt.Errorf("--shards cannot be %d: a cluster has 1 to %d shards", w.Shards, store.MaxShards)
	case !many && !one && !s.Check:
		return errors.New("say what to split: give a SHARD, --slots or --shards, or --check to list obstacles")
	}
	return nil
}

func slotRulesCommand() *cobra.Command {
	cmd := asking("slot-rules [on|off]", "Enforce the rules of several shards on one shard, as a trial before a split",
		cobra.MaximumNArgs(1), (*clusterctl.Admin).SlotRules)
	cmd.ValidArgs = []string{"on", "off"}
	cmd.Long = `With the slot rules on, the keys of a command, transaction or script must share a slot, and there is
only database 0. off works until the first split. Without an argument, slot-rules shows the setting.`
	return cmd
}
