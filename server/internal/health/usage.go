package health

import (
	"fmt"
	"strings"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
)

const (
	// sampledKeys is about how many keys a node looks at to tell what takes its memory.
	sampledKeys = 8192
	// A use of the memory is named from 1/namedShare of all data on.
	namedShare = 5
)

// usage estimates what takes the memory of the shards that a node leads, in bytes.
type usage struct {
	streams.UnfinishedMemory
	all, delayed, bull, lists, expiring int64
	streams                             int64 // all of them, without delayed entries
}

func (s *server) usage() (u usage) {
	led := s.led()
	for _, m := range led {
		u.all += m.SizeBytes()
	}
	for _, m := range led {
		u.Sample(m, max(sampledStreams/len(led), leastSample), s.now.UnixMilli())
		before := u.streams
		for db := range m.Databases() {
			if count := int(sampledKeys * m.BytesOf(db) / max(u.all, 1)); count > 0 {
				machine.SampleKeys(m, db, count, u.add)
			}
		}
		large, _ := m.EntryBytes() // the sample may have missed them
		u.streams = max(u.streams, before+large)
	}
	return u
}

func (u *usage) add(k machine.SampledKey) {
	size := int64(k.Weight * float64(k.SizeBytes-k.DelayedBytes))
	u.delayed += int64(k.Weight * float64(k.DelayedBytes))
	switch {
	case k.Type == machine.TypeStream:
		u.streams += size
	case strings.HasPrefix(k.Key, "bull:") || strings.HasPrefix(k.Key, "{bull"):
		u.bull += size
	case k.Expires:
		u.expiring += size
	case k.Type == machine.TypeList:
		u.lists += size
	}
}

// moreMemory says how to raise the limit that is in force.
func (s *server) moreMemory() string {
	if s.Host.MostMemory() == s.Settings.MaxMemory() {
		return "raise maxmemory with `CONFIG SET maxmemory SIZE`"
	}
	return "give the container or machine more memory (a higher `maxmemory` does not help)"
}

// roomForDelayed says how to make room for delayed messages.
func (s *server) roomForDelayed() string {
	if s.disk.StreamMemory == 0 {
		return "move them to disk with `CONFIG SET stream-memory SIZE`, or " + s.moreMemory()
	}
	return "stream-memory moves them to disk, but their ids, names and TTLs stay in memory: " + s.moreMemory()
}

// checkUsage names what fills the memory. Finished entries and stalled readers have their own
// findings.
func checkUsage(s *server, found report) {
	if !s.nearlyFull() || s.stalledReaders().bytes > s.Host.UsedMemory() {
		return
	}
	u := s.usage()
	drain := "their workers must write, so they may fail to drain a full server: stop the producers, " +
		s.moreMemory() + ", and restart the workers"
	for _, use := range []struct {
		bytes        int64
		what, advice string
	}{
		{u.Unattended, "entries that wait for a group without workers",
			"`streamd queues` names the group: start its workers. If it is abandoned, `XGROUP DESTROY key group` gives up " +
				"its jobs, and KEEP deletes those that other groups have finished"},
		{u.Backlog, "entries that workers have yet to finish",
			"`streamd queues` names their groups: add workers, and let KEEP delete what they finish"},
		{u.Letters, "dead letters",
			"`streamd queues` names their queues: fix the cause, then run `streamd redrive key`"},
		{u.Ungrouped, "streams without a group",
			"`streamd queues` names them: start their workers. For a log, `XCFGSET key MAXLEN n` deletes all older entries"},
		{u.delayed, "delayed messages",
			s.roomForDelayed() + ". Or cancel some: `streamd queues` names their streams, `XDELAYED key` lists them, and " +
				"`XDEL key id` deletes one"},
		{u.bull, "jobs of BullMQ", drain + ". Completed jobs stay unless they have `removeOnComplete`"},
		{u.lists, "lists, such as the queues of Celery,", drain + ". `redis-cli --memkeys` names the largest"},
		{u.expiring, "keys with a deadline, which are never evicted,",
			"move a cache to another server, and delete its keys with `UNLINK`; `redis-cli --scan` lists keys. " +
				"Leave the locks and results of jobs"},
		{u.all - u.streams - u.delayed - u.bull - u.lists - u.expiring, "other keys",
			"`redis-cli --memkeys` names the largest; nothing is evicted. If they are jobs, " + drain},
	} {
		if size := min(use.bytes, u.all); size >= max(u.all/namedShare, 1<<20) {
			found(fmt.Sprintf("%s take about %d MiB", use.what, size>>20), use.advice)
		}
	}
}
