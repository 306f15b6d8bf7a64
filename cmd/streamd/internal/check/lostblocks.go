package check

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cmd/streamd/internal/restore"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/stream"
)

// loss counts the entries that a repair drops from one stream.
type loss struct {
	DB      int
	Key     string
	Entries int64
}

// replay applies a log, and drops each lost block when an op needs it.
type replay struct {
	state   *machine.Machine
	Losses  []loss
	Refused int64       // logged ops that fail without the lost entries
	Aside   []aof.Aside // undoes the repair
}

// dropLostBlocks replays an intact log that needs unreadable blocks of bundles. It gives up the
// entries of those blocks, and keeps all other changes. With write, the result replaces the log.
func dropLostBlocks(dir string, write bool) (r replay, err error) {
	files, err := bundles.Open(aof.OS(), dir, bundles.Options{Offline: true, ReadOnly: !write})
	if err != nil {
		return r, err
	}
	defer files.Close()
	log, err := aof.Check(dir, aof.OS(), &aof.Visitor{
		Always: true,
		Begin: func() {
			r = replay{state: machine.New(1)}
			r.state.UseBundles(files.Source())
		},
		Restore: func(from io.Reader, _ uint64) error { return r.state.Restore(from) },
		Apply:   func(ops []byte, _ uint64) error { return r.frame(ops) },
	})
	if err == nil && len(log.Damage) > 0 {
		err = &log.Damage[0]
	}
	if err != nil || !write {
		return r, err
	}
	if err := files.Flush(context.Background()); err != nil {
		return r, err
	}
	r.Aside, err = aof.Supersede(dir, aof.OS(), log.LastIndex+1, func(w io.Writer) error {
		return restore.Encode(context.Background(), r.state.Freeze(), w)
	})
	return r, err
}

func (r *replay) frame(ops []byte) error {
	for len(ops) > 0 {
		var op machine.Op
		rest, err := machine.DecodeOp(ops, &op)
		if err == nil {
			err = r.apply(&op, ops[:len(ops)-len(rest)])
		}
		if err != nil {
			return err
		}
		ops = rest
	}
	return nil
}

// apply replays one op, again after each block that it had to drop.
func (r *replay) apply(op *machine.Op, encoded []byte) error {
	for m := r.state; !r.skips(op); {
		m.Savepoint()
		refused := false
		err := bundles.Catch(func() error {
			before := m.Ops()
			refused = m.Replay(encoded) != nil
			if op.Kind == machine.XAckAdd && m.Ops() == before {
				refused = !streams.AddResult(m, op) // the result outlives its lost job
			}
			return nil
		})
		if err == nil {
			m.Release()
			if refused {
				r.Refused++
			}
			return nil
		}
		m.Aborted()
		m.Rollback()
		damage := restore.LostBundle(err)
		if damage == nil {
			return err
		}
		if err := bundles.Catch(func() error { return r.drop(damage, op.AtMS) }); err != nil {
			return err
		}
	}
	return nil
}

// skips reports whether op is a read with NOACK on a stream that has lost entries. Replaying it
// would consume other entries instead, which no consumer has received.
func (r *replay) skips(op *machine.Op) bool {
	return op.Kind == machine.XReadGroup && op.Flags&machine.ReadNoAck != 0 &&
		slices.ContainsFunc(op.Args, func(key []byte) bool { return r.lossOf(op.DB, key) >= 0 })
}

func (r *replay) lossOf(db int, key []byte) int {
	return slices.IndexFunc(r.Losses, func(l loss) bool { return l.DB == db && l.Key == string(key) })
}

// drop does for all streams with a damaged part what XDAMAGED DROP does.
func (r *replay) drop(damage *bundles.DamageError, atMS int64) error {
	var drops []machine.Logged
	for db, o := range r.state.BundledStreams() {
		for b := range o.Stream.AllBundles() {
			if b.Name != damage.Name {
				continue
			}
			drop := machine.Logged{
				Kind:    machine.XDamagedDrop,
				DB:      db,
				AtMS:    atMS,
				Key:     []byte(o.Key()),
				IDs:     []stream.ID{b.First},
				Numbers: []int64{int64(damage.Block)},
			}
			if b.Delayed {
				drop.N[machine.DamagedDelayedParts] = 1
			}
			drops = append(drops, drop)
		}
	}
	err := fmt.Errorf("cannot drop the damaged entries from any stream: %w", damage)
	for _, op := range drops {
		before := r.entriesAt(op.DB, op.Key)
		if r.state.Apply(&machine.Op{Logged: op}, nil)&machine.Changed == 0 {
			continue
		}
		err = nil
		if r.lossOf(op.DB, op.Key) < 0 {
			r.Losses = append(r.Losses, loss{DB: op.DB, Key: string(op.Key)})
		}
		r.Losses[r.lossOf(op.DB, op.Key)].Entries += before - r.entriesAt(op.DB, op.Key)
	}
	return err
}

// entriesAt counts the entries of a stream, and its delayed ones.
func (r *replay) entriesAt(db int, key []byte) int64 {
	s := r.state.StreamAt(db, key).Stream
	return s.Len() + s.NumDelayed()
}
