package clusterctl

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/admin"
)

// SlotRules turns the slot rules on or off, or without an argument shows them.
func (a *Admin) SlotRules(args []string) error {
	word := strings.ToLower(strings.Join(args, ""))
	if len(args) > 0 && word != "on" && word != "off" {
		return cli.Usagef("slot-rules takes on or off, not %q", args[0])
	}
	status, err := Status(a.Conn)
	if err != nil {
		return err
	}
	if word == "" {
		c, err := a.checkSlots(slots.Range{}) // only a node with a replica knows
		if err == nil {
			a.say("slot rules are %s", map[bool]string{true: "on", false: "off"}[c.SlotRules])
		}
		return err
	}
	if err := knowsSplits(status); err != nil {
		return err
	}
	switch _, err := a.atLeader(0, "CLUSTER", "SLOTRULES", strings.ToUpper(word)); {
	case err == nil:
		a.say("slot rules are %s", word)
		return nil
	case connect.SlotRulesRefused.In(err):
		return fmt.Errorf("%w. `streamd cluster split --check` lists all obstacles, and what to do", err)
	default:
		return err
	}
}

// knowsSplits returns an error if a node runs a release without splits, which would only answer
// that it does not know the commands.
func knowsSplits(status *admin.ClusterStatus) error {
	const level = 4
	for i := range status.Nodes {
		if n := &status.Nodes[i]; n.Level > 0 && n.Level < level {
			return fmt.Errorf("splits need feature level %d, and node %s knows %d: upgrade all nodes first", level, Label(n), n.Level)
		}
	}
	return nil
}

// checkSlots asks what splitting off r would move, and what stands in the way in its shard.
func (a *Admin) checkSlots(r slots.Range) (c admin.SplitCheck, err error) {
	v, err := a.atLeader(r.First, "CLUSTER", "SPLITCHECK", strconv.Itoa(r.First), strconv.Itoa(r.Last))
	if err == nil {
		err = json.Unmarshal(v.Text, &c)
	}
	return c, err
}

// listObstacles carries out split --check.
func (a *Admin) listObstacles(status *admin.ClusterStatus, shards shardMap) error {
	found, rules := int64(0), true
	for i, set := range shards {
		c, err := a.checkSlots(set[0])
		if err != nil {
			return fmt.Errorf("shard %d: %w", i+1, err)
		}
		for _, o := range c.Obstacles {
			a.say("shard %d: %s", i+1, o.Reason)
			a.say("  what to do: %s", o.Remedy)
		}
		if more := c.NumObstacles - int64(len(c.Obstacles)); more > 0 {
			a.say("shard %d: and %d more", i+1, more)
		}
		found, rules = found+c.NumObstacles, rules && c.SlotRules
	}
	for i := range status.Nodes {
		a.listCrossSlotUse(status, &status.Nodes[i])
	}
	switch {
	case found > 0:
		return errors.New(cli.Count(found, "obstacle", "obstacles") + " to a split")
	case rules:
		a.say("no obstacles in the data, and slot rules are on")
	default:
		a.say("no obstacles in the data; `streamd cluster slot-rules on` tries the rules on your clients")
	}
	return nil
}

// listCrossSlotUse shows the commands and scripts at one node that have used several slots.
func (a *Admin) listCrossSlotUse(status *admin.ClusterStatus, n *admin.ClusterStatusNode) {
	if n.Health != "online" && n.ID != status.Self {
		a.say("node %s was not asked about its clients: its health is %s", Label(n), n.Health)
		return
	}
	if status.Standalone && n.ID != status.Self {
		a.say("node %s was not asked about its clients: that needs a node's own address", Label(n))
		return
	}
	var c admin.SplitCheck
	v, err := a.at(NodeAddr(a.Conn, status, n), "CLUSTER", "SPLITCHECK")
	err = cmp.Or(err, json.Unmarshal(v.Text, &c))
	if err != nil {
		a.say("node %s was not asked about its clients: %v", Label(n), err)
		return
	}
	use := c.CrossSlot
	if use.Commands+use.Scripts == 0 {
		return
	}
	a.say("node %s: since its start, %s and %s used keys of several slots; give such keys one {tag}", Label(n),
		cli.Count(use.Commands, "command", "commands"), cli.Count(use.Scripts, "script", "scripts"))
	for _, e := range use.Examples {
		a.say("  %s  %s  from %s", cli.UTC(time.UnixMilli(e.AtMS)),
			strings.Join(slices.Concat([]string{e.Command}, e.Keys), " "), e.Client)
	}
}
