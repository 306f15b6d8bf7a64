package facts

// Size is an amount of memory and of disk space, in bytes.
type Size struct {
	Memory int64 `json:"memory,omitempty"`
	Disk   int64 `json:"disk,omitempty"`
}

// Room is the capacity of a node, and how much of it is used.
type Room struct {
	Max    Size   `json:"max,omitzero"`     // for all its replicas together; 0: no limit is known
	Shards []Size `json:"shards,omitempty"` // size of its replica of each shard, by shard

	MemoryLimit int64 `json:"memoryLimit,omitempty"` // of its container or machine; 0: unknown
}
