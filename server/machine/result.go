package machine

// Result describes what an op did.
type Result uint8

const (
	// Changed: state changed, so the op belongs in the log.
	Changed Result = 1 << iota
	// Refused: an error was answered and nothing changed.
	Refused
	// Empty: a command that may block had nothing to serve; nothing was written to the reply.
	// Together with Changed when the op created a consumer or touched its seen-time.
	Empty
	// Quiet: only times and delivery counts changed. The op is logged, but does not count towards
	// the next snapshot.
	Quiet
	// Lapsed: the op was to set a value whose deadline has passed. This counts as an expired key.
	Lapsed
)
