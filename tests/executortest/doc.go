// Package executortest builds executors for tests, with defaults for all that a test does not care
// about. It is not meant for use by other programs.
package executortest
