package cluster

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
)

const (
	// purgeLevel is the feature level that callPurge needs.
	purgeLevel = 5
	// A node answers callPurge within purgePoll, and counts as down after purgeTimeout.
	purgePoll, purgeTimeout = time.Second, 15 * time.Second
)

// PurgePhases are the two phases in which a node removes the bytes of deleted data.
type PurgePhases interface {
	// Scrub removes them from the state of a shard that this node leads, and waits for the commit.
	Scrub(ctx context.Context, shard int) error
	// Erase removes them from the files. It repeats each step of replaceLog until that succeeds.
	Erase(ctx context.Context, replaceLog ...func() error) error
}

// purgeQuestion is the request of callPurge. A phase may take longer than a call, so the request is
// repeated until the answer is Done.
type purgeQuestion struct {
	ID    string `json:"id"`
	Scrub uint16 `json:"scrub,omitempty"` // the group to scrub; 0: erase
}

type purgeAnswer struct {
	Done  bool   `json:"done"`
	Error string `json:"error,omitempty"`
}

// purger runs the phases of purges on this node.
type purger struct {
	node *Node

	mu   sync.Mutex // guards runs
	runs map[purgeQuestion]chan purgeAnswer
}

// Purge removes the bytes of the data that was deleted before the call from all nodes. It goes on
// after a failure, and its error names each shard and node that may still have some.
func (n *Node) Purge(ctx context.Context) error {
	meta := n.host.committed.Load()
	if meta.Level < purgeLevel {
		return fmt.Errorf("a purge needs feature level %d: upgrade all nodes", purgeLevel)
	}
	var failures []string
	for id := uint16(shardGroup); int(id) < n.ids(); id++ { // also the shards that splits add meanwhile
		if leader, _ := n.leaderOf(id); leader == "" {
			failures = append(failures, fmt.Sprintf("shard %d has no leader", id))
		} else if err := n.askToPurge(ctx, leader, id); err != nil {
			failures = append(failures, fmt.Sprintf("shard %d: %v", id, err))
		}
	}
	for _, m := range n.host.committed.Load().Nodes { // one at a time, because snapshots slow a node down
		if m.State == StateRemoved {
			continue
		}
		if err := n.askToPurge(ctx, m.ID, 0); err != nil {
			failures = append(failures, fmt.Sprintf("node %s (%s): %v", m.ID, m.Peer, err))
		}
	}
	if now := n.host.committed.Load(); len(now.Shards) != len(meta.Shards) || len(now.Splits) != len(meta.Splits) {
		failures = append(failures, "a shard was split meanwhile")
	}
	if failures != nil {
		return errors.New(strings.Join(failures, "; "))
	}
	return nil
}

func (n *Node) askToPurge(ctx context.Context, node string, scrub uint16) error {
	for q := (purgeQuestion{rand.Text(), scrub}); ; {
		call, cancel := context.WithTimeout(ctx, purgeTimeout)
		answer, err := ask[purgeAnswer](call, n, node, callPurge, q)
		cancel()
		switch {
		case err != nil:
			return fmt.Errorf("away: %w", err)
		case answer.Error != "":
			return errors.New(answer.Error)
		case answer.Done:
			return nil
		}
	}
}

// take answers callPurge.
func (p *purger) take(_ context.Context, _ string, payload []byte) ([]byte, error) {
	var q purgeQuestion
	if err := json.Unmarshal(payload, &q); err != nil {
		return nil, err
	}
	var answer purgeAnswer
	select {
	case answer = <-p.start(q):
	case <-time.After(purgePoll):
	case <-p.node.ctx.Done():
		answer.Error = "this node is closing"
	}
	return json.Marshal(answer)
}

// start begins a phase unless it runs already, and returns the channel for its answer.
func (p *purger) start(q purgeQuestion) <-chan purgeAnswer {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.runs[q] != nil || p.node.ctx.Err() != nil {
		return p.runs[q]
	}
	done := make(chan purgeAnswer, 1)
	p.runs[q] = done
	p.node.running.Go(func() {
		answer := purgeAnswer{Done: true}
		if err := p.run(q); err != nil {
			answer.Error = err.Error()
		}
		done <- answer
		p.node.pause(purgeTimeout)
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.runs, q)
	})
	return done
}

func (p *purger) run(q purgeQuestion) error {
	n := p.node
	switch {
	case n.options.Purge == nil || int(q.Scrub) >= n.ids():
		return errors.New("this node cannot purge that shard")
	case q.Scrub != 0:
		return n.options.Purge.Scrub(n.ctx, int(q.Scrub)-shardGroup)
	}
	var steps []func() error
	for _, s := range n.bundledShards() {
		if s.away() {
			steps = append(steps, s.checkReleased)
			continue
		}
		scrubbed, err := n.catchUp(n.ctx, s.id)
		if err != nil {
			return err
		}
		steps = append(steps, func() error { return s.dropThrough(scrubbed) })
	}
	// The segment is rotated last, because dropping one group's entries may copy old entries of
	// another group into it.
	var written uint64
	return n.options.Purge.Erase(n.ctx, append(steps,
		func() error { written, _ = n.logs.Progress(); return nil },
		func() error { return n.logs.Erase(written) })...)
}

func (s *bundledShard) checkReleased() error {
	if s.hasData() {
		return fmt.Errorf("shard %d has moved away, but its data is still here", s.id)
	}
	return nil
}

// dropThrough replaces the entries up to an index by a snapshot.
func (s *bundledShard) dropThrough(index uint64) error {
	if s.snapshotIndex() < index {
		if err := s.group.Snapshot(); err != nil {
			return err
		}
	}
	return s.log.DropThrough(index)
}
