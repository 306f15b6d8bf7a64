package queue

// growStack gives a new goroutine a stack of 8 KiB in one step. Otherwise the stack doubles several
// times deep inside encoding/json or go-redis, and each time the runtime adjusts all frames. That
// costs more than a small job.
//
//go:noinline
func growStack() {
	var frame [5 << 10]byte
	useFrame(frame[:0])
}

//go:noinline
func useFrame([]byte) {}
