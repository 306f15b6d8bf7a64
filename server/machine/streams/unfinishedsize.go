package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
)

// UnfinishedMemory is the memory of the entries that are not finished, by the reason that they stay.
type UnfinishedMemory struct {
	Unattended int64 // the group that is furthest behind has no worker
	Backlog    int64 // it has workers
	Letters    int64
	Ungrouped  int64
}

// Sample adds an estimate for m, as FinishedMemory.Sample does.
func (u *UnfinishedMemory) Sample(m *machine.Machine, count int, nowMS int64) {
	sampleStreams(m, count, nowMS, u.add)
}

func (u *UnfinishedMemory) add(m *machine.Machine, o *machine.Object, weight float64) {
	s := o.Stream
	resident := s.Len() - s.DiskLen()
	n, sum := resident, &u.Ungrouped
	if o.Groups.Len() > 0 {
		n = 0
	}
	left := maxFinishingGroups
	o.Groups.Ascend(func(g *groups.Group) bool {
		if b := loadedBacklog(s, g); b.Unread+b.Pending > n {
			n = b.Unread + b.Pending
			sum = &u.Backlog
			if b.Consumers == 0 || m.AsOfMS()-o.Groups.AskedMS(g) >= lateMS {
				sum = &u.Unattended
			}
		}
		left--
		return left > 0
	})
	if resident > 0 && beginsWithLetters(o) {
		sum = &u.Letters
	}
	*sum += int64(weight * float64(bytesOfSome(min(n, resident), resident, s.ResidentBytes())))
}
