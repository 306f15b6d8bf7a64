// Package set implements the set type: the value, its ops and queries, and its support for DUMP and
// SORT.
//
//	ops.go     one row for each op and query (Type)
//	apply.go   the ops; expiry.go has the ops on deadlines of members
//	query.go   the queries
//	draft.go   how SUNIONSTORE and the like store very many members
//	set.go     the value, a set of texts; deadlines.go has the deadlines of its members
//
// A value has one of three forms:
//
//	form                order of the members                in memory
//	integers (intset)   ascending                           ints.go: one piece, 2, 4 or 8 bytes each
//	few (listpack)      insertion order                     package packed: one piece
//	many (hashtable)    by hash, then by text               tree.go: pieces of up to 62 members
//
// Once a member of a listpack gets a deadline (listpackex), the set is sorted by deadline, with the
// members that have none at the end. An intset cannot store deadlines, so it changes its form
// first.
//
// Clients can see the order, and the form in OBJECT ENCODING. So a set changes its form exactly
// when it would in Redis, and never changes back by itself. Nothing depends on randomness, on time
// or on how the memory is arranged: equal changes make equal sets on all nodes.
package set
