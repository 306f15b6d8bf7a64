// Package queues lists the queues of a server or cluster, in all its databases.
package queues

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/streamd/streamd/cmd/streamd/internal/clusterctl"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine/streams"
)

// Queue is a row of XQUEUES: names and values in the server's order. Later releases may add names.
type Queue struct {
	DB     int
	names  []string
	Values map[string]any // int64, string, or nil if unknown
}

// Name returns the key of the stream.
func (q *Queue) Name() string { return q.text("key") }

func (q *Queue) text(name string) string {
	text, _ := q.Values[name].(string)
	return text
}

// Number returns a value, 0 if it is unknown.
func (q *Queue) Number(name string) int64 {
	n, _ := q.Values[name].(int64)
	return n
}

// Troubles returns the queue's troubles, the worst first, and then its warnings.
func (q *Queue) Troubles() []string {
	list := streams.MergeTroubles(q.text("trouble"), q.text("troubles")) // 0.8.0 has only the first
	if q.Values["paused"] == "yes" && !slices.Contains(list, "paused") {
		list = append(list, "paused")
	}
	if warning, ok := q.Values["warning"].(string); ok {
		list = append(list, warning)
	}
	if q.Number("deleted-early") > 0 {
		list = append(list, "deleted-early")
	}
	return list
}

// backlog counts the entries that still need work. Without a group it returns 0, because a stream
// that no group reads is not always a queue.
func (q *Queue) backlog() int64 {
	if q.Values["group"] == nil {
		return 0
	}
	return q.Number("unread") + q.Number("held") + q.Number("retry") + q.Number("dead-letters")
}

// MarshalJSON writes the database, and then the values in the server's order.
func (q *Queue) MarshalJSON() ([]byte, error) {
	text := fmt.Appendf(nil, `{"db":%d`, q.DB)
	for _, name := range q.names {
		pair, err := json.Marshal(map[string]any{name: q.Values[name]})
		if err != nil {
			return nil, err
		}
		text = append(append(text, ','), pair[1:len(pair)-1]...)
	}
	return append(text, '}'), nil
}

// list requests the queues. With an error, it still returns those that it has found.
func list(c *connect.Conn, words ...string) (all []*Queue, err error) {
	err = eachDatabase(c, func() { all = nil }, func(c *connect.Conn) (err error) {
		all, err = appendQueues(all, c, words)
		return err
	})
	sortQueues(all)
	return all, err
}

// eachDatabase calls visit with a connection to each database, in a cluster on each leader. If a
// leader changes meanwhile, it calls reset and begins again.
func eachDatabase(c *connect.Conn, reset func(), visit func(*connect.Conn) error) error {
	visitAll := func(c *connect.Conn) error {
		info, err := c.Info("keyspace")
		for _, db := range slices.Compact(append([]int{0}, info.Databases()...)) {
			err = cmp.Or(err, c.Select(db))
			if err == nil {
				err = visit(c)
			}
		}
		return err
	}
	switch info, err := c.Info("keyspace", "cluster"); {
	case err != nil:
		return err
	case info["cluster_waiting_for"] != "" && info["cluster_shard0"] == "":
		return resp.Error("CLUSTERDOWN this node knows no shards yet: it waits for " + info["cluster_waiting_for"])
	case info["cluster_enabled"] != "1":
		return visitAll(c)
	}
	for ; ; reset() {
		if err := c.EachLeader(clusterctl.Leaders, visitAll); !errors.Is(err, connect.ErrLeaderChanged) {
			return err
		}
	}
}

// sortQueues puts the queues with the largest backlog first.
func sortQueues(list []*Queue) {
	slices.SortFunc(list, func(a, b *Queue) int {
		return cmp.Or(cmp.Compare(b.backlog(), a.backlog()), cmp.Compare(a.Name(), b.Name()), cmp.Compare(a.DB, b.DB))
	})
}

// SortByFinished puts the queues first whose finished and skipped messages take the most bytes.
func SortByFinished(list []*Queue) {
	size := func(q *Queue) int64 { return q.Number("finished-bytes") + q.Number("skipped-bytes") }
	slices.SortStableFunc(list, func(a, b *Queue) int { return cmp.Compare(size(b), size(a)) })
}

// appendQueues requests the queues of a database.
func appendQueues(list []*Queue, c *connect.Conn, words []string) ([]*Queue, error) {
	v, err := c.Do(append([]string{"XQUEUES"}, words...)...)
	if err != nil {
		return list, err
	}
	for _, row := range v.Elems {
		q := &Queue{DB: c.DB, Values: map[string]any{}}
		for i := 0; i+1 < len(row.Elems); i += 2 {
			name, value := string(row.Elems[i].Text), row.Elems[i+1]
			q.names = append(q.names, name)
			switch n, _ := value.Int(); {
			case value.IsNull():
				q.Values[name] = nil
			case value.Kind == ':':
				q.Values[name] = n
			default:
				q.Values[name] = string(value.Text)
			}
		}
		list = append(list, q)
	}
	return list, nil
}

// Reschedule resets all stalled schedules, and returns their number.
func Reschedule(c *connect.Conn) (moved int64, err error) {
	err = eachDatabase(c, func() {}, func(c *connect.Conn) error {
		list, err := appendQueues(nil, c, nil)
		for _, q := range list {
			if q.Number("delayed") == 0 { // a next run is a delayed entry
				continue
			}
			v, err := c.Do("XSCHEDULE", "RESET", q.Name())
			if err != nil {
				return fmt.Errorf("stream %q: %w", q.Name(), err)
			}
			n, _ := v.Int()
			moved += n
		}
		return err
	})
	return moved, err
}
