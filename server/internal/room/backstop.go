package room

import "math"

// BackstopBytes is how much work may take between two measurements of the process.
const BackstopBytes = 256 << 10

// SpareBytes returns what work has to leave of the bytes that ResultFits grants. Only work that ends
// by itself may take the process beyond the collector's limit.
func (w Work) SpareBytes(limit int64) int64 {
	if w == Registrations {
		return limit / 100 * criticalPercent
	}
	return 0
}

// jobPercent is how much scripts that take jobs may add to the stage Critical.
const jobPercent = 2

// lentPercent is how much more they may take of a small process, where minHeadroom exceeds the usual
// share. BullMQ stores results, so its data may have to grow before it shrinks.
const lentPercent = 3

// ScriptDataBytes returns the size of keys and values above which a script that has added to them is
// undone. A script that takes a job may go further, so that other scripts cannot stop the workers.
func (b Budget) ScriptDataBytes(takesJob bool) int64 {
	switch {
	case b.Limit == 0:
		return math.MaxInt64
	case takesJob:
		beyondShare := max(minHeadroom-b.Limit/100*(100-dataPercent), 0)
		return b.Above(Critical) + b.Limit/100*jobPercent + min(beyondShare, b.Limit/100*lentPercent)
	}
	return b.Above(Critical)
}

// RecordBytes is how much Records may add to the data of a full process.
const RecordBytes = 256 << 10
