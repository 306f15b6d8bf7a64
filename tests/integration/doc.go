// Package integration holds the tests that see streamd as its users do: as a process with a socket.
// Each subject has a package below it, whose main_test.go says what it covers.
//
// The packages share internal/kit and testdata. The folders go, node, php, python and ruby have the
// client programs that the tests start.
package integration
