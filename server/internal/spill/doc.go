// Package spill decides when the entries of streams move into bundles, and when bundles are
// deleted.
//
//	budget.go   how much memory entries and the cache may take, and when additions wait
//	bundle.go   which stream is bundled next
//	scan.go     the compaction scan: a periodic walk over all bundles, in steps
//	rewrite.go  which bundles are rewritten or joined
//	scrub.go    rewriting all blocks with deleted entries, for XPURGE
//	sweep.go    deleting files, and the snapshot that frees them
//	replay.go   the snapshot that keeps a start quick
//	damage.go   the snapshot and the rewrites that follow damage
//	reserve.go  the disk reserve
//
// The leader of a shard logs an op for each bundle, so all replicas make the same ones. Deleting
// files is up to each node.
//
// The host's lock guards a Spiller. Its only goroutine is a sweep.
package spill
