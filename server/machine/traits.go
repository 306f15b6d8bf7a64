package machine

// Traits are properties of a kind of op. They are listed in its row, so that generic code need not
// name single kinds.
type Traits uint8

const (
	// MakesIDs means that the time of the op becomes a part of ids. That time never goes back.
	MakesIDs Traits = 1 << iota
	// KeepsInput means that the op can store Args[0] without a copy, if Op.Owned allows it.
	KeepsInput
	// DeletesKeys means that the op only deletes whole keys, whatever their type.
	DeletesKeys
	// AlwaysTouches means that the query counts as an access to its keys despite CLIENT NO-TOUCH.
	AlwaysTouches
	// ReadsStreams means that the op reads the streams named in Args, and can wait for entries.
	ReadsStreams
	// SetsOptions means that the op can set single options of streams or groups.
	SetsOptions
	// Delivers means that the op gives entries to a consumer, and removes all expired ones first.
	Delivers
)

// Has reports whether the row of the kind has a trait.
func (k Kind) Has(t Traits) bool { return kindTraits[k]&t != 0 }

// Sequel returns the ops that have to be logged right after an op has changed a key.
type Sequel func(m *Machine, db int, key []byte) []*Op

// Sequel returns OpSpec.Sequel of a kind that writes.
func (k Kind) Sequel() Sequel { return opKinds[k].Sequel }

// Seed returns OpSpec.Seed of a kind that writes.
func (k Kind) Seed() func(op *Op, random int64) { return opKinds[k].Seed }
