package session

import "github.com/streamd/streamd/server/internal/room"

// Stages returns how full the memory and the disk are. Both are ample while the data is loaded.
func (n *Node) Stages() (memory, disk room.Stage) {
	if h, ok := n.Host.(interface {
		Stages() (memory, disk room.Stage)
	}); ok {
		return h.Stages()
	}
	return room.Ample, room.Ample
}
