// Package list implements the list type: the value, its ops and queries, and its support for DUMP
// and SORT.
//
//	ops.go     one row for each op and query (Type)
//	apply.go   the ops
//	query.go   the queries
//	list.go    the value, a sequence of texts that can change at both ends
//
// A value looks like this:
//
//	rest: part … part     tail
//	      │               node
//	      node … node           node: up to 8 KiB of package packed, with room at both ends
//
// The tail has the last elements. A short list has nothing but its tail. Node boundaries are not
// part of the value: neither a reply nor the encoding (docs/internals/format/state.md) depends on
// them.
//
// Redis keeps short lists as a listpack and long ones as a quicklist, and clients can ask which.
// Here both look the same in memory. The list only tracks which form Redis would use (encoding.go).
//
// Freeze and Clone share all memory. Each part and node records the list's epoch at the time it was
// created or copied. A part of an earlier epoch is copied before it changes.
package list
