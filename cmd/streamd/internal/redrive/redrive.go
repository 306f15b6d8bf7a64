// Package redrive is `streamd redrive`: it sends the dead letters of a stream back to their groups.
package redrive

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/internal/policy"
)

// batchSize is the largest COUNT of XSEARCH.
const batchSize = 1000

// Letters are dead letters in one stream.
type Letters struct {
	Key string
	IDs []string // the oldest first, so that KEYORDER holds
}

// Find lists the dead letters of a stream, or of one group if group is not empty. The stream may
// also be a dead-letter stream itself. options are those of XSEARCH. Because the list is fixed
// before any letter goes back, a message that fails again does not go round.
func Find(c *connect.Client, stream, group string, options []string) (found []Letters, err error) {
	keys, err := deadLetterKeys(c, stream, group)
	if err != nil {
		return nil, err
	}
	if group != "" {
		options = append([]string{"GROUP", group}, options...)
	}
	if keys[0] != stream {
		options = append([]string{"STREAM", stream}, options...) // queues may share a DLQ
	}
	for _, key := range keys {
		l := Letters{Key: key}
		for from := "+"; from != ""; {
			page, err := c.Do(slices.Concat([]string{"XSEARCH", key, from}, options,
				[]string{"COUNT", strconv.Itoa(batchSize), "CUT", "1"})...)
			if err != nil {
				return nil, fmt.Errorf("search %s: %w", key, err)
			}
			for _, match := range connect.Members(page)["matches"].Elems {
				l.IDs = append(l.IDs, string(match.Elems[0].Text))
			}
			from = connect.Pairs(page)["next"]
		}
		slices.Reverse(l.IDs)
		found = append(found, l)
	}
	return found, nil
}

// deadLetterKeys returns at least one key.
func deadLetterKeys(c *connect.Client, stream, group string) ([]string, error) {
	groups, err := c.Do("XINFO", "GROUPS", stream)
	if err != nil {
		return nil, fmt.Errorf("stream %s: %w", stream, err)
	}
	last, err := c.Do("XREVRANGE", stream, "+", "-", "COUNT", "1")
	if err != nil {
		return nil, fmt.Errorf("stream %s: %w", stream, err)
	}
	if len(last.Elems) == 0 && len(groups.Elems) == 0 ||
		len(last.Elems) > 0 && connect.Pairs(last.Elems[0].Elems[1])["dlq-id"] != "" {
		return []string{stream}, nil
	}
	var keys []string
	for _, g := range groups.Elems {
		if name := connect.Pairs(g)["name"]; group == "" || name == group {
			config, err := c.Do("XGROUP", "CFGGET", stream, name)
			if err != nil {
				return nil, fmt.Errorf("group %s: %w", name, err)
			}
			keys = append(keys, policy.DeadLetterKey(connect.Pairs(config)["DLQ"], stream))
		}
	}
	if keys == nil && group != "" {
		return nil, fmt.Errorf("stream %s has no group %s", stream, group)
	}
	// The default may have letters of a deleted group, or from before a change of DLQ.
	fallback := policy.DeadLetterKey(policy.DeadLetters.Row().Default, stream)
	if _, err := c.Do("XLEN", fallback); err == nil || keys == nil {
		keys = append(keys, fallback)
	}
	slices.Sort(keys)
	return slices.Compact(keys), nil
}

// Send sends the letters back, and returns how many have left their stream.
func (l Letters) Send(c *connect.Client) (sent int, err error) {
	for ids := range slices.Chunk(l.IDs, batchSize) {
		reply, err := c.Do(append([]string{"XREDRIVE", l.Key, "IDS", strconv.Itoa(len(ids))}, ids...)...)
		if err != nil {
			return sent, err
		}
		if n, _ := reply.Int(); int(n) == len(ids) {
			sent += len(ids)
			continue
		}
		// The reply to a repeated command does not count the letters that its first try moved.
		var lookups [][]string
		for _, id := range ids {
			lookups = append(lookups, []string{"XRANGE", l.Key, id, id})
		}
		replies, err := c.DoAll(lookups...)
		if err != nil {
			return sent, err
		}
		for _, r := range replies {
			if r.Err() == nil && len(r.Elems) == 0 {
				sent++
			}
		}
	}
	return sent, nil
}
