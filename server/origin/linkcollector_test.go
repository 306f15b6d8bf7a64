package origin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
)

// collector is a Sink that keeps what it gets as text. Each item counts as stored at once.
type collector struct {
	mu      sync.Mutex
	changed *sync.Cond
	fulls   int      // snapshots that have begun
	keys    []string // "DB KEY" of the last one
	loaded  bool
	open    []string // commands of a transaction that has not ended
	done    []string // "DB: COMMAND …"
	at      Position

	take func(*Item) error // called first with the lock, if set
}

func newCollector() *collector {
	c := &collector{}
	c.changed = sync.NewCond(&c.mu)
	return c
}

func (c *collector) Begin(full bool) error {
	defer c.changed.Broadcast()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open = nil
	if full {
		c.fulls++
		c.keys, c.done, c.loaded = nil, nil, false
	}
	return nil
}

func (c *collector) Take(item *Item) error {
	defer c.changed.Broadcast()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.take != nil {
		if err := c.take(item); err != nil {
			return err
		}
	}
	if item.Part != nil {
		c.keys = append(c.keys, fmt.Sprintf("%d %s", item.Part.DB, item.Part.Key))
		return nil
	}
	if item.Command != nil {
		c.open = append(c.open, fmt.Sprintf("%d: %s", item.DB, bytes.Join(item.Command, []byte(" "))))
	}
	if !item.Together {
		c.done, c.open, c.at = append(c.done, c.open...), nil, item.At
	}
	return nil
}

func (c *collector) Loaded(at Position, _ [][]byte) error {
	defer c.changed.Broadcast()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loaded, c.at = true, at
	return nil
}

func (c *collector) Stored() Position {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at
}

// follow has a conversation from where the sink is until done, which is called with the sink's
// lock, returns true.
func follow(t *testing.T, l *Link, sink *collector, done func() bool) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var ended error
	var running sync.WaitGroup
	running.Go(func() {
		err := l.Follow(ctx, sink.Stored(), sink)
		sink.mu.Lock()
		defer sink.mu.Unlock()
		ended = err
		sink.changed.Broadcast()
	})
	sink.mu.Lock()
	for !done() {
		if ended != nil {
			t.Fatal(ended)
		}
		sink.changed.Wait()
	}
	sink.mu.Unlock()
	cancel()
	running.Wait()
	if !errors.Is(ended, context.Canceled) {
		t.Errorf("after cancel: %v", ended)
	}
}
