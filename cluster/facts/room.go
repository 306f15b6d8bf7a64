package facts

// Size is an amount of memory and of disk space, in bytes.
type Size struct {
	Memory int64 `json:"memory,omitempty"`
	Disk   int64 `json:"disk,omitempty"`
}

// Room says how much a node can hold, and how much it holds.
type Room struct {
	Max    Size   `json:"max,omitzero"`     // for all its replicas together; 0: no limit is known
	Shards []Size `json:"shards,omitempty"` // its replica of each shard, in their order
}
