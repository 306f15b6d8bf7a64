// Package restore makes use of backups, for `streamd restore` and `streamd backup verify`.
//
// A Catalog lists the contents of a target. It plans the restore for a Request, or refuses the
// request and offers alternatives.
//
// A Source builds the states of all shards in memory, as a server would. Their bundles are in a
// bundleCache, a local folder that fetches each one when it is first read. From there:
//
//	ToDirectory   divides the keys among any number of shards, and writes a data directory
//	ToServer      gives some keys to a Sender, which brings them into a running server or cluster
//
// Verify builds every state of a target, and compares digests.
package restore
