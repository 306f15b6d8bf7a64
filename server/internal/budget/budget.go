// Package budget counts work in steps, so that a turn ends after the same amount of work whatever
// the work is. A step takes about a quarter of a microsecond: a visit of a group, a waiter, a
// stream or a small entry.
//
// The count is no part of the state, and differs between replicas. It may decide whether another op
// begins, but never what an op does.
package budget

const (
	// TurnSteps is the work of one turn, about a millisecond.
	TurnSteps = 4096
	// StepBytes is how many bytes are parsed or answered in one step.
	StepBytes = 64
)

// Meter counts steps. The zero value is ready.
type Meter struct{ spent int64 }

// Spend counts steps that were taken.
func (m *Meter) Spend(steps int) { m.spent += int64(steps) }

// Spent returns all steps so far.
func (m *Meter) Spent() int64 { return m.spent }

// Begin begins a turn. Turns may be nested: a step counts for each of them.
func (m *Meter) Begin() Turn { return Turn{m, m.spent + TurnSteps} }

// Turn is the budget of one connection, or of timed work, in one round.
type Turn struct {
	meter *Meter
	end   int64
}

// Left returns the steps that are left. It is negative if the last piece of work took more.
func (t Turn) Left() int { return int(t.end - t.meter.spent) }

// Over reports whether the budget is spent.
func (t Turn) Over() bool { return t.meter.spent >= t.end }

// Many connections in one round share roundTurns turns, but each gets at least 1/maxShares of one.
const roundTurns, maxShares = 4, 32

// OverWith is Over for one of the connections of a round, which has also read and written bytes.
// The share of a connection does not limit its bytes: cutting a cheap pipeline only adds system
// calls.
func (t Turn) OverWith(bytes, connections int) bool {
	shares := min(max(connections/roundTurns, 1), maxShares)
	return (TurnSteps-t.Left())*shares+bytes/StepBytes >= TurnSteps
}
