package health

import (
	"fmt"

	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
)

// memory returns nil if the host measures none.
func (s *server) memory() *memwatch.Watch {
	if host, ok := s.Host.(interface{ Memory() *memwatch.Watch }); ok {
		return host.Memory()
	}
	return nil
}

// checkFragmentation never advises a restart that would lose the data. The snapshot comes first,
// because a replay of the log would make the same holes.
func checkFragmentation(s *server, found report) {
	w := s.memory()
	if w == nil || !memwatch.Fragmented(w) {
		return
	}
	advice := "let workers drain the queues, and keep fewer finished jobs: shorten KEEP, send `XTRIM key MAXLEN n ACKED`, " +
		"or lower BullMQ's removeOnComplete. Or give the container or machine more memory"
	if s.Settings.AppendOnly() {
		advice += ". Or compact the memory: send `BGSAVE`, wait until `INFO persistence` shows `rdb_bgsave_in_progress:0`, " +
			"and restart the server. In a cluster, do so for one node after the other"
	}
	found(fmt.Sprintf("the memory is fragmented: %d MiB of data nearly fill it, "+
		"and the server may be killed before it refuses a write", w.Used()>>20), advice)
}

// checkScriptedWorkers reports a server whose data has grown until BullMQ's workers stand still.
func checkScriptedWorkers(s *server, found report) {
	w := s.memory()
	if w == nil || w.Used() <= memwatch.ScriptDataBytes(w, room.TakesJob) || s.usage().bull == 0 {
		return
	}
	found("workers of BullMQ cannot begin a job for lack of memory",
		"stop the producers. Then delete completed jobs and their results: call `queue.trimEvents(0)`, and repeat "+
			"`queue.clean(0, 100, 'completed')` until it finds none, which may end with OOM. Or give the container or machine more memory")
}
