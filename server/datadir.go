package server

import "fmt"

// SingleServerError says that a node of a cluster was started with the data of a single server.
type SingleServerError struct {
	Dir   string
	Joins bool // the node has cluster-join or cluster-peers
}

func (e *SingleServerError) Error() string {
	return fmt.Sprintf("%s is the data directory of a single server, not of a node of a cluster", e.Dir)
}
