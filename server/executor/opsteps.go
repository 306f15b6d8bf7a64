package executor

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
	"github.com/streamd/streamd/stream"
)

// opStep contains the extra steps that the executor takes for one kind of op. Any of them may be
// nil.
type opStep struct {
	// before completes an op that has just been parsed. It returns an error if the client may not
	// run the op.
	before func(ex *Executor, c *call) error
	// beforePiece repeats the checks for each piece, because a condition that was true when the
	// command arrived may have changed.
	beforePiece func(ex *Executor, p *piecewise, op *machine.Op) error
	// drains reports whether the op runs although memory is full. It decides room.IfDrains.
	drains func(b *backPressure, m *machine.Machine, op *machine.Op) bool
	// target returns the key in another database that the op writes to.
	target func(op *machine.Op) (db int64, key []byte)
	// movesTo returns the key to which the op moves elements. If that key has expired, it has to go
	// first, or the elements would be deleted with it.
	movesTo func(op *machine.Op) []byte
	// condition replaces Op.Awaits for reads of streams, see conditionOf.
	condition func(op *machine.Op, known *line) waitCondition
	// after returns the id after which a blocked read wants entries of its key number i.
	after func(op *machine.Op, i int) stream.ID
	// limited answers a query in place of the machine if the user's permissions are restricted.
	limited func(r *permissions, sh *shard.Shard, s *session.Session, w *resp.Writer)
	// tells is the name of the command if its reply mentions keys that are not among its arguments.
	// The reply then includes only keys that the user may read. For other commands tells is "".
	tells string
	// noKey is set for reads that concern no single key. They count neither as hit nor as miss.
	noKey bool
	// noSources is set if the draft of the op is made from its arguments, not from keys.
	noSources bool
	// reverse reports whether the op reads from newer entries to older ones.
	reverse func(op *machine.Op) bool
	// partialReply is set if the client must get the results of the earlier pieces when a later
	// piece finds a damaged bundle.
	partialReply bool
	// wholeBundles is set if the op reads all blocks of the bundles that it names.
	wholeBundles bool
	// noObstacle is set if the op may break the slot rules, but leaves no obstacle to a split.
	noObstacle bool
}

// opSteps has an entry for each kind of op that needs extra steps.
var opSteps = [machine.NumKinds]opStep{
	machine.XAdd:        {before: boundDelay},
	machine.XAckAdd:     {before: boundDelay, drains: ackAddDrains},
	machine.XDelay:      {before: boundDelay},
	machine.XPolicySet:  {before: beforePolicySet},
	machine.XPolicyDel:  {before: permitFormerPolicy},
	machine.Rename:      {before: checkNewName},
	machine.Copy:        {before: checkNewName, target: copyTarget},
	machine.Move:        {target: moveTarget},
	machine.ListMove:    {movesTo: (*machine.Op).Destination},
	machine.ZMove:       {movesTo: (*machine.Op).Destination},
	machine.XRead:       {condition: readCondition, after: readAfter},
	machine.XReadGroup:  {before: boundDelivery, beforePiece: boundDeliveryOfPiece, condition: groupCondition, partialReply: true},
	machine.XClaim:      {before: boundDelivery},
	machine.XAutoClaim:  {before: boundDelivery},
	machine.XRange:      {reverse: func(op *machine.Op) bool { return op.Flags&machine.RangeReverse != 0 }},
	machine.XSearch:     {reverse: func(*machine.Op) bool { return true }},
	machine.XRedrive:    {before: permitRedrive, beforePiece: permitRedrivePiece, drains: redriveDrains},
	machine.XCorrect:    {before: permitCorrect},
	machine.XNack:       {before: boundFailure, beforePiece: boundFailureOfPiece},
	machine.XDelivery:   {before: boundFailure, beforePiece: boundFailureOfPiece},
	machine.Restore:     {before: beforeRestore, beforePiece: beforeRestorePiece, noSources: true},
	machine.Place:       {before: beforePlace},
	machine.Sort:        {before: permitSort, noObstacle: true},
	machine.SortRO:      {before: permitSort, noObstacle: true},
	machine.XQueues:     {tells: "xqueues", noKey: true},
	machine.XTrace:      {tells: "xtrace"},
	machine.XPolicyList: {before: beforePolicyList, limited: (*permissions).listPolicies, noKey: true},
	machine.Keys:        {noKey: true},
	machine.Scan:        {noKey: true},
	machine.RandomKey:   {noKey: true},
	machine.DBSize:      {noKey: true},

	machine.Dump:         {before: boundDump},
	machine.XDamagedList: {before: listDamage},
	machine.XDamagedDrop: {before: listDamage},
	machine.Function:     {before: roomForLibraries},
	machine.FunctionList: {noKey: true},
	machine.FunctionDump: {noKey: true},

	machine.XGroupCreate:  {drains: startsWorker},
	machine.XGroupAddCons: {drains: startsWorker},
	machine.StreamRewrite: {wholeBundles: true},
}

// boundDelay sets the longest delay that the settings allow for XADD and XDELAY.
func boundDelay(ex *Executor, c *call) error {
	c.op.MaxDelayMS = ex.node.Settings.MaxDelay()
	return nil
}

// beforePolicySet marks an XPOLICY SET as applying to a keyspace with one shard, and checks the
// user's permissions for the policy that it replaces. With several shards, the cluster carries the
// command out.
func beforePolicySet(ex *Executor, c *call) error {
	if !ex.slots.simulated(ex.node.Topology.Load()) {
		c.op.Flags |= machine.PolicyWhole
	}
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
		ex.logger.Warn("a restored value was inconsistent and has been repaired",
			"key", ex.node.Settings.ForLog(string(op.Key)), "has", op.Mended)
	}
	return nil
}

// beforeRestorePiece refuses a key that a MIGRATE has reserved meanwhile, and lets the TTL count
// from now.
func beforeRestorePiece(ex *Executor, p *piecewise, op *machine.Op) error {
	if err := ex.departures.Refuses(op.DB, string(op.Key)); err != nil {
		return err
	}
	if err := ex.slots.checkLateRestore(op); err != nil {
		return err
	}
	op.AtMS = p.shard.Stamp(op.Kind, ex.nowMS)
	return command.ResolveRelative(op, p.spec.Name)
}

func permitRedrivePiece(ex *Executor, p *piecewise, op *machine.Op) error {
	return ex.permissions.permitTargets(p.s, p.spec, p.shard, op)
}

func copyTarget(op *machine.Op) (db int64, key []byte) {
	return op.N[machine.TargetDB], op.Destination()
}

func moveTarget(op *machine.Op) (db int64, key []byte) { return op.N[machine.TargetDB], op.Key }

func readCondition(op *machine.Op, _ *line) waitCondition {
	return waitCondition{kind: "stream", minIdleMS: -1, filters: op.Filter != nil}
}

func groupCondition(op *machine.Op, known *line) waitCondition {
	return waitCondition{group: text(known.condition.group, op.Group), minIdleMS: max(op.N[machine.ReadClaimMS], -1)}
}

func readAfter(op *machine.Op, i int) stream.ID {
	if i < len(op.Marks) && op.Marks[i] != 0 { // '+' waits for any entry
		return stream.MinID
	}
	return op.IDs[i]
}
