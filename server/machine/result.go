package machine

// Result tells what an op did.
type Result uint8

const (
	// Changed: state changed, so the op belongs in the log.
	Changed Result = 1 << iota
	// Refused: an error was answered and nothing changed.
	Refused
	// Empty: a command that may block had nothing to serve; nothing was written to the reply.
	// Together with Changed when the op created a consumer or touched its seen-time.
	Empty
	// Quiet: what changed are times and delivery counts only. It is logged, but is no change that a
	// snapshot is due for.
	Quiet
	// Lapsed: a value was to be set whose deadline has passed. It counts as a key that expired.
	Lapsed
)
