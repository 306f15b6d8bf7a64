// Package executortest builds executors for tests, with defaults for all that a test does not care
// about. It is no API.
package executortest
