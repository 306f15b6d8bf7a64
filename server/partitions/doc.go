// Package partitions names the streams over which one queue is spread, and recognises their keys.
// Clients keep data under these keys, so the rule can never change.
//
// This package is not meant for use by other programs.
package partitions
