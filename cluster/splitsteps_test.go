package cluster

import (
	"context"
	"errors"
	"testing"

	"github.com/streamd/streamd/internal/journal"
)

// busySplitter is a shard that cannot be paused.
type busySplitter struct{ journal.Splitter }

func (busySplitter) Pause(context.Context, journal.Split) (func(), error) {
	return nil, errors.New("a script runs")
}

// TestFailedCutNamesItsObject: the text completes "the split is waiting for".
func TestFailedCutNamesItsObject(t *testing.T) {
	d := splitDriver{node: &Node{ctx: t.Context()}}
	d.node.splitters[1] = busySplitter{}
	const want = "another attempt: a script runs"
	got := d.tryCut(&metaState{}, &metaSplit{From: 1, To: 2}, 1)
	if shown := *d.waiting.Load(); got != want || shown != want {
		t.Errorf("the split waits for %q, then for %q; want %q", shown, got, want)
	}
}
