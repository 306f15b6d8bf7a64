// Package strings implements the ops and queries of strings, and their support for DUMP and OBJECT
// ENCODING.
//
//	ops.go        one row for each op and query (Type)
//	apply.go      the ops on texts
//	number.go     the ops on numbers
//	query.go      the queries
//	condition.go  IFEQ, IFDEQ and the like, DIGEST
//	text.go       helpers that find a string, reply with a part of it, or set its deadline
//
// The keyspace stores the texts themselves (server/machine/text.go). An op reads a text with
// Object.Text and changes it with one of these:
//
//	Machine.SetString     makes the key a string, whatever it was; SetOwnString copies nothing
//	Machine.PutText       replaces the text; the key keeps its deadline
//	Machine.WriteText     writes into the middle of the text or past its end
//
// Nobody may write to what Text returns, because images and replies may refer to it.
package strings
