// Package slowlink is a TCP proxy that adds delay and limits bandwidth. Benchmarks and tests put it
// between real nodes, because it needs neither root nor the kernel's netem. It runs on Linux.
//
//	client ──▶ Proxy ── Route.Out ──▶ server
//	client ◀── Proxy ◀── Route.Back ── server
//
// Unlike a real network it loses no packets, and a connection is established without delay.
package slowlink
