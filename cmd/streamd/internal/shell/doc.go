// Package shell does the work of `streamd add`, `tail` and `export`, with commands that any client
// can send.
//
// Add reads its files twice: to check them, and to send them. One transaction is under way at a
// time, so a failover or a lack of memory cannot change the order. Each XADD has an IDMP token or
// its own id, so a transaction can be repeated, even if the first one arrives later.
//
// Read asks for its whole range with one XRANGE. The server writes a long reply piece by piece from
// an image, so the result shows one moment, and neither side keeps it in memory.
package shell
