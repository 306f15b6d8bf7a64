package queue_test

import (
	"context"
	"testing"

	"github.com/streamd/streamd/queue"
)

// BenchmarkAdd shows the cost of the goroutine that lets a call return when its context ends.
func BenchmarkAdd(b *testing.B) {
	for name, ctx := range map[string]context.Context{"background": context.Background(), "cancellable": b.Context()} {
		b.Run(name, func(b *testing.B) {
			q := queue.New(rdb, "bench")
			defer rdb.Del(ctx, "bench")
			b.ReportAllocs()
			for b.Loop() {
				if _, err := q.Add(ctx, queue.Fields{"a": "b"}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
