package facts

// SplitPhase says how far a split has progressed.
type SplitPhase string

const (
	// SplitPreparing means that clients are still sent to the old shard.
	SplitPreparing SplitPhase = "preparing"
	// SplitSaving means that both shards serve, and the new one's first snapshots are written.
	SplitSaving SplitPhase = "saving"
)

// Split describes the split that is under way. The zero value means that there is none.
type Split struct {
	From, To   uint16 // group numbers
	Slots      SlotRange
	Phase      SplitPhase
	WaitingFor string
}
