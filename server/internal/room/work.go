package room

// Work is a class of commands, or of data that the server keeps or adds by itself.
type Work uint8

// The classes of Work.
const (
	Reads      Work = iota // commands that change no data
	Buffers                // commands that take memory, but write nothing to the log
	Additions              // commands that add data
	Redrives               // dead letters go back to their groups
	Results                // a worker replaces a message by its result
	Records                // additions to other types than lists and streams, with which job libraries track jobs
	Starts                 // a worker creates its group or its consumer
	Moves                  // a worker moves elements to another list
	Deliveries             // entries become pending
	Changes                // other writes, which add little or nothing
	Acks                   // acknowledgements; a transaction with one counts as Results on disk
	Deletions              // commands that free room

	Finished // entries stay for KEEP
	History  // events stay for TRACE
	OldLog   // the log stays until the next automatic snapshot, and after it for other nodes
	Letters  // ops add dead letters, results of totals and indexes, see Budget.OpBytes
	Replies  // output waits for slow readers, see Budget.OutputStage

	// No stage bounds the next classes, but only a measurement of the process.
	Registrations // clients keep watched keys, subscriptions, blocked reads and scripts, see SpareBytes
	Copies        // a command builds its result, or copies its arguments or its reply
	Requests      // an input buffer grows
	Committed     // a replica applies what its leader has committed, see Brink
)

// Answer is what work gets that asks for memory.
type Answer uint8

// The Answers.
const (
	Granted Answer = iota
	Wait           // other work is about to free memory
	Refused
)

// Verdict says whether work may go on.
type Verdict uint8

const (
	// Runs puts no condition on the work.
	Runs Verdict = iota
	// Bounded work runs only as far as it frees what it takes, or stays within a small allowance.
	Bounded
	// Stops means that a command is refused, timed work waits, and spare data is deleted.
	Stops
)

// rules has the stage from which each verdict holds.
var rules = [...]struct{ memoryBounds, memoryStops, diskStops Stage }{
	Reads:      {never, never, never},
	Buffers:    {never, Full, never},
	Additions:  {never, Full, Full},
	Redrives:   {Full, never, Full},
	Results:    {Full, never, Overfull},
	Records:    {Full, never, Overfull},
	Starts:     {Full, never, Critical},
	Moves:      {never, Full, Critical},
	Deliveries: {Critical, never, Critical},
	Changes:    {never, never, Critical},
	Acks:       {never, never, never},
	Deletions:  {never, never, never},
	Finished:   {never, Crowded, never}, // for the disk, see Payment
	History:    {never, Tight, never},
	Replies:    {Tight, Critical, never},
	OldLog:     {never, never, Tight},
	Letters:    {Overfull, never, Critical},
}

// InMemory returns the verdict for a stage of the memory.
func (w Work) InMemory(s Stage) Verdict {
	switch r := &rules[w]; {
	case s >= r.memoryStops:
		return Stops
	case s >= r.memoryBounds:
		return Bounded
	}
	return Runs
}

// OnDisk returns the verdict for a stage of the disk.
func (w Work) OnDisk(s Stage) Verdict {
	if s >= rules[w].diskStops {
		return Stops
	}
	return Runs
}
