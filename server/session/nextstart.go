package session

import "github.com/streamd/streamd/cluster/facts"

// NextStart is the result of the last comparison of a server with its files.
type NextStart struct {
	Failure facts.Finding // zero if a start would accept the files
	Notices []facts.Notice
}
