package queues

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
)

const (
	// maxTroubled bounds the queues that CountTroubled requests from each database of each leader.
	maxTroubled = 100
	// longJob is how long a job may run before its late queue counts.
	longJob = time.Hour
	// countShare divides the time that is left, so that a hanging leader delays the caller little.
	countShare = 4
)

// Troubled is the number of queues in trouble. The partitions of a name count once.
type Troubled struct {
	Count   int64 `json:"count"`
	Partial bool  `json:"partial"` // there may be more
}

// CountTroubled returns nil if no queue is in trouble, or if the user or the server lacks XQUEUES.
// The context of c must have a deadline.
func CountTroubled(c *connect.Conn) *Troubled {
	deadline, _ := c.Context().Deadline()
	ctx, done := context.WithTimeout(c.Context(), time.Until(deadline)/countShare)
	defer done()
	c = c.Endpoint().Conn(ctx, c.Addr)
	defer c.Close()
	all, err := list(c, "COUNT", strconv.Itoa(maxTroubled), "TROUBLE")
	all = slices.DeleteFunc(all, func(q *Queue) bool { return q.text("trouble") == "" && q.text("warning") == "" })
	t := &Troubled{Partial: err != nil || len(all) >= maxTroubled}
	t.Count = int64(len(sumPartitions(slices.DeleteFunc(all, (*Queue).flows))))
	if t.Count == 0 && (err == nil || connect.Code(err) == "NOPERM" || connect.Code(err) == "ERR") {
		return nil
	}
	return t
}

// flows reports whether the queue has no trouble, or is late only because of running jobs.
func (q *Queue) flows() bool {
	troubles := cmp.Or(q.text("troubles"), q.text("trouble"))
	waiting := q.Number("unread") + q.Number("retry")
	return troubles == "" || troubles == "late" && waiting == 0 && q.Number("oldest-ms") < longJob.Milliseconds()
}

func (t *Troubled) String() string {
	text := cli.Count(t.Count, "queue needs", "queues need") + " a look"
	if t.Count == 0 {
		text = "not all queues could be checked"
	} else if t.Partial {
		text = "at least " + text
	}
	return text + ": see `streamd queues`"
}
