// Package zset implements the sorted set type: the value, its ops and queries, and its support for
// DUMP and SORT.
//
//	ops.go       one row for each op and query (Type)
//	move.go      ZMOVE and ZMOVEMEMBER
//	apply.go     the ops
//	query.go     the queries
//	range.go     ranges by rank, score or text, for ops and queries
//	combine.go   ZUNION and the like
//	draft.go     how ZUNIONSTORE and the like store very many members
//	geo.go       the commands on places, with the arithmetic of package geo
//	geo_store.go GEOSEARCHSTORE
//	zset.go      the value: members in the order of their scores
//
// A value has one of two forms:
//
//	small   (score, member) in order, in one byte slice (package packed); searched linearly
//	large   texts ◀── byScore   a counted tree in the order (score, member): ranges and ranks
//	              ◀── byHash    a tree in the order (XXH3-64 of the member, member): members, and ZSCAN
//
// The large form has each text once, in a slot of a page (texts.go). The trees refer to the numbers
// of slots, so that only pages and nodes are objects for the garbage collector. The size decides
// which form a set has. The form that OBJECT ENCODING shows is remembered separately, because in
// Redis it depends on how the set was made.
//
// Freeze and Clone share pages and nodes. Each page and node records the set's epoch at the time it
// was created or copied. A page or node of an earlier epoch is copied before it changes. Nothing
// here locks. Equal changes make equal sets: there is no randomness and no clock.
package zset
