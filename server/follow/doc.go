// Package follow applies to a shard the data that package origin receives from a Redis or Valkey:
// the keys of a snapshot, and the commands that follow the snapshot.
//
//	origin.Link ─▶ sink ─▶ Applier ─▶ machine.Op ─▶ shard.Propose ─▶ state and log
//
// Sources carries out REPLICAOF, and runs a link and a sink for each shard that follows and is led
// here. It sees the server through Host.
//
// The ops are the same as for clients' commands, so the received data is logged like any write. The
// position in the source is part of the state (machine.Source), and is logged with the data.
//
// Time alone changes nothing in the copied data: the source decides when a key has expired, and
// then sends a DEL. Until then the source's commands may still use the key.
//
// The op that moves the position is in the same frame as the changes before it. So after a restart
// or a failover, the server asks the source for exactly the missing commands. It reports a position
// only once that frame is durable, or in a cluster committed.
//
// While the state names a source, the gate refuses the writes of clients, and no timed work runs.
package follow
