package executor

import (
	"log/slog"
	"time"

	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
)

// earlyLogEvery is the shortest time between two log lines. A busy queue may delete early for years.
const earlyLogEvery = 10 * time.Minute

// earlyDeletions counts and logs the finished entries that went before their time.
type earlyDeletions struct {
	node   *session.Node
	logger *slog.Logger

	unlogged streams.EarlyDeletions
	logAt    time.Duration // uptime from which the next line may come
}

func (e *earlyDeletions) add(d streams.EarlyDeletions) {
	if d.Entries > 0 {
		e.node.Stats.DeletedEarly += d.Entries
		e.node.Stats.DeletedEarlyMS = e.node.Host.NowMS()
		e.unlogged.Entries += d.Entries
		e.unlogged.Key = d.Key
	}
}

func (e *earlyDeletions) log(uptime time.Duration) {
	if e.unlogged.Entries == 0 || uptime < e.logAt {
		return
	}
	e.logger.Warn("finished entries were deleted before KEEP was over, because room is short; `streamd queues` names all streams",
		"entries", e.unlogged.Entries, "key", e.node.Settings.ForLog(e.unlogged.Key))
	e.unlogged = streams.EarlyDeletions{}
	e.logAt = uptime + earlyLogEvery
}
