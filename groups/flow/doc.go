// Package flow decides which entry of a group is delivered next, if the group has options for
// order, turns, limits or rates. Package groups feeds it with the entries of the stream and with
// each change of a pending entry.
//
//	State ─ unread    the entries that were scanned and not delivered, in id order; the entries
//	      │           of one key are linked
//	      ├ keys      a record for each key with something unread or pending
//	      ├ pending   the key and the stage of each pending entry
//	      ├ ready     the keys that are ready, in the order of delivery; retries: the same for
//	      │           retries, if keys take no turns
//	      └ rate, keyRates    the recent deliveries
//
// State.priorityOf computes the priority of a key from the key's entries and the options alone.
// Every change of a key updates its priority, so State.Next only reads the first item of a tree.
// Time comes in through State.Wake, which marks retries as due and forgets old deliveries.
//
// A key is known by a hash of 64 bits. Two keys with the same hash count as one key: they share
// order and limits, and lose nothing.
//
// All results depend only on the calls made, never on the layout in memory: a decoded State behaves
// like the encoded one. Copy takes a microsecond for each 10,000 keys. The copies share pages, and
// a writer copies a page whose epoch is not its own.
package flow
