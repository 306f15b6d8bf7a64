package machine

import "github.com/streamd/streamd/stream"

// Any read of a bundled entry may panic with an Abort. The executor then rolls the op, query or
// piece back, loads the block, and runs it again. So code that reads entries follows three rules:
//
//   - It changes a key only after WillChange.
//   - Its state outside of keys is valid at each read, or StreamSpec.Aborted resets it.
//   - StreamSpec.Govern and Resume read nothing, because any lookup may call them.

// Abort is the panic of a read that does not wait for the disk.
type Abort struct{ Cause error }

// CauseOfAbort returns the cause of a recovered Abort. It panics again with any other value.
func CauseOfAbort(recovered any) error {
	abort, ok := recovered.(Abort)
	if !ok && recovered != nil {
		panic(recovered)
	}
	return abort.Cause
}

// ReadMode says what a read does if its block is not in memory.
type ReadMode uint8

const (
	// ReadAlways is for reads that a result depends on.
	ReadAlways ReadMode = iota
	// ReadIfLoaded skips a read whose block is not in memory.
	ReadIfLoaded
	// ReadIfPossible skips it too, but an attempt is then repeated with all skipped blocks that are
	// not damaged.
	ReadIfPossible
)

// Reader is a Source that can abort reads.
type Reader interface {
	stream.Source
	SetMode(ReadMode) (before ReadMode)
}

// Read calls read, which reads s and changes nothing. It reports whether read ran to completion.
// The state must not depend on the result.
func (mode ReadMode) Read(s *stream.Stream, read func()) (done bool) {
	r, ok := s.Source().(Reader)
	if !ok {
		read()
		return true
	}
	before := r.SetMode(mode)
	defer func() {
		r.SetMode(before)
		if !done {
			_ = CauseOfAbort(recover())
		}
	}()
	read()
	return true
}

// Aborted cleans up after an Abort. Call Rollback next.
func (m *Machine) Aborted() {
	m.NoTouch, m.MayRead, m.Reader, m.holds.applying = false, nil, nil, 0
	streams().Aborted(m)
}

// Needs says whether an op may have to wait for the disk.
type Needs uint8

const (
	// NeedsUnknown means that the op has to run as an attempt.
	NeedsUnknown Needs = iota
	// NeedsLoaded means that all blocks for the op are in memory, if it runs next.
	NeedsLoaded
	// NeedsNothing means that the op reads no bundle, even after other such ops.
	NeedsNothing
)

// readsEntries has the results of ReadsEntries. Register adds the kinds of streams.
var readsEntries = [NumKinds]bool{Dump: true, Restore: true, Place: true, StreamRewrite: true}

// ReadsEntries reports whether ops of this kind may read entries of streams.
func (k Kind) ReadsEntries() bool { return readsEntries[k] }

// MovesEntries reports whether ops of this kind may change the Needs of later ops without reading.
func (k Kind) MovesEntries() bool {
	return k == Rename || k == Copy || k == Move || k == SwapDB || k == StreamBundle || k == Place
}

// NeedsOf predicts whether op reads the disk at nowMS, so that frequent ops need no savepoint. It
// returns NeedsUnknown if in doubt.
func (m *Machine) NeedsOf(op *Op, nowMS int64) Needs {
	switch {
	case !op.Kind.ReadsEntries(), op.Kind == Restore && op.Flags&RestoreJoin == 0:
		return NeedsNothing
	case !op.Kind.Writes() || op.Err != nil || op.DB >= len(m.dbs):
		return NeedsUnknown
	}
	m.readMS = 0
	return streams().Needs(m, op, nowMS)
}

// FrameNeedsNothing reports whether Replay of a frame reads no bundle.
func (m *Machine) FrameNeedsNothing(frame []byte) bool {
	for op := &m.replay; len(frame) > 0; {
		rest, err := DecodeOp(frame, op)
		if err != nil || op.Kind.MovesEntries() && len(rest) > 0 || m.NeedsOf(op, op.ClockMS()) != NeedsNothing {
			return false
		}
		frame = rest
	}
	return true
}

// Replayed returns the op that Replay has decoded last.
func (m *Machine) Replayed() *Op { return &m.replay }

// AskForIDs makes the attempt under way ask for the blocks of all ids that op lists. Otherwise each
// block would take an attempt of its own.
func (m *Machine) AskForIDs(op *Op) {
	if len(op.IDs) <= 2 || !op.Kind.Writes() { // two ids may be a range
		return
	}
	if o := m.StreamAt(op.DB, op.Key); o != nil {
		for _, id := range op.IDs {
			ReadIfPossible.Read(o.Stream, func() { o.Stream.Has(id) })
		}
	}
}

// KeyRef names a key in a way that outlasts a Rollback. The zero value names none.
type KeyRef struct {
	m    *Machine
	home *database
	key  string
}

// LastKey returns the key that was looked up last.
func (m *Machine) LastKey() KeyRef {
	if m.last == nil {
		return KeyRef{}
	}
	return KeyRef{m, m.last.home, m.last.key}
}

// Stream returns the stream at the key if it has bundles, else nil.
func (k KeyRef) Stream() *Object {
	if k.home == nil {
		return nil
	}
	hash := k.m.hash(k.key)
	if o := k.home.keys.bucket(hash).find(hash, []byte(k.key)); o != nil && o.kind == TypeStream && o.Stream.HasBundles() {
		return o
	}
	return nil
}

// Checkpointer is the Found or the Progress of pieces that read entries.
type Checkpointer interface {
	// Checkpoint returns a function that undoes the next piece.
	Checkpoint() (undo func())
}

// Checkpoint returns a function that undoes all calls up to the next Took.
func (p *Pieces) Checkpoint() (undo func()) {
	was := *p
	var inner Checkpointer
	switch {
	case p.Piece.Found != nil:
		inner = p.Piece.Found.(Checkpointer)
	case p.whole.Found != nil:
		inner = p.whole.Found.(Checkpointer)
	case p.Progress != nil:
		inner = p.Progress.(Checkpointer)
	default:
		return func() { *p = was }
	}
	undoInner := inner.Checkpoint()
	return func() {
		*p = was
		undoInner()
	}
}

// InSmallPieces is InPieces for an op whose blocks do not fit into the memory at once.
func (m *Machine) InSmallPieces(op *Op) *Pieces { return m.divide(op, PieceSize/4, 1) }

// AskForBundles makes the attempt under way ask for all blocks of a StreamRewrite. It reports
// whether they are in memory.
func (m *Machine) AskForBundles(op *Op) (loaded bool) {
	o := m.StreamAt(op.DB, op.Key)
	if o == nil {
		return true
	}
	s, loaded := o.Stream, true
	parts := s.Bundles(op.IDs[0])
	if op.Flags&BundleDelayed != 0 {
		parts = s.MergedParts(op.IDs, op.N[BundleMostBytes])
	}
	for b := range parts {
		if !b.Delayed && op.IDs[1].Less(b.First) {
			break
		}
		var d *stream.Directory
		if !ReadIfPossible.Read(s, func() { d = s.Source().Directory(b.Name) }) {
			loaded = false
			continue
		}
		for block := range b.Blocks(d, stream.MinID) {
			if b.Last.Less(block.First) {
				break
			}
			loaded = ReadIfPossible.Read(s, func() { s.Source().Block(d, block.N) }) && loaded
		}
	}
	return loaded
}

// MayAbort reports whether the work under way may be rolled back for lack of a block.
func (m *Machine) MayAbort() bool { return m.saved.on && m.HasBundles() }

// OnRollback adds a step that undoes a change outside of keys. Call it only if MayAbort is true.
func (m *Machine) OnRollback(undo func()) { m.saved.steps = append(m.saved.steps, undo) }

// Guessed marks the summary being built as inexact, so that it is not reused.
func (s *Summary) Guessed() { s.untilMS = 0 }
