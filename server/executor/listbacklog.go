package executor

import (
	"time"

	"github.com/streamd/streamd/server/internal/memwatch"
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
	found map[*machine.Machine]bool
	until time.Duration // uptime at which `found` is out of date
}

// hasFreed is the check room.IfListBacklog.
func (l *listBacklog) hasFreed(m *machine.Machine, memory *memwatch.Watch, uptime time.Duration) bool {
	if !memwatch.Regains(memory) {
		return false
	}
	if uptime >= l.until {
		*l = listBacklog{found: map[*machine.Machine]bool{}, until: uptime + time.Second}
	}
	found, known := l.found[m]
	if !known {
		found = listBytes(m) > m.SizeBytes()/backlogShare
		l.found[m] = found
	}
	return found
}

// listBytes estimates the size of all lists.
func listBytes(m *machine.Machine) (bytes int64) {
	for db := range m.Databases() {
		if m.BytesOf(db) <= m.SizeBytes()/backlogShare {
			continue
		}
		machine.SampleKeys(m, db, backlogSample, func(k machine.SampledKey) {
			if k.Type == machine.TypeList {
				bytes += int64(k.Weight * float64(k.SizeBytes))
			}
		})
	}
	return bytes
}
