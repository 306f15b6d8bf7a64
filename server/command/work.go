package command

import "github.com/streamd/streamd/server/internal/room"

// classify fills in the Work of a row that names none, and the released fields that follow from it.
func (s *Spec) classify() {
	if s.Work == room.Reads {
		s.Work = s.impliedWork()
		return
	}
	s.Frees = s.Work.OnDisk(room.Critical) != room.Stops
	s.MayDrain = s.Work.InMemory(room.Full) == room.IfDrains
	s.AtReserve = atReserve[s.Work]
}

var atReserve = map[room.Work]AtReserve{room.Results: ReserveLends, room.Starts: ReserveAdmits, room.Acks: ReserveAcks}

func (s *Spec) impliedWork() room.Work {
	for work, at := range atReserve {
		if at == s.AtReserve {
			return work
		}
	}
	switch {
	case s.MayDrain:
		return room.Redrives
	case s.Frees:
		return room.Deletions
	case s.Flags&Write != 0 && s.Flags&DenyOOM != 0:
		return room.Additions
	case s.Flags&DenyOOM != 0:
		return room.Buffers
	case s.Flags&Write != 0:
		return room.Changes
	}
	return room.Reads
}
