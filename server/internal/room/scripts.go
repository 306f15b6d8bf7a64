package room

import "math"

// Role is what a script does to jobs. Each role may add more data than the one before it, so that
// other scripts cannot stop the workers, and no worker takes a job that it could not finish.
type Role uint8

// The Roles.
const (
	NoJob Role = iota
	TakesJob
	FinishesJob // it may take the next one too
	NumRoles
)

// jobPercent is how much scripts that take jobs may add to the stage Critical.
const jobPercent = 2

// lentPercent is how much more they may take of a small process, where minHeadroom exceeds the
// usual share. BullMQ stores results, so its data may have to grow before it shrinks.
const lentPercent = 3

// ScriptDataBytes returns the size of keys and values above which a script that has added to them
// is undone.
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

// DataBytes is Budget.ScriptDataBytes for a role.
func (r Role) DataBytes(b Budget) int64 {
	if r != FinishesJob || b.Limit == 0 {
		return b.ScriptDataBytes(r == TakesJob)
	}
	return b.ProcessBytes + b.Limit/100*(temporaryPercent-dataPercent)
}

// OvershootBytes returns by how much a script that finishes a job may exceed its DataBytes if it
// began below them. A worker whose result is refused marks its job as failed, and that smaller
// write must not pass instead.
func OvershootBytes(limit int64) int64 { return limit / 100 * jobPercent }
