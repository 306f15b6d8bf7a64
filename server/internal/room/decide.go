package room

// Limit is what a server runs out of.
type Limit uint8

// The Limits.
const (
	MaxMemory Limit = iota // the setting
	Container              // the memory of the process, or of its shard's majority
	DiskSpace
)

// Caller says how a command comes to run.
type Caller uint8

// The Callers.
const (
	Plain       Caller = iota
	Transaction        // EXEC runs only if each of its commands may
	Script             // its first write; for the others see Role
	Woken              // it was admitted, and has waited for a key
)

// Verdict says whether work may go on.
type Verdict uint8

const (
	// Runs puts no condition on the work.
	Runs Verdict = iota
	// Bounded work goes on within an allowance.
	Bounded
	// Stops means that a command is refused, timed work waits, and spare data is deleted.
	Stops
)

// The other Verdicts are sets of checks of the data. A command runs if it passes one of them.
const (
	IfDrains      Verdict = 4 << iota // it frees about as much as it takes, or starts a worker
	IfListBacklog                     // lists have a backlog, and pops have freed the memory
	IfAcks                            // its transaction acknowledges an entry
	IfUnbundled                       // the server is a node of a cluster, and has no bundles
	IfLastRoom                        // it fits into the end of the log's last segment
)

// Decide returns what work may do while a limit is at a stage.
func Decide(w Work, s Stage, l Limit, c Caller) Verdict {
	switch {
	case w >= Finished && w <= Replies:
		return ownWork(w, s, l)
	case s < Full || w == Reads:
		return Runs
	case l == DiskSpace:
		return commandOnDisk(w, s, c)
	}
	return commandInMemory(w, s, l, c)
}

func commandInMemory(w Work, s Stage, l Limit, c Caller) Verdict {
	switch {
	case c == Woken:
		return Runs
	case w == Deliveries && s == Critical && l == Container:
		return Bounded
	case w == Deliveries, w == Changes, w == Acks, w == Deletions:
		return Runs
	case c == Plain && (w == Redrives || w == Results || w == Starts):
		return IfDrains
	case l == MaxMemory: // as in Redis
		return Stops
	case c == Script && w == Moves: // BullMQ's workers begin with one
		return Runs
	case c != Script && (w == Records || w == Moves || w == Subscriptions):
		return IfListBacklog
	}
	return Stops
}

func commandOnDisk(w Work, s Stage, c Caller) Verdict {
	switch {
	case w == Buffers, w == Subscriptions:
		return Runs
	case s == Critical && c == Plain && (w == Acks || w == Deletions):
		return IfLastRoom
	case s == Critical:
		return Stops
	case w != Additions && w != Redrives && w != Results && w != Records:
		return Runs
	case s == Overfull:
		return Stops
	case w == Results:
		return Runs
	case w == Records && c == Plain: // a script could go on to add jobs
		return IfUnbundled
	case w == Records && c == Transaction:
		return IfUnbundled | IfAcks
	case c == Transaction:
		return IfAcks
	}
	return Stops
}

// ownRules has the stage from which each verdict holds for the server's own work.
var ownRules = [...]struct{ memoryBounds, memoryStops, diskBounds, diskStops Stage }{
	Finished: {never, Crowded, Tight, never}, // for the disk, see Payment
	History:  {never, Tight, never, never},
	OldLog:   {never, never, never, Tight},
	Letters:  {Overfull, never, never, Critical},
	Replies:  {Tight, Critical, never, never},
}

func ownWork(w Work, s Stage, l Limit) Verdict {
	r := &ownRules[w]
	bounds, stops := r.memoryBounds, r.memoryStops
	if l == DiskSpace {
		bounds, stops = r.diskBounds, r.diskStops
	}
	switch {
	case s >= stops:
		return Stops
	case s >= bounds:
		return Bounded
	}
	return Runs
}

// InMemory is Decide for Plain work in a Container.
func (w Work) InMemory(s Stage) Verdict { return Decide(w, s, Container, Plain) }

// OnDisk is Decide for Plain work and DiskSpace.
func (w Work) OnDisk(s Stage) Verdict { return Decide(w, s, DiskSpace, Plain) }
