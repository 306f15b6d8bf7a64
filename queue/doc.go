// Package queue adds messages to a stream of streamd, and runs workers for them.
//
//	q := queue.New(rdb, "orders")
//	id, err := q.Add(ctx, queue.Fields{"amount": "19.90"})
//	err = q.Work(ctx, "billing", bill, queue.Concurrency(8), queue.Keep(24*time.Hour))
//
// The client may be go-redis's for a single server, for Sentinel or for a cluster. Producers and
// workers go on through restarts, failovers and splits.
//
// Delivery is at least once. A handler that succeeded runs again for its message only if the
// worker crashed, was paused or could not reach the server. [Message.SetResult] adds a result
// exactly once even then.
//
// The options of the group on the server decide about retries, dead letters, order and rates.
// Package [github.com/streamd/streamd/server/servertest] gives a test its own server.
package queue
