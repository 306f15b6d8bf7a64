// Package set has all of sets: the value, its ops and queries, and its part in DUMP and SORT.
//
//	ops.go     one row for each op and query (Type)
//	apply.go   the ops; expiry.go has those about deadlines of members
//	query.go   the queries
//	draft.go   how SUNIONSTORE and the like store very many members
//	set.go     the value, a set of texts; deadlines.go has the deadlines of its members
//
// A value has one of three forms:
//
//	form                order of the members                in memory
//	integers (intset)   ascending                           ints.go: one piece, 2, 4 or 8 bytes each
//	few (listpack)      in which they were added            package packed: one piece
//	many (hashtable)    by their hashes, then by texts      tree.go: pieces of up to 62 members
//
// A set of few members that gets a deadline (listpackex) has the earliest deadline first, and the
// members without one at the end. A set of integers cannot have deadlines and changes its form.
//
// Clients can see the order, and the form in OBJECT ENCODING. So a set changes its form exactly
// where it does in Redis, and never goes back by itself. Nothing depends on randomness, on time or
// on how the memory is arranged: equal changes make equal sets on all nodes.
package set
