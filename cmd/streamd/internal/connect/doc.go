// Package connect is how every tool talks to a server or a cluster.
//
// An Endpoint has the address, login and TLS configuration. A Conn is one connection that is made
// from it, and repeats nothing. A Client moves its Conn from node to node and retries. A Pool has a
// Conn to each primary, for pipelines over many keys. They share SlotMap and the errors.
//
// At the standalone-port of a cluster, all three stay with the address that the user gave.
package connect
