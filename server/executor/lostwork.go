package executor

import (
	"log/slog"
	"strings"
	"time"

	"github.com/streamd/streamd/server/session"
)

// MissedRuns implements streams.LossObserver.
func (o *observer) MissedRuns(n int64) { o.ex.node.Stats.Losses.MissedRuns += n }

// LostResult implements streams.LossObserver.
func (o *observer) LostResult() { o.ex.node.Stats.Losses.LostResults++ }

// TrimmedUnread implements streams.LossObserver.
func (o *observer) TrimmedUnread(key string, n int64) {
	l := &o.ex.node.Stats.Losses
	if l.Unlogged == 0 {
		l.UnloggedKey = strings.Clone(key)
	}
	l.Unlogged += n
	l.TrimmedUnread += n
	l.TrimmedUnreadMS = o.ex.nowMS
}

// trimLog logs the jobs that were trimmed unread, once a minute at most. It waits for a tick,
// because the command that has trimmed them may yet be undone.
type trimLog struct {
	node   *session.Node
	logger *slog.Logger
	nextAt time.Duration // uptime from which the next line may come
}

func (t *trimLog) tick(uptime time.Duration) {
	l := &t.node.Stats.Losses
	if l.Unlogged == 0 || uptime < t.nextAt {
		return
	}
	t.logger.Warn("jobs were trimmed unread by a limit of XADD or of their stream; start workers, or lift the limit",
		"entries", l.Unlogged, "first_key", t.node.Settings.ForLog(l.UnloggedKey))
	l.Unlogged = 0
	l.UnloggedKey = ""
	t.nextAt = uptime + time.Minute
}
