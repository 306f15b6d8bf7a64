package shard

import "github.com/streamd/streamd/server/machine"

// ChangedKey names a key that has changed.
type ChangedKey struct {
	DB  int
	Key string
}

// ChangeSet collects what changes in shards, for a client that copies them to another server.
// Unlike CLIENT TRACKING it includes deliveries and acknowledgements. An op without a key counts as
// a change of the key "".
type ChangeSet struct {
	Keys map[ChangedKey]struct{}
	All  bool // any key may have changed; Keys is empty

	sizeBytes int
}

const (
	// maxChangedBytes bounds the memory of a ChangeSet whose client does not read it.
	maxChangedBytes = 64 << 20
	// changedKeyBytes is the memory that a key takes besides its name.
	changedKeyBytes = 64
)

// Add notes a change of a key.
func (c *ChangeSet) Add(db int, key []byte) {
	if _, known := c.Keys[ChangedKey{db, string(key)}]; known || c.All {
		return
	}
	c.sizeBytes += changedKeyBytes + len(key)
	if c.sizeBytes > maxChangedBytes {
		c.AddAll()
		return
	}
	if c.Keys == nil {
		c.Keys = map[ChangedKey]struct{}{}
	}
	c.Keys[ChangedKey{db, string(key)}] = struct{}{}
}

// addOp notes the keys in which op may have changed groups, because observers are not notified of
// such changes. The machine's observer has to add all other keys.
func (c *ChangeSet) addOp(op *machine.Op) {
	if !op.Kind.Has(machine.ReadsStreams) {
		c.Add(op.DB, op.Key)
		return
	}
	for _, key := range op.Args {
		c.Add(op.DB, key)
	}
}

// AddAll notes that any key may have changed.
func (c *ChangeSet) AddAll() { *c = ChangeSet{All: true} }

// Empty reports whether nothing has changed.
func (c *ChangeSet) Empty() bool { return !c.All && len(c.Keys) == 0 }
