package room

import (
	"math"
	"time"
)

// OutputStage returns the stage for `output` bytes of unsent replies, while all reservations take
// `reserved` bytes. Output is Tight once it takes a fifth of its room, because each connection may
// still add to it. It is Critical if it leaves next to nothing, and less than it takes.
func (b Budget) OutputStage(output, reserved int64) Stage {
	switch free := max(b.TemporaryBytes-reserved, 0); {
	case b.Limit == 0 || output <= free/4:
		return Ample
	case output <= free || free > b.lastOutputBytes():
		return Tight
	}
	return Critical
}

// lastOutputBytes returns the part of TemporaryBytes that output must leave free. It is more in a
// small process, whose runtime needs about as much as that of a large one.
func (b Budget) lastOutputBytes() int64 {
	runtimeBytes := min(minHeadroom/2, b.Limit/4) - b.Limit/100*(100-temporaryPercent)
	return max(b.Limit/100*criticalPercent, runtimeBytes)
}

// minStall is a pause that any reader may make.
const minStall = 250 * time.Millisecond

// MaxStall returns for how long a reader may take nothing while others lack memory. Nobody knows how
// much deleted data an image retains, but it is among the live bytes that are not keys and values.
// The smaller their share, the less a disconnection can gain, and the longer a reader may stall.
func (p Process) MaxStall() time.Duration {
	other := max(p.Live-p.Data, p.Limit/100, 1)
	return minStall * time.Duration(max(p.Data/other, 1))
}

// minReplyBytes is what a delivery may copy however full the process is.
const minReplyBytes = 64 << 10

// ReplyBytes returns how many bytes of entries a delivery may copy. It gets a quarter of the room
// below the stage Critical, because its buffer is copied as it grows.
func (b Budget) ReplyBytes(reserved int64) int64 {
	if b.Limit == 0 {
		return math.MaxInt64
	}
	return max((b.TemporaryBytes-reserved-b.Limit/100*criticalPercent)/4, minReplyBytes)
}
