// Package uploader is the continuous backup of a server or node. Package backup has its format.
//
//	log ──each interval, at the leader──────────────────────────▶ changes, then a head
//	 └──before a snapshot drops it, at each replica──▶ spool ───▶ the same
//	snapshot ──daily, and after a gap───────────────────────────▶ bundles, then a base
//
// It reads committed changes back from the log, so commands do no work for it, and never wait for
// the target. The head in the target says where to go on, also after a restart or a failover.
//
// One goroutine runs the rounds, with a few workers for the shards. One more uploads bases, one
// checks the target for losses, and one lets old objects expire.
//
// This package is not meant for use by other programs.
package uploader
