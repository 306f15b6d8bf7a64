// Package connect is the connection of a tool to a server or a cluster. It follows MOVED, finds the
// next leader, and repeats a request after errors that pass.
package connect
