// Package streams implements the commands and the timed work of streams and consumer groups.
//
//	ops.go         one row for each op and query (Type)
//	apply.go       XADD, XTRIM, XDEL and others that change entries
//	apply_group.go XGROUP, XACK, XNACK
//	deliver.go     XREADGROUP; redeliver.go: its retries
//	supply.go      what a group can deliver; servable.go: whether a waiting read has an answer
//	flow.go        XREADGROUP with order, turns, limits and rates
//	claim.go       XCLAIM, XAUTOCLAIM
//	query*.go      the queries, and trace.go and queues*.go for XTRACE and XQUEUES
//	overview.go    totals of all streams, for metrics; figures.go: the figures of one
//	rates.go       XRATES; timings.go: how long entries wait and are worked on
//	outcomes.go    groups whose deliveries fail; lostwork.go: the losses that the node counts
//	policies.go    options and policies, and the rules that follow from them
//	due.go         the timed work that a stream does without a command
//	retry.go       the life of an entry in a group with VISIBILITY; stuck.go, redrive*.go: dead letters
//	letterlimits.go what the policy of a queue does to its dead letters
//	retention.go   which entries are removed; release.go: when no group needs them any more
//	delay.go       entries that arrive later
//	addition.go    the delay, the TTL and the name that an XADD gives its entry
//	expiry.go      entries whose TTL is over
//	schedule.go    XSCHEDULE; calendar.go: the times of runs
//	filter.go      groups with FILTER; search.go: XRANGE and XREAD with FILTER
//	ackadd.go      XACKADD
//	receipts.go    XDELIVERY, and the receipts that identify deliveries
//	totals.go      XTOTAL, and the end of windows; cycles.go: results that would go round
//	history.go     the events that TRACE records
//	divide*.go     how long commands are divided into pieces
//
// The structures are in packages stream and groups. The value of a key is a machine.StreamBody.
// Package machine defines that type, because the keyspace packs idle streams, freezes streams for
// snapshots, and applies policy changes to a stream when it is looked up. For these tasks the
// keyspace calls the functions that Type puts into the machine.StreamSpec.
//
// An op looks at the stream first and calls Machine.WillChange before it changes anything. After
// that call nothing may fail.
package streams
