package executor

import "github.com/streamd/streamd/server/internal/room"

// Stages answers session.Node.Stages.
func (h host) Stages() (memory, disk room.Stage) {
	disk = h.ex.space.Stage()
	if sh := h.ex.shards[0]; sh.Writable() != nil && sh.HasLastRoom() {
		disk = room.Critical
	}
	return h.ex.memory.Stage(), disk
}
