package queues

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/partitions"
)

// Busiest returns at least the `count` queues with the largest backlog, or all if count is 0.
func Busiest(c *connect.Conn, match string, count int) ([]*Queue, error) {
	if count == 0 || count > command.MostQueues {
		return list(c, "MATCH", match)
	}
	return list(c, "MATCH", match, "COUNT", strconv.Itoa(count))
}

// Summed is Busiest with one row for the partitions of a name. Small partitions can add
// up to the busiest queue, so it reads them all.
func Summed(c *connect.Conn, match string, count int) ([]*Queue, error) {
	if count == 0 || count > command.MostQueues {
		all, err := list(c, "MATCH", match)
		return sumPartitions(all), err
	}
	parts, partsErr := list(c, "MATCH", partitions.Pattern)
	parts = slices.DeleteFunc(parts, func(q *Queue) bool {
		return !q.isPartition() || !resp.Match([]byte(match), []byte(q.Name()))
	})
	all, err := Busiest(c, match, count+len(parts))
	if partsErr != nil {
		err = partsErr
	}
	return sumPartitions(append(slices.DeleteFunc(all, (*Queue).isPartition), parts...)), err
}

func (q *Queue) isPartition() bool {
	_, ok := partitions.Whole(q.Name())
	return ok
}

// sumPartitions joins the rows of partitions with the same database, name and group.
func sumPartitions(all []*Queue) (rows []*Queue) {
	type whole struct {
		db      int
		name    partitions.Name
		group   string
		grouped bool
	}
	sums := map[whole]*Queue{}
	for _, q := range all {
		name, ok := partitions.Whole(q.Name())
		group, grouped := q.Values["group"].(string)
		at := whole{q.DB, name, group, grouped}
		switch {
		case !ok:
			rows = append(rows, q)
		case sums[at] == nil:
			rows, sums[at] = append(rows, q), q
		default:
			sums[at].addPartition(name, q)
		}
	}
	sortQueues(rows)
	return rows
}

func (q *Queue) addPartition(name partitions.Name, part *Queue) {
	if q.Number("partitions") == 0 {
		q.names = append(q.names, "partitions")
	}
	q.Values["key"], q.Values["partitions"] = name.String(), max(q.Number("partitions"), 1)+1
	for _, figure := range []string{"unread", "held", "retry", "delayed", "dead-letters", "finished", "finished-bytes"} {
		if q.Values[figure] == nil || part.Values[figure] == nil {
			q.Values[figure] = nil
		} else {
			q.Values[figure] = q.Number(figure) + part.Number(figure)
		}
	}
	for _, figure := range []string{"skipped", "skipped-bytes", "deleted-early"} { // absent if they are 0
		if part.Values[figure] == nil {
			continue
		}
		if q.Values[figure] == nil {
			q.names = append(q.names, figure)
		}
		q.Values[figure] = q.Number(figure) + part.Number(figure)
	}
	q.Values["skipped-below"] = nil                             // each partition has its own
	for _, figure := range []string{"oldest-ms", "consumers"} { // a worker reads all partitions
		q.Values[figure] = max(q.Number(figure), part.Number(figure))
	}
	q.addTroubles(part)
	if q.Values["warning"] == nil && part.Values["warning"] != nil {
		q.names = append(q.names, "warning")
		q.Values["warning"] = part.Values["warning"]
	}
	if part.Values["paused"] == "yes" {
		q.Values["paused"] = "yes"
	}
	if part.Values["dlq"] != q.Values["dlq"] {
		q.Values["dlq"] = nil
	}
}

func (q *Queue) addTroubles(part *Queue) {
	all := streams.MergeTroubles(q.text("trouble"), q.text("troubles"), part.text("trouble"), part.text("troubles"))
	if len(all) == 0 {
		return
	}
	q.Values["trouble"] = cmp.Or(streams.MergeTroubles(q.text("trouble"), part.text("trouble"))...)
	if len(all) == 1 {
		return
	}
	if q.Values["troubles"] == nil {
		q.names = append(q.names, "troubles")
	}
	q.Values["troubles"] = strings.Join(all, ",")
}
