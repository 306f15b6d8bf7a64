package room

// MinAskedBytes is the size from which the result of a command asks for its memory.
const MinAskedBytes = 64 << 10

// ResultFits reports whether a process that uses inUse bytes of a limit can allocate size more.
// inUse includes the runtime's own memory, so it may exceed the share that may be live.
func ResultFits(limit, inUse, size int64) bool {
	return limit <= 0 || inUse+size <= limit/100*(temporaryPercent+criticalPercent)
}

// ClearlyNeeded returns the part of the estimated replies of a transaction that has to fit. In
// doubt it runs, because that may be how a full server drains.
func ClearlyNeeded(limit, estimate int64) int64 {
	return estimate - min(estimate/2, limit/100*jobPercent)
}

// ReplicaFits reports whether a follower with that limit can take size bytes beside keys and values
// of `used` bytes, and keep its state. It errs on the safe side of Brink.
func ReplicaFits(limit, used, size int64) bool {
	return limit <= 0 || used+size+minHeadroom/2 <= limit/100*temporaryPercent
}
