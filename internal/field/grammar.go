package field

// Grammar says how a path or a filter is read. Each stored one keeps the grammar under which it was
// set, so the results of a grammar must never change.
type Grammar uint8

const (
	// Original splits a path at each dot, and looks only into objects.
	Original Grammar = iota
	// Revised came with feature level 4. It has quotes, indexes and a leading dot, and unwraps
	// JSON.
	Revised
)

// Difference says how far the two grammars disagree about a text.
type Difference uint8

const (
	// Same means that the grammars agree about all entries.
	Same Difference = iota
	// Wider means that Revised also finds values in wrapped JSON (see Unwrap).
	Wider
	// Other means that Original refuses the text, or reads something else from it.
	Other
)

// Grammar returns the oldest grammar that reads a text with this difference as Revised does.
func (d Difference) Grammar() Grammar {
	if d == Same {
		return Original
	}
	return Revised
}
