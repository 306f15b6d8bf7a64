// Package holdfile keeps the keys on hold (machine.Hold) in the data directory, so that the next
// start knows them. docs/internals/format/holds.md describes the file.
//
// This package is not meant for use by other programs.
package holdfile
