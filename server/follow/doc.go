// Package follow carries out on a shard what package origin brings from a Redis or Valkey: the keys
// of a snapshot, and the commands behind it.
//
//	origin.Item ─▶ Applier ─▶ machine.Op ─▶ shard.Propose ─▶ state and log
//
// The ops are those of clients' commands. So what arrives is logged like any write, and the
// position in the source, a part of the state (machine.Source), is logged with it.
//
// Time alone changes nothing in what is copied: the source decides when a key has expired, and then
// sends a DEL. Until then its commands may still use the key.
package follow
