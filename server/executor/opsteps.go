package executor

import "github.com/streamd/streamd/server/machine"

// opStep holds the steps that the executor adds for one kind of op.
type opStep struct {
	// before completes an op that has just been parsed. It returns an error if the client may not
	// run the op. The field is nil if there is nothing to do.
	before func(ex *Executor, c *call) error
	// tells is the name of the command if its reply mentions keys that are not among its arguments.
	// The reply then includes only keys that the user may read. For other commands tells is "".
	tells string
	// noKey is set for reads that concern no single key. They count neither as hit nor as miss.
	noKey bool
}

// opSteps has an entry for each kind of op that needs extra steps.
var opSteps = [256]opStep{
	machine.XAdd:        {before: boundDelay},
	machine.XAckAdd:     {before: boundDelay},
	machine.XDelay:      {before: boundDelay},
	machine.XPolicySet:  {before: beforePolicySet},
	machine.XPolicyDel:  {before: permitFormerPolicy},
	machine.Rename:      {before: checkNewName},
	machine.Copy:        {before: checkNewName},
	machine.XRedrive:    {before: permitRedrive},
	machine.Restore:     {before: beforeRestore},
	machine.Sort:        {before: permitSort},
	machine.SortRO:      {before: permitSort},
	machine.XQueues:     {tells: "xqueues", noKey: true},
	machine.XTrace:      {tells: "xtrace"},
	machine.XPolicyList: {noKey: true},
	machine.Keys:        {noKey: true},
	machine.Scan:        {noKey: true},
	machine.RandomKey:   {noKey: true},
	machine.DBSize:      {noKey: true},

	machine.Function:     {before: roomForLibraries},
	machine.FunctionList: {noKey: true},
	machine.FunctionDump: {noKey: true},
}

// boundDelay sets the longest delay that the settings allow for XADD and XDELAY.
func boundDelay(ex *Executor, c *call) error {
	c.op.MaxDelayMS = ex.node.Settings.MaxDelay()
	return nil
}

// beforePolicySet marks an XPOLICY SET as applying to a keyspace with one shard, and checks the
// rights to the policy that it replaces. With several shards, the cluster carries the command out.
func beforePolicySet(ex *Executor, c *call) error {
	c.op.Flags |= machine.PolicyWhole
	return permitFormerPolicy(ex, c)
}

// beforeRestore refuses a key that MIGRATE is about to delete, and logs restored values that had to
// be corrected.
func beforeRestore(ex *Executor, c *call) error {
	op := &c.op
	if err := ex.departures.Refuses(op.DB, string(op.Key)); err != nil {
		return err
	}
	if op.Mended != "" {
		ex.logger.Warn("a restored value was mended", "key", ex.node.Settings.ForLog(string(op.Key)), "has", op.Mended)
	}
	return nil
}
