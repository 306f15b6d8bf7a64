// Package fleet measures the cost of a job when many workers mostly wait, on streamd, Redis and
// NATS. docs/benchmarks.md has the method and the figures, which `make bench-fleet` renews. It
// needs Linux. This measures one program, and records a CPU profile of the leader:
//
//	go test ./tests/internal/fleet -run Measure -v -streamd $PWD/bin/streamd -nodes 3 -profile $PWD/cpu
package fleet
