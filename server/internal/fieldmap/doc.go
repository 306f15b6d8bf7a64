// Package fieldmap is the data structure of a hash: fields with their values, some of them with a
// deadline. A set keeps the deadlines of its members in one, too.
//
// A small hash is one byte slice, with the elements in the same order as in Redis. A large hash has
// blocks of a few dozen elements, sorted by the hashes of their fields (large.go). The value never
// reads a clock: an element stays until Expire or another op removes it.
//
// Only one goroutine may use a T while it changes. An image, which Freeze returns, never changes
// and may be read by other goroutines. Byte slices that a method returns point into the hash, and
// are valid until the hash changes.
package fieldmap
