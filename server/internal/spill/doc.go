// Package spill decides when the entries of streams move into bundles, and when bundles are
// deleted.
//
//	budget.go   how much memory entries and the cache may take, and when additions wait
//	bundle.go   which stream is bundled next
//	delayed.go  which delayed entries of a stream are bundled next
//	scan.go     the compaction scan: a periodic walk over all bundles, in steps
//	rewrite.go  which bundles are rewritten or joined
//	merge.go    which bundles of delayed entries are merged
//	scrub.go    rewriting all blocks with deleted entries, for XPURGE
//	sweep.go    deleting files, and the snapshot that frees them
//	replay.go   the snapshot that keeps a start quick
//	damage.go   the snapshot and the rewrites that follow damage
//	reserve.go  what the disk's reserve leaves to bundles
//
// The leader of a shard logs an op for each bundle, so all replicas make the same ones. Deleting
// files is up to each node.
//
// The host's lock guards a Spiller. Its only goroutine is a sweep.
//
// # Making bundles
//
// A bundle is a file with old entries of one stream. The Spiller makes bundles to keep the entries
// in memory within stream-memory. Entries get three quarters of that setting, divided among the
// shards, and the cache gets the rest.
//
// When a shard exceeds its share, its leader logs an op that bundles the oldest blocks of the
// largest stream. For the next minute the shard keeps to half of its share. That leaves room for
// the entries that a running snapshot still keeps in memory. If a command lacks memory, the Spiller
// bundles all streams above 4 KiB, and the command waits for their files.
//
// Each node writes the files in the background. A crash loses nothing: a snapshot is committed only
// after the bundles that it names, and a replay of the log makes the later ones again. A replay
// also repeats the reads of its ops. So the Spiller begins a snapshot after much was read from
// bundles, to keep the next start short.
//
// # Deleting bundles
//
// Every ten seconds the compaction scan walks over all bundles, in steps, and finds those that are
// worth rewriting or joining. Then a sweep deletes the files that are no longer needed. It spares a
// file in these cases:
//
//   - The scan has found it in the state of a shard. No sweep begins while a state is being
//     rebuilt.
//   - An op has made it since the scan began. The store sets a mark at that moment, and spares
//     newer files.
//   - An image refers to it. Images are tracked by weak pointers, so the garbage collector tells
//     when one is gone.
//   - A snapshot, transfer or backup has pinned it in the store.
//
// XPURGE must remove deleted bytes at once. It first logs rewrites of the bundles, and then
// replaces the files; see package purge.
package spill
