// Package follow applies to a shard the data that package origin receives from a Redis or Valkey:
// the keys of a snapshot, and the commands that follow the snapshot.
//
//	origin.Item ─▶ Applier ─▶ machine.Op ─▶ shard.Propose ─▶ state and log
//
// The ops are the same as for clients' commands, so the received data is logged like any write. The
// position in the source is part of the state (machine.Source), and is logged with the data.
//
// Time alone changes nothing in the copied data: the source decides when a key has expired, and
// then sends a DEL. Until then the source's commands may still use the key.
package follow
