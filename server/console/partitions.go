package console

import (
	"cmp"
	"slices"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/partitions"
)

func (q *queue) isPartition() bool {
	_, ok := partitions.Whole(q.Key)
	return ok
}

// partitionSum has the additional fields of a row that sums up partitions.
type partitionSum struct {
	Keys    []string
	Pattern string // matches the keys of the partitions
}

// summedQueues returns at least the first count queues by their trouble, with one row for the
// partitions of a name. cut reports whether further queues exist that cannot be listed.
func (v *visit) summedQueues(pattern string, count int) (list []*queue, cut bool) {
	list = v.queues(pattern, count, "TROUBLE")
	if v.has("partitions") || !slices.ContainsFunc(list, (*queue).isPartition) {
		return list, false
	}
	if len(list) >= min(count, command.MostQueues) { // some partitions may be missing
		parts := slices.DeleteFunc(v.askQueues("MATCH", partitions.Pattern), func(q *queue) bool {
			return !q.isPartition() || !resp.Match([]byte(pattern), []byte(q.Key))
		})
		list = v.queues(pattern, count+len(parts), "TROUBLE")
		cut = len(list) >= command.MostQueues
		list = append(slices.DeleteFunc(list, (*queue).isPartition), parts...)
	}
	return sumPartitions(list), cut
}

// sumPartitions joins the rows of partitions with the same name and group. The partitions are in
// the order of byTrouble, so a sum keeps the worst trouble.
func sumPartitions(list []*queue) (rows []*queue) {
	type whole struct {
		name    partitions.Name
		group   string
		grouped bool
	}
	sums := map[whole]*queue{}
	for _, q := range list {
		name, ok := partitions.Whole(q.Key)
		switch at := (whole{name, q.Group, q.Grouped}); {
		case !ok:
			rows = append(rows, q)
		case sums[at] == nil:
			rows, sums[at] = append(rows, q), q
		default:
			sums[at].addPartition(name, q)
		}
	}
	slices.SortFunc(rows, byTrouble)
	return rows
}

func (q *queue) addPartition(name partitions.Name, part *queue) {
	if q.Sum == nil {
		q.Sum = &partitionSum{[]string{q.Key}, exactly(name.Base) + ":[0-9]*:{*}" + exactly(name.Rest)}
		q.Key = name.String()
	}
	q.Sum.Keys = append(q.Sum.Keys, part.Key)
	q.Unread, q.Held, q.Retry = q.Unread+part.Unread, q.Held+part.Held, q.Retry+part.Retry
	q.Delayed, q.Dead = q.Delayed+part.Delayed, q.Dead+part.Dead
	q.FinishedBytes += part.FinishedBytes
	q.SkippedBytes += part.SkippedBytes
	q.Troubles = strings.Join(append(q.AllTroubles(), part.AllTroubles()...), ",")
	q.Warning = cmp.Or(q.Warning, part.Warning)
	q.Consumers = max(q.Consumers, part.Consumers) // a worker reads all partitions
	q.OldestMS, q.Paused = max(q.OldestMS, part.OldestMS), q.Paused || part.Paused
}

// maxPartitionRates bounds the partitions whose rates one page asks for.
const maxPartitionRates = 2 * partitions.Max

// addRates gives the rows of a page their rates.
func (v *visit) addRates(rows []*queue) {
	left := maxPartitionRates
	for _, q := range rows {
		var group []string
		if q.Grouped {
			group = []string{q.Group}
		}
		if q.Sum == nil {
			q.Rates = v.ratesOf(q.Key, group...)
		} else {
			left -= len(q.Sum.Keys)
			if left >= 0 {
				q.Rates = v.summedRates(q.Sum.Keys, group)
			}
		}
	}
}
