package follow

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/set"
	"github.com/streamd/streamd/server/shard"
)

// Applier applies the changes of another server, the source, to a shard. The caller holds the
// executor's lock.
type Applier struct {
	Shard *shard.Shard
	Table *command.Table
	// Publish sends a message of the source to the subscribers on this server. It is nil if nobody
	// listens.
	Publish func(channel, message []byte, sharded bool)
	Left    Left
	// ShardOf returns the index of the shard that has a key; nil: there is only one shard.
	ShardOf func(key []byte) int

	keys [][]byte
	op   machine.Op
	w    resp.Writer
}

// Key adds a key of a snapshot, or a part of one. draft is what Ahead has returned for it.
func (a *Applier) Key(p *rdb.Part, draft *machine.Draft, nowMS int64) {
	if p.Expected > 0 && a.ShardOf == nil {
		a.Shard.Machine.Expect(p.DB, p.Expected)
	}
	if !a.has(p.Key) {
		return
	}
	if a.ShardOf != nil && p.DB != 0 {
		a.Left.key(p.DB, p.Key, errDatabase.Error(), false)
		return
	}
	if p.Skipped != "" {
		a.Left.key(p.DB, p.Key, p.Skipped, rdb.OfModule(p.Skipped))
		return
	}
	keyOp(&a.op, p)
	if !rdb.IsString(p.Payload) {
		a.op.Draft = draft
	}
	if err := a.propose(nowMS); err != nil {
		a.Left.key(p.DB, p.Key, err.Error(), machine.Unusable(err.Error()))
		return
	}
	if p.Rest != nil {
		a.placeRest(p, nowMS)
	}
	if p.Blessed && (!p.Joins || p.Rest != nil && a.Shard.Machine.Has(p.DB, p.Key)) {
		a.Command(p.DB, [][]byte{[]byte("BLESS"), []byte("SET"), p.Key, []byte("NO-EVICT")}, nowMS)
	}
}

// Ahead reads the value of a key, and returns its draft. It repairs the payload of p if necessary.
// It needs no lock, and may run concurrently with the other methods.
func (a *Applier) Ahead(p *rdb.Part, r *machine.Restorer) machine.Draft {
	if p.Skipped != "" || rdb.IsString(p.Payload) || !a.has(p.Key) {
		return machine.Draft{}
	}
	p.Payload = rdb.Recount(p.Payload)
	return r.Draft(p.Payload, p.Joins)
}

// Command carries out a command in a database.
func (a *Applier) Command(db int, args [][]byte, nowMS int64) {
	spec, err := a.Table.Find(args)
	a.keys = a.keys[:0]
	if err == nil && a.ShardOf != nil {
		a.keys, err = spec.KeysOf(args, a.keys)
	}
	if err == nil && (len(a.keys) == 0 || slices.ContainsFunc(a.keys, a.has)) {
		err = a.command(spec, db, args, nowMS)
	}
	if err != nil && a.answersFor(a.keys) {
		a.Left.command(db, args, err)
	}
}

func (a *Applier) command(spec *command.Spec, db int, args [][]byte, nowMS int64) error {
	if spec.Parse == nil {
		return a.other(spec, args)
	}
	if size := sizeOf(args); size > a.Shard.MaxCommand() {
		return fmt.Errorf("its %d bytes are more than the log takes at once", size)
	}
	op := &a.op
	op.Reset()
	op.Copied = true
	if _, err := spec.Parse(args, op); err != nil {
		return err
	}
	switch {
	case op.Err != nil:
		return op.Err
	case !op.Kind.Writes():
		return nil // PFCOUNT has only cached its result in the source
	case op.Kind == machine.Function && a.ShardOf != nil:
		return nil // the cluster has it already, see LibraryChange
	case op.Kind == machine.XAdd && op.Flags&(machine.AddAutoID|machine.AddAutoSeq) != 0:
		return nil // a duplicate of an idempotent XADD; every other XADD comes with its id
	}
	op.DB, op.AtMS = db, nowMS
	if a.ShardOf != nil {
		if err := a.narrow(op); err != nil {
			return err
		}
	}
	if err := command.ResolveRelative(op, spec.Name); err != nil {
		return err
	}
	if members := set.Renewed(a.Shard.Machine, op, nowMS); members != nil {
		persist := machine.Op{Logged: machine.Logged{
			Kind: machine.SExpire, Flags: machine.ElementsPersist, DB: db, Key: op.Key, Args: members,
		}}
		a.Shard.Propose(&persist, nil, nowMS)
	}
	return a.propose(nowMS)
}

func sizeOf(args [][]byte) (n int) {
	for _, arg := range args {
		n += len(arg)
	}
	return n
}

// other carries out a command that changes no keys.
func (a *Applier) other(spec *command.Spec, args [][]byte) error {
	switch spec.Name {
	case "publish", "spublish":
		if a.Publish != nil && a.answersFor(a.keys) {
			a.Publish(args[1], args[2], spec.Name == "spublish")
		}
		return nil
	case "script|load", "script|flush":
		return nil
	}
	return fmt.Errorf("%s is not copied", bytes.ToUpper([]byte(spec.Name)))
}

// propose carries out a.op, and returns the error that it answers.
func (a *Applier) propose(nowMS int64) error {
	a.w.Buf = a.w.Buf[:0]
	if a.Shard.Propose(&a.op, &a.w, a.before(nowMS))&machine.Refused != 0 {
		return a.w.LastError
	}
	return nil
}

// before returns the time at which a.op is carried out. This is nowMS, or just before the earliest
// deadline that has passed, because only the source may expire a key. Stream ops always get nowMS:
// they check no deadline, and they record the time as the start of a delivery.
func (a *Applier) before(nowMS int64) int64 {
	op, m := &a.op, a.Shard.Machine
	if op.Kind <= machine.XIdmpRecord {
		return nowMS
	}
	if deadline := op.DeadlineMS(); deadline > 0 {
		nowMS = min(nowMS, deadline-1)
	}
	if op.DB < m.Databases() && !m.AnyExpired(op.DB, nowMS) && op.Kind != machine.Copy && op.Kind != machine.Move {
		return nowMS
	}
	if due, some := m.NextExpiry(); some {
		nowMS = min(nowMS, due-1)
	}
	return nowMS
}

// Source notes where the keys come from, and how far the copy has progressed.
func (a *Applier) Source(s machine.Source, nowMS int64) {
	before := a.Shard.Machine.Source()
	if s.Addr != "" {
		s.Left = a.Left.Count
		if a.Shard.Level >= 4 {
			s.Unusable = a.Left.Unusable
		}
	}
	if s == before {
		return
	}
	machine.SourceOp(&a.op, &before, &s)
	a.Shard.Propose(&a.op, nil, nowMS)
}

// Clear deletes all keys, before a snapshot replaces them.
func (a *Applier) Clear(nowMS int64) {
	a.op.Reset()
	a.op.Kind = machine.FlushAll
	a.Shard.Propose(&a.op, nil, nowMS)
}
