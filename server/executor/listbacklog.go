package executor

import (
	"errors"
	"slices"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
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

// admits reports whether a command runs in spite of err, which says that it lacks memory. It may take
// the memory that pops have freed. maxmemory refuses it, as in Redis.
func (l *listBacklog) admits(c *call, err error, memory *memwatch.Watch, uptime time.Duration) bool {
	if errors.Is(err, resp.ErrOOM) || !memwatch.Regains(memory) {
		return false
	}
	queuesJob := func(q session.Queued) bool { return mayAddJob(q.Spec.(*command.Spec)) }
	if mayAddJob(c.spec) || c.spec.Step == command.StepExec && slices.ContainsFunc(c.s.Queue, queuesJob) {
		return false
	}
	if uptime >= l.until {
		*l = listBacklog{found: map[*machine.Machine]bool{}, until: uptime + time.Second}
	}
	m := c.shard.Machine
	if _, known := l.found[m]; !known {
		l.found[m] = listBytes(m) > m.SizeBytes()/backlogShare
	}
	return l.found[m]
}

func mayAddJob(spec *command.Spec) bool {
	serves := addsRecord(spec) || spec.Work == room.Moves || spec.Traits.Has(command.Subscriber)
	return spec.Flags&command.DenyOOM != 0 && !serves
}

// addsRecord reports whether a command may count as room.Records.
func addsRecord(spec *command.Spec) bool {
	const recordTypes = command.CatString | command.CatHash | command.CatSet | command.CatSortedSet
	return spec.Work == room.Additions && spec.Cats&recordTypes != 0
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
