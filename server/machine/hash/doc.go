// Package hash implements the hash type: its ops and queries, and its support for DUMP and expiry.
// Package fieldmap has the value.
//
//	ops.go     one row for each op and query (Type)
//	apply.go   the ops; expiry.go has the ops on deadlines of fields
//	query.go   the queries
package hash
