// Package partitions names the streams over which one queue is spread, and recognises their keys.
// Clients keep data under these keys, so the rule can never change.
//
// This package is no API: several folders of streamd share it, and any release may change it.
package partitions
