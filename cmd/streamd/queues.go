package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// queue is a row of XQUEUES: names and values in the server's order. Later releases may add names.
type queue struct {
	db     int
	names  []string
	values map[string]any // int64, string, or nil if unknown
}

// name returns the key of the stream.
func (q *queue) name() string {
	name, _ := q.values["key"].(string)
	return name
}

// number returns a value, 0 if it is unknown.
func (q *queue) number(name string) int64 {
	n, _ := q.values[name].(int64)
	return n
}

// left counts the entries that still need work. Without a group it returns 0, because a stream that
// no group reads is not always a queue.
func (q *queue) left() int64 {
	if q.values["group"] == nil {
		return 0
	}
	return q.number("unread") + q.number("held") + q.number("retry") + q.number("dead-letters")
}

// MarshalJSON writes the database, and then the values in the server's order.
func (q *queue) MarshalJSON() ([]byte, error) {
	text := fmt.Appendf(nil, `{"db":%d`, q.db)
	for _, name := range q.names {
		pair, err := json.Marshal(map[string]any{name: q.values[name]})
		if err != nil {
			return nil, err
		}
		text = append(append(text, ','), pair[1:len(pair)-1]...)
	}
	return append(text, '}'), nil
}

func queuesCommand() *cobra.Command {
	// The default timeout is a minute, because there may be very many queues.
	t, asJSON, match, count := &target{within: time.Minute}, false, "*", 0
	var each bool
	cmd := &cobra.Command{
		Use:   "queues [FILE.conf]",
		Short: "List all queues and how much they have to do",
		Long: `queues lists the streams of a server with their consumer groups, those with most to do first, in all databases and on all nodes of a
cluster. Without --addr that is the server that FILE.conf and the environment describe.

UNREAD waits for a consumer, HELD is in work, RETRY failed and is delivered again, DELAYED is added later, DEAD are the dead letters. OLDEST is the age
of the oldest message that is not done. The streams that XPARTITIONS names are summed up in one row, NAME:*.`,
		Example: `  streamd queues
  streamd queues --addr 10.0.0.2:6379 --match 'jobs:*' --count 20`,
		Args: usage(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if count < 0 {
				return usageError{fmt.Errorf("--count cannot be %d: it takes a number from 0 on", count)}
			}
			a, done, err := t.find(args)
			if err != nil {
				return err
			}
			defer done()
			ask := a.summedQueues
			if each {
				ask = a.busiestQueues
			}
			list, asked := ask(match, count)
			if asked = probed(asked); asked != nil && len(list) == 0 {
				return asked
			}
			if count > 0 {
				list = list[:min(count, len(list))]
			}
			if !asJSON {
				return cmp.Or(asked, writeQueues(cmd.OutOrStdout(), list))
			}
			text, err := json.MarshalIndent(append([]*queue{}, list...), "", "  ")
			if err == nil {
				_, err = cmd.OutOrStdout().Write(append(text, '\n'))
			}
			return cmp.Or(asked, err)
		},
	}
	cmd.Flags().StringVar(&match, "match", match, "only streams whose keys match this `PATTERN`")
	cmd.Flags().IntVar(&count, "count", 0, "only the `N` with most to do (default: all)")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON instead of a table")
	cmd.Flags().BoolVar(&each, "partitions", false, "list each partition instead of their sum")
	t.define(cmd)
	return cmd
}

// queues requests the queues of all databases. In a cluster it asks the leader of each shard. If
// there is an error it still returns the queues found.
func (a *asker) queues(words ...string) (list []*queue, err error) {
	defer func() { sortQueues(list) }()
	err = a.eachDatabase(func(db int) (err error) {
		list, err = a.appendQueues(list, db, words)
		return err
	})
	return list, err
}

// eachDatabase calls visit while a is connected to each database, in a cluster on each leader.
func (a *asker) eachDatabase(visit func(db int) error) error {
	info, err := a.info("keyspace", "cluster")
	if err != nil {
		return err
	}
	if info["cluster_enabled"] == "1" {
		return a.visitLeaders(visit)
	}
	return a.visitDatabases(info, visit)
}

// sortQueues puts the queues with most to do first.
func sortQueues(list []*queue) {
	slices.SortFunc(list, func(a, b *queue) int {
		return cmp.Or(cmp.Compare(b.left(), a.left()), cmp.Compare(a.name(), b.name()), cmp.Compare(a.db, b.db))
	})
}

// visitDatabases visits the databases that INFO keyspace has listed.
func (a *asker) visitDatabases(info map[string]string, visit func(db int) error) error {
	for name := range info {
		db, err := strconv.Atoi(strings.TrimPrefix(name, "db"))
		if err != nil {
			continue
		}
		if _, err = a.do("SELECT", strconv.Itoa(db)); err == nil {
			err = visit(db)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *asker) visitLeaders(visit func(db int) error) error {
	s, err := a.status()
	if err != nil {
		return err
	}
	at, asked := s.Self, map[string]bool{}
	for i := range s.Shards {
		leader := s.Shards[i].Leader
		if leader == "" {
			return fmt.Errorf("the slots %s have no leader, and their queues are not listed: `streamd cluster status` says why", s.Shards[i].Slots)
		}
		if asked[leader] {
			continue
		}
		asked[leader] = true
		for j := range s.Nodes {
			if n := &s.Nodes[j]; n.ID == leader && n.ID != at {
				if err := a.turnTo(n); err != nil {
					return err
				}
				at = leader
			}
		}
		if len(s.Shards) == 1 { // several shards have only database 0
			info, err := a.info("keyspace")
			if err != nil {
				return err
			}
			return a.visitDatabases(info, visit)
		}
		if err := visit(0); err != nil {
			return err
		}
	}
	return nil
}

// appendQueues requests the queues of a database.
func (a *asker) appendQueues(list []*queue, db int, words []string) ([]*queue, error) {
	v, err := a.do(append([]string{"XQUEUES"}, words...)...)
	if err != nil {
		return list, err
	}
	for _, row := range v.Elems {
		q := &queue{db: db, values: map[string]any{}}
		for i := 0; i+1 < len(row.Elems); i += 2 {
			name, value := string(row.Elems[i].Text), row.Elems[i+1]
			q.names = append(q.names, name)
			switch n, _ := value.Int(); {
			case value.IsNull():
				q.values[name] = nil
			case value.Kind == ':':
				q.values[name] = n
			default:
				q.values[name] = string(value.Text)
			}
		}
		list = append(list, q)
	}
	return list, nil
}

// writeQueues prints a table. The table has a database column if any queue is outside database 0.
func writeQueues(w io.Writer, list []*queue) error {
	if len(list) == 0 {
		_, err := fmt.Fprintln(w, "no queues")
		return err
	}
	head := []string{"QUEUE", "GROUP", "UNREAD", "HELD", "RETRY", "DELAYED", "DEAD", "OLDEST"}
	many := slices.ContainsFunc(list, func(q *queue) bool { return q.db > 0 })
	if many {
		head = append([]string{"DB"}, head...)
	}
	t := &clusterTable{}
	t.row(head...)
	for _, q := range list {
		group, given := q.values["group"].(string)
		if !given {
			group = "-"
		}
		cells := []string{q.name(), group}
		if n := q.number("partitions"); n > 0 {
			cells[0] += fmt.Sprintf(" (%d partitions)", n)
		}
		for _, name := range []string{"unread", "held", "retry", "delayed", "dead-letters"} {
			text := "-"
			if q.values[name] != nil {
				text = strconv.FormatInt(q.number(name), 10)
			}
			cells = append(cells, text)
		}
		oldest := "-"
		if ms := q.number("oldest-ms"); ms > 0 {
			oldest = (time.Duration(ms) * time.Millisecond).Truncate(time.Second).String()
		}
		if cells = append(cells, oldest); many {
			cells = append([]string{strconv.Itoa(q.db)}, cells...)
		}
		t.row(cells...)
	}
	return t.write(w)
}
