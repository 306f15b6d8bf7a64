// Package restore makes use of backups, for `streamd restore` and `streamd backup verify`.
//
// A Catalog says what a target holds. Its plan answers a Request, or refuses it with offers.
//
// A Source builds the states of all shards in memory, as a server would. Their bundles lie on a
// shelf, a local folder that fetches each one when it is first read. From there:
//
//	ToDirectory   divides the keys among any number of shards, and writes a data directory
//	ToServer      gives some keys to a Sender, which brings them into a running server or cluster
//
// Verify builds every state of a target, and compares digests.
package restore
