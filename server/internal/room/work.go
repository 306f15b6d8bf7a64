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

	Subscriptions // the Buffers with which the workers of job libraries start
)

// Answer is what work gets that asks for memory.
type Answer uint8

// The Answers.
const (
	Granted Answer = iota
	Wait           // other work is about to free memory
	Refused
)
