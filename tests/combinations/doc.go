// Package combinations tests that no combination of features ends the server or loses a message.
// It has only tests; docs/internals/testing.md says how to run them.
//
// A run is a list of steps (step_test.go). The generator draws each step from the grammar of the
// command table (generator_test.go, values_test.go), and an executor in this process carries it out
// (node_test.go). Then the test reads all streams as a client does (view_test.go). It notes what
// the replies to the step have promised (account_test.go), and demands a cause for every other
// change (audit_test.go). At the end, workers must be able to empty all queues (drain_test.go). A
// replica and snapshots must agree with the live state (journal_test.go).
package combinations
