package shard

// CostBytes returns an upper bound for the bytes that a command takes in a frame: the size of its
// arguments plus the overhead of their encoding.
func CostBytes(args [][]byte) int {
	total := 64 * len(args)
	for _, arg := range args {
		total += len(arg)
	}
	return total
}
