// Package bundles keeps the files in which the old entries of streams lie, and a cache of their
// parts. A process has one Store for all its shards. The state decides which bundles exist; nothing
// in this package changes the result of an op.
//
//	Keep ─▶ pending, readable from memory ─▶ write, sync, rename, sync the folder ─▶ file
//	file ─▶ checksum, decompress, hash ─▶ cache ─▶ CachedBlock, Pins
//	          └▶ damaged ─▶ check again, ask the healer ─▶ Install
//
// All methods of Store may be called from any goroutine. Methods that touch the disk say that they
// block. A file is open only while it is read or written.
//
// The goroutines exist only while they have work: up to four writers, one for each read of
// neighbouring blocks, one for each bundle being repaired, and, once there is a bundle, one that
// checks all files in the course of a week and one that tries damaged ones again.
//
// This package is not meant for use by other programs.
package bundles
