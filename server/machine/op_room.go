package machine

// Workers and timers must go on at the memory limit, but their ops can add data, such as dead
// letters. So the leader gives these ops the number of bytes that it has free. The log has that
// number if it was too small, and replicas then leave out the same data.

// RoomLevel is the feature level that introduced Op.RoomBytes and the shedding of spare data.
const RoomLevel = 6

// TakesRoom reports whether ops of the kind heed Op.RoomBytes.
func (k Kind) TakesRoom() bool { return opRules[k].fields&hasRoom != 0 }

// GiveRoom sets RoomBytes before op is applied.
func (op *Op) GiveRoom(bytes int64) {
	op.RoomBytes = bytes
	op.takenBytes = 0
	op.lackedRoom = false
}

// TakeRoom takes bytes from the room of op, if more than leaveBytes remain. It reports whether it
// did. Both numbers must be the same on all replicas.
func (op *Op) TakeRoom(bytes, leaveBytes int64) bool {
	if op.RoomBytes > 0 && op.takenBytes+bytes+leaveBytes >= op.RoomBytes {
		op.lackedRoom = true
		return false
	}
	op.takenBytes += bytes
	return true
}

// SettleRoom removes RoomBytes from an applied op, unless it made a difference. It reports whether
// the op lacked room.
func (op *Op) SettleRoom() bool {
	if !op.lackedRoom {
		op.RoomBytes = 0
	}
	return op.lackedRoom
}

// Peek returns the value at a key in the database of op, for an estimate of its memory. It changes
// nothing. It returns nil if the key does not exist, or is so small that it is packed.
func (op *Op) Peek(m *Machine, key []byte) *Object {
	o, _, _ := m.seek(op.DB, key)
	return o
}
