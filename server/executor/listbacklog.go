package executor

import (
	"time"

	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
)

const (
	// Lists are a backlog if they take more than 1/backlogShare of their shard.
	backlogShare = 20
	// backlogSample is about how many keys of a database show that.
	backlogSample = 4096
)

// listBacklog lets the workers of job libraries drain a full process. They subscribe as they start,
// and record each job that they pop.
type listBacklog struct {
	found map[*machine.Machine]listSample
	until time.Duration // uptime at which `found` is out of date
}

// hasFreed is the check room.IfListBacklog.
func (l *listBacklog) hasFreed(m *machine.Machine, limit room.Limit, memory *memwatch.Watch, uptime time.Duration) bool {
	if !memwatch.Regains(memory) {
		return false
	}
	if uptime >= l.until {
		*l = listBacklog{found: map[*machine.Machine]listSample{}, until: uptime + time.Second}
	}
	sample, known := l.found[m]
	if !known {
		sample = sampleLists(m)
		l.found[m] = sample
	}
	if limit == room.Pages { // holes come from many keys, among which a sample misses the list
		sample.listBytes += max(sample.missedBytes, 0)
	}
	return sample.listBytes > m.SizeBytes()/backlogShare
}

// listSample estimates the size of all lists, and that of the large values which it has missed.
type listSample struct{ listBytes, missedBytes int64 }

func sampleLists(m *machine.Machine) (s listSample) {
	for db := range m.Databases() {
		if m.BytesOf(db) <= m.SizeBytes()/backlogShare {
			continue
		}
		s.missedBytes += m.BytesOf(db)
		machine.SampleKeys(m, db, backlogSample, func(k machine.SampledKey) {
			bytes := int64(k.Weight * float64(k.SizeBytes))
			s.missedBytes -= bytes
			if k.Type == machine.TypeList {
				s.listBytes += bytes
			}
		})
	}
	return s
}
