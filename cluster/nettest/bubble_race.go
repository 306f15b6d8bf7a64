//go:build race

package nettest

func init() { raceEnabled = true }
