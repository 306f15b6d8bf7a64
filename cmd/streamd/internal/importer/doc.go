// Package importer brings the data of a Redis or a Valkey to a streamd, for `streamd import`.
//
//	Check       lists the features in use that streamd lacks or implements differently
//	Copier      sends the keys of a snapshot to a server or cluster
//	CheckFiles  checks that files contain only a snapshot, which a Copier can copy
//	Follow      makes a server replicate the source
//	Scanner     copies with SCAN and DUMP, for sources that forbid replication
//	Verifier    compares all keys with their copies
//	CopyUsers   gives a server the users of the source
//	LiftFence   makes a source accept writes again after a Switch
//	Switch      makes a server take over from the server that it follows
//	Back        makes a Redis take over from a streamd
//
// Run chooses among these by the flags. Place holds the connections that all of these use.
package importer
