package redrive

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
)

// Waiting are the dead letters that wait in one group, because memory is short or their DLQ is
// unusable.
type Waiting struct {
	Stream, Group string
	Count         int
	// Retryable reports whether Send works. A group without VISIBILITY delivers nothing again, and
	// an expired message has to pass through the DLQ.
	Retryable bool
}

// FindWaiting returns the groups of a stream in which letters wait. An empty group stands for all.
func FindWaiting(c *connect.Client, stream, group string) (found []Waiting, err error) {
	groups, err := c.Do("XINFO", "GROUPS", stream)
	if err != nil {
		return nil, fmt.Errorf("stream %s: %w", stream, err)
	}
	for _, g := range groups.Elems {
		name := connect.Pairs(g)["name"]
		if group != "" && name != group {
			continue
		}
		reply, err := c.Do("XGROUP", "CFGGET", stream, name)
		if err != nil {
			return nil, fmt.Errorf("group %s: %w", name, err)
		}
		config := connect.Pairs(reply)
		if count, _ := strconv.Atoi(config["dead-letters-waiting"]); count > 0 {
			retryable := config["VISIBILITY"] != "0" && config["EXPIRED"] != "DLQ"
			found = append(found, Waiting{stream, name, count, retryable})
		}
	}
	return found, nil
}

// Send makes the letters due again with all their attempts, and returns their number.
func (w Waiting) Send(c *connect.Client) (sent int, err error) {
	due, err := c.Do("XGROUP", "DUE", w.Stream, w.Group)
	if err != nil {
		return 0, fmt.Errorf("list the letters that wait in group %s: %w", w.Group, err)
	}
	var all []string
	for _, row := range due.Elems {
		if dueInMS, _ := row.Elems[3].Int(); dueInMS < 0 {
			all = append(all, string(row.Elems[0].Text))
		}
	}
	for ids := range slices.Chunk(all, batchSize) {
		head := []string{"XNACK", w.Stream, w.Group, "SILENT", "IDS", strconv.Itoa(len(ids))}
		reply, err := c.Do(slices.Concat(head, ids, []string{"RETRYCOUNT", "0"})...)
		if err != nil {
			return sent, fmt.Errorf("retry the letters that wait in group %s: %w", w.Group, err)
		}
		n, _ := reply.Int()
		sent += int(n)
	}
	return sent, nil
}
