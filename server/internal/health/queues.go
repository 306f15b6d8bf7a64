package health

import (
	"fmt"

	"github.com/streamd/streamd/server/machine/streams"
)

const (
	// sampledStreams is about how many streams a node measures to estimate its finished entries.
	sampledStreams = 256
	// leastSample is the same for each of many shards.
	leastSample = 8
	// lackShownMS is how long a lack of room counts. Waiting letters renew it every second.
	lackShownMS = 10_000
)

// finishedMemory estimates the finished entries of the node from the shards that it leads.
func (s *server) finishedMemory() (f streams.FinishedMemory) {
	var ledBytes, allBytes int64
	led := s.led()
	for _, m := range led {
		f.Sample(m, max(sampledStreams/len(led), leastSample), s.now.UnixMilli())
		ledBytes += m.SizeBytes()
	}
	for _, m := range s.Machines {
		allBytes += m.SizeBytes()
	}
	scale := float64(allBytes) / float64(max(ledBytes, 1))
	f.Bytes = int64(scale * float64(f.Bytes))
	f.UnlimitedBytes = int64(scale * float64(f.UnlimitedBytes))
	f.SkippedBytes = int64(scale * float64(f.SkippedBytes))
	return f
}

func checkFinished(s *server, found report) {
	used, limit := s.Host.UsedMemory(), s.Host.MostMemory()
	short := s.nearlyFull() || s.refusedLately()
	if limit == 0 || !short && (used < limit/2 || s.disk.StreamMemory > 0) {
		return
	}
	// A history with a retention is meant to be there, so it counts only when memory is short.
	f := s.finishedMemory()
	size, least := f.UnlimitedBytes, limit/4
	if short {
		size, least = f.Bytes, limit/10
	}
	if size > least {
		found(fmt.Sprintf("finished entries take about %d MiB, %d %% of the memory limit", max(size>>20, 1), 100*size/limit),
			"`streamd queues --finished --count 10` names their streams. If nobody needs to read them again, let them "+
				"go with `XCFGSET key KEEP 1d` or a policy with KEEP; a longer time makes room too. "+
				"Entries that no filter wants go after a minute")
	}
	if short && f.SkippedBytes > least {
		found(fmt.Sprintf("entries before the start of all groups take about %d MiB, and KEEP does not delete them",
			max(f.SkippedBytes>>20, 1)),
			"`streamd queues --finished --count 10` shows them as SKIPPED, with an id. If a former group has finished "+
				"them, or nobody needs them, send `XTRIM key MINID id ACKED`")
	}
}

func checkDeadLetters(s *server, found report) {
	var waiting int64
	for _, m := range s.led() {
		waiting += m.NumStuck()
	}
	switch {
	case waiting == 0:
	case s.now.UnixMilli()-s.disk.LackedRoomMS < lackShownMS:
		found(fmt.Sprintf("dead letters wait in their groups, because memory is short: %d", waiting),
			"`streamd queues` names the groups. Retry the letters with `streamd redrive key`, or those that were not "+
				"FATAL with a higher `XGROUP CFGSET key group MAXDELIVER n`. Or make room: add memory, let workers drain "+
				"queues that have KEEP, or send `XREDRIVE dlq`. If no other group has letters in the DLQ, "+
				"`XTRIM dlq MAXLEN 0 ACKED` makes room too. Or drop the ids in `XGROUP DUE key group` that show -1, "+
				"with `XACKDEL key group ACKED IDS 1 id`. Avoid `XDEL` and `DEL`: other groups would lose messages")
	default:
		found(fmt.Sprintf("dead letters wait in their groups, because their DLQ cannot take them: %d", waiting),
			"`streamd queues` names the groups, and the server's log the cause. Remove it, "+
				"or name another stream with `XGROUP CFGSET key group DLQ other`")
	}
}
