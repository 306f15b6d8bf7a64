package machine

// Backlog describes the timed work of a stream while more is due than one op can do. Only the node
// that orders the log has it, and it is not part of the state.
type Backlog struct {
	SinceMS int64 // time of the first op that left work undone
	LastMS  int64 // time of the latest op that left work undone
	Entries int64 // entries ever added, delayed or skipped, as of SinceMS
}
