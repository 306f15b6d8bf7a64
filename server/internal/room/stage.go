// Package room is the model of a server's memory and disk. It measures nothing and has no state.
//
// Measurements give a Stage and a budget: Process and Budget for the memory, Disk for the disk.
// Decide says what each class of Work may do in each stage. Package memwatch measures the
// memory and keeps the reservations; package diskwatch measures the disk.
package room

// Stage says how full the memory or the disk is. Each stage includes the effects of those before.
type Stage uint8

const (
	// Ample restricts nothing.
	Ample Stage = iota
	// Crowded makes finished entries go early.
	Crowded
	// Tight means that additions are about to be refused.
	Tight
	// Full refuses additions, while workers and timers go on.
	Full
	// Overfull means that workers and timers have used up their margin.
	Overfull
	// Critical leaves room only for work that frees some.
	Critical

	never
)

// String returns the name of the stage in INFO.
func (s Stage) String() string {
	return [...]string{"ample", "crowded", "tight", "full", "overfull", "critical"}[s]
}
