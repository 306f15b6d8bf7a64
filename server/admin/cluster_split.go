package admin

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// SplitCheck is the reply of CLUSTER SPLITCHECK, as JSON. Without a range of slots, only SlotRules
// and CrossSlot are set.
type SplitCheck struct {
	Shard     int   `json:"shard"` // number of the shard
	SlotRules bool  `json:"slot_rules"`
	Keys      int64 `json:"keys"`       // in the range
	Bytes     int64 `json:"bytes"`      // memory of the keys in the range
	DiskBytes int64 `json:"disk_bytes"` // size of their entries in bundles
	ShardKeys int64 `json:"shard_keys"`
	PauseMS   int64 `json:"pause_ms"` // an estimate

	Obstacles    []session.Obstacle `json:"obstacles"` // the first hundred of the whole shard
	NumObstacles int64              `json:"num_obstacles"`
	CrossSlot    CrossSlotUse       `json:"crossslot"`
}

// CrossSlotUse lists the commands and scripts with keys of several slots that one node has seen.
type CrossSlotUse struct {
	Commands     int64                      `json:"commands"`
	Scripts      int64                      `json:"scripts"`
	LastScriptMS int64                      `json:"last_script_ms"`
	Examples     []session.CrossSlotExample `json:"examples"`
}

// ClusterStatusSplit is the split under way. From and To are the numbers of the shards.
type ClusterStatusSplit struct {
	From       int    `json:"from"`
	To         int    `json:"to"`
	Slots      string `json:"slots"`
	Phase      string `json:"phase"`
	WaitingFor string `json:"waiting_for"`
}

// The pause of a split takes some round trips of Raft, and a walk over all keys of the shard.
const (
	minPauseMS     = 50
	keysPerPauseMS = 2000
)

// splitRows are the commands that split a shard, or prepare for that.
func splitRows() []command.Spec {
	rows := []command.Spec{
		{
			Name:       "cluster|slotrules",
			Arity:      3,
			Args:       "<ON | OFF>",
			Local:      clusterSlotRules,
			AtLeaderOf: func([][]byte) int { return 0 },
			Summary:    "Turns the slot rules of a sharded cluster on or off, before the first split.",
		},
		{
			Name:    "cluster|split",
			Arity:   -4,
			Args:    "first-slot last-slot [FORCE]",
			Local:   clusterSplit,
			Summary: "Gives a range of slots a shard of its own, and returns its number.",
		},
		{
			Name:       "cluster|splitcheck",
			Arity:      -2,
			Args:       "[first-slot last-slot]",
			Local:      clusterSplitCheck,
			AtLeaderOf: firstSlot,
			Tips:       []string{"nondeterministic_output"},
			Summary:    "Returns the obstacles to a split and the size of a range of slots, as JSON.",
		},
	}
	for i := range rows {
		r := &rows[i]
		r.Flags = command.Admin | command.Stale | command.NoAsyncLoading | command.NoScript | command.NoMulti
		r.Since, r.Complexity, r.Local = "0.4.0", "O(N) for N keys", clustered(unlessFixed(r.Local))
	}
	return rows
}

// rangeArgs reads the first and the last slot of a range.
func rangeArgs(first, last []byte) (r slots.Range, err error) {
	if r.First, err = slotArg(first); err != nil {
		return r, err
	}
	if r.Last, err = slotArg(last); err == nil && r.First > r.Last {
		err = resp.Error(fmt.Sprintf("ERR start slot number %d is greater than end slot number %d", r.First, r.Last))
	}
	return r, err
}

// firstSlot returns the first slot that CLUSTER SPLITCHECK names, -1 without a valid range.
func firstSlot(args [][]byte) int {
	if len(args) == 4 {
		if r, err := rangeArgs(args[2], args[3]); err == nil {
			return r.First
		}
	}
	return -1
}

// unlessFailed returns answer, or a function that writes err if that is not nil.
func unlessFailed(err error, answer func(*resp.Writer)) func(*resp.Writer) {
	if err != nil {
		return func(w *resp.Writer) { w.Error(session.ActionError(err)) }
	}
	return answer
}

func clusterSlotRules(c *command.Ctx) {
	t, on, surveyor := topology(c), resp.Is(c.Args[2], "ON"), c.Node.Surveyor
	var op machine.Op
	machine.SlotRulesOp(&op, on)
	switch {
	case !on && !resp.Is(c.Args[2], "OFF"):
		c.W.Error(resp.ErrSyntax)
	case !t.Whole() && on:
		c.W.OK()
	case !t.Whole():
		c.W.Error(session.ErrRulesStay)
	case on && t.Behind() && t.MayLog(op.Level()) != nil:
		c.W.Error(t.MayLog(op.Level()))
	default:
		c.Later = func(ctx context.Context) func(*resp.Writer) {
			return unlessFailed(surveyor.SetSlotRules(ctx, on), (*resp.Writer).OK)
		}
	}
}

func clusterSplit(c *command.Ctx) {
	r, err := rangeArgs(c.Args[2], c.Args[3])
	force := len(c.Args) == 5 && resp.Is(c.Args[4], "FORCE")
	actions, joined := c.Node.Actions.(session.SplitActions)
	switch {
	case err != nil:
		c.W.Error(err)
	case len(c.Args) > 4 && !force:
		c.W.Error(resp.ErrSyntax)
	case !joined:
		c.W.Error(errNotJoined)
	default:
		c.Later = func(ctx context.Context) func(*resp.Writer) {
			number, err := actions.Split(ctx, r.First, r.Last, force)
			return unlessFailed(err, func(w *resp.Writer) { w.Int(int64(number)) })
		}
	}
}

func clusterSplitCheck(c *command.Ctx) {
	t, n := topology(c), c.Node
	if len(c.Args) == 2 {
		SplitCheck{}.write(c.W, n)
		return
	}
	if len(c.Args) != 4 {
		c.W.Error(command.WrongArity(c.Spec.Name))
		return
	}
	r, err := rangeArgs(c.Args[2], c.Args[3])
	if err != nil {
		c.W.Error(err)
		return
	}
	at := t.ShardOf(r.First) // the gate has found the shard
	if !t.Shards[at].SlotSet().Covers(r) {
		c.W.Error(resp.Error("ERR cannot split: the slots are in several shards"))
		return
	}
	c.Later = func(ctx context.Context) func(*resp.Writer) {
		found, err := n.Surveyor.Survey(ctx, at, r)
		check := SplitCheck{
			Shard: at + 1, Keys: found.Size.Keys, Bytes: found.Size.Bytes, DiskBytes: found.Size.DiskBytes,
			ShardKeys: found.ShardKeys, PauseMS: minPauseMS + found.ShardKeys/keysPerPauseMS,
			Obstacles: found.Obstacles, NumObstacles: found.NumObstacles,
		}
		return unlessFailed(err, func(w *resp.Writer) { check.write(w, n) })
	}
}

// write adds what the node has counted, and writes the reply.
func (check SplitCheck) write(w *resp.Writer, n *session.Node) {
	check.SlotRules = n.OneDatabase()
	check.Obstacles = append([]session.Obstacle{}, check.Obstacles...) // [] rather than null
	check.CrossSlot = CrossSlotUse{
		Commands: n.Stats.CrossSlotCommands, Scripts: n.Stats.CrossSlotScripts, LastScriptMS: n.CrossSlot.LastScriptMS,
		Examples: append([]session.CrossSlotExample{}, n.CrossSlot.Examples...),
	}
	text, err := json.Marshal(check)
	unlessFailed(err, func(w *resp.Writer) { w.Bulk(text) })(w)
}

// splitStatus returns the split under way, or nil.
func splitStatus(t *session.Topology) *ClusterStatusSplit {
	if !t.Splitting() {
		return nil
	}
	s := &t.Split
	return &ClusterStatusSplit{
		From:       int(s.From),
		To:         int(s.To),
		Slots:      slotRange(s.Slots),
		Phase:      string(s.Phase),
		WaitingFor: s.WaitingFor,
	}
}
