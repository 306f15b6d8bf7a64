// Package nettest is a network in memory for tests: named hosts that listen and dial, and faults on the way from one host to
// another. It works inside a testing/synctest bubble: there are no sockets, and all waiting is on conditions and fake time.
// Bubble makes one.
//
//	host a ──dial "b:7000"──▶ host b
//	   │  conn = two pipes       │
//	   ├──── pipe a→b ──────────▶┤   chunk: bytes and the time they arrive
//	   ├◀─── pipe b→a ───────────┤
//	          ▲
//	          └ rule of the direction: cut, dark, delay, jitter, loss, bandwidth, MTU
//
// A connection is a stream, as TCP is: what a fault takes away is sent again later or the connection is dead; bytes are never
// missing in the middle. So Cut holds bytes until Heal (those already on their way still arrive), Delay and Lose make them
// late, Blackout makes the connections of a direction silent for good, Reset ends them with an error on both sides, Kill does
// that for all connections and listeners of a host, as the end of a process does.
//
// One mutex guards everything: the network, its hosts and all pipes. The package starts no goroutines; timers broadcast.
package nettest
