package room

import (
	"math"
	"slices"
)

// Voter is the node of a voting replica, as the shard's leader sees it.
type Voter struct {
	Limit int64 // see Process
	// Extra is the size of its shards that the leader's node lacks, less the size of those that only
	// the leader's node has.
	Extra int64
}

// MajorityLimit returns the Limit at which the leader's node would be as full as the fullest node
// of the roomiest majority. It is 0 if that is unknown, or if the leader is the only voter.
func MajorityLimit(followers []Voter) int64 {
	var limits []int64
	for _, v := range followers {
		if v.Limit > 0 {
			limits = append(limits, max(v.Limit-v.Extra/dataPercent*100, 1))
		}
	}
	minority := len(followers) / 2
	if len(limits) <= minority {
		return 0
	}
	slices.Sort(limits)
	return limits[minority]
}

// Within returns the budget of a follower with another limit, which has the same data but no
// reservations.
func (p Process) Within(limit int64) Budget {
	p.Limit = limit
	p.Live -= p.Reserved
	return p.Budget(p.Data)
}

// Brink returns the resident size above which the system is about to kill a process, and the size
// to which a collection must then bring it. Neither lies below the garbage collector's limit.
func Brink(limit int64) (above, backTo int64) {
	if limit <= 0 {
		return math.MaxInt64, math.MaxInt64
	}
	margin := min(limit/12, minHeadroom/2+limit/50) // for the kernel, and for the next allocation
	return limit - margin, limit - margin/5*6
}
