package main

import (
	"slices"
	"strconv"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/partitions"
)

// busiestQueues returns at least the count queues with most to do, or all if count is 0.
func (a *asker) busiestQueues(match string, count int) ([]*queue, error) {
	if count == 0 || count > command.MostQueues {
		return a.queues("MATCH", match)
	}
	return a.queues("MATCH", match, "COUNT", strconv.Itoa(count))
}

// summedQueues is busiestQueues with one row for the partitions of a name. Small partitions can add
// up to the busiest queue, so it reads them all.
func (a *asker) summedQueues(match string, count int) ([]*queue, error) {
	if count == 0 || count > command.MostQueues {
		list, err := a.queues("MATCH", match)
		return sumPartitions(list), err
	}
	parts, partsErr := a.queues("MATCH", partitions.Pattern)
	parts = slices.DeleteFunc(parts, func(q *queue) bool {
		return !q.isPartition() || !resp.Match([]byte(match), []byte(q.name()))
	})
	list, err := a.busiestQueues(match, count+len(parts))
	if partsErr != nil {
		err = partsErr
	}
	return sumPartitions(append(slices.DeleteFunc(list, (*queue).isPartition), parts...)), err
}

func (q *queue) isPartition() bool {
	_, ok := partitions.Whole(q.name())
	return ok
}

// sumPartitions joins the rows of partitions with the same database, name and group.
func sumPartitions(list []*queue) (rows []*queue) {
	type whole struct {
		db      int
		name    partitions.Name
		group   string
		grouped bool
	}
	sums := map[whole]*queue{}
	for _, q := range list {
		name, ok := partitions.Whole(q.name())
		group, grouped := q.values["group"].(string)
		at := whole{q.db, name, group, grouped}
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

func (q *queue) addPartition(name partitions.Name, part *queue) {
	if q.number("partitions") == 0 {
		q.names = append(q.names, "partitions")
	}
	q.values["key"], q.values["partitions"] = name.String(), max(q.number("partitions"), 1)+1
	for _, figure := range []string{"unread", "held", "retry", "delayed", "dead-letters"} {
		if q.values[figure] == nil || part.values[figure] == nil {
			q.values[figure] = nil
		} else {
			q.values[figure] = q.number(figure) + part.number(figure)
		}
	}
	for _, figure := range []string{"oldest-ms", "consumers"} { // a worker reads all partitions
		q.values[figure] = max(q.number(figure), part.number(figure))
	}
	if part.troubleRank() > q.troubleRank() {
		q.values["trouble"] = part.values["trouble"]
	}
	if part.values["paused"] == "yes" {
		q.values["paused"] = "yes"
	}
	if part.values["dlq"] != q.values["dlq"] {
		q.values["dlq"] = nil
	}
}

func (q *queue) troubleRank() int {
	trouble, _ := q.values["trouble"].(string)
	return slices.Index(streams.Troubles[:], trouble)
}
