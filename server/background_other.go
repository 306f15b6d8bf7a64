//go:build !linux

package server

// background runs f on its own goroutine, at normal priority. Only Linux can lower the priority of
// a single thread.
func background(f func()) { go f() }
