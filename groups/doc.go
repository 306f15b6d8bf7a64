// Package groups keeps the consumer groups of one stream: who read how far, which consumers there are, and which entries
// are delivered but not yet acknowledged (the pending entries; all of a group's are its PEL).
//
//	Set ── groups by name ──▶ Group ── names ──▶ Consumer (small number, pending count, times)
//	                            │
//	                            ├─ tail     the open segment: new deliveries are appended here
//	                            ├─ sealed   btree of full segments by their first id ──▶ segment
//	                            ├─ age      btrees of the sealed segments: by their oldest delivery time, and by
//	                            │           the first due time of their retries
//	                            ├─ zone     the NACKed entries (no owner) in the order they were given back
//	                            └─ ext      what groups of Redis have not: options, counters, …; nil in most groups
//
//	segment: up to 256 slots of 16 bytes, sorted by id, without gaps and without pointers
//	         ┌ ms u32 ┬ seq u32 ┬ since u32 ┬ owner 20 bit, is a retry 1 bit, count 11 bit ┐   deltas to the segment's bases
//	         what does not fit into a slot (huge counts, far times) goes to the segment's wide table
//
// A pending entry is one of three things: held by a consumer since its delivery; NACKed; or a retry, whose delivery failed and
// which waits in its slot to be delivered again from its due time on.
//
// A group with options for order, turns, limits or rates has a flow (regulate.go, package flow),
// and delivers through a Dealer.
//
// A set of more than 16 groups finds those that matter by an index (index.go), which is made when somebody asks: how far they
// have read, when something of them falls due, and which ids are pending in any. Small sets look at each group.
// The index also finds the groups that an entry concerns (spans.go). Groups that nobody reads count
// the entries that they miss together (tally.go).
//
// A group with up to 256 pending entries is one segment and no tree at all. Each segment carries a summary (how many
// entries, the oldest delivery time, the first due time, a superset of the owners), so that walks by time or by consumer pass
// over whole segments.
//
// The package takes no locks and reads no clock: whoever holds the executor's lock calls it, and every time is an argument.
// Its outcomes are a function of the calls made, never of the layout: Encode writes the same bytes for the same content.
//
// Freeze and Clone share everything and copy on the first change. What is changed is recognised by epochs: a Set has a
// current epoch, and a group or segment belongs to the set alone if it was made in that epoch. Therefore a *Group or
// *Consumer obtained from a Set is valid only until the next Freeze or Clone of that Set; get it again by name afterwards.
// A frozen image may be read by another goroutine while the live set goes on.
//
// # Many groups with filters
//
// A stream may have thousands of groups, each with a filter for one tenant. A router (router.go)
// indexes the filters by the field values that they demand, so a new entry visits only the groups
// that it may match. The blocked readers of the other groups need not be tried. Those groups skip
// all such entries together, when they are next accessed (passes.go).
package groups
