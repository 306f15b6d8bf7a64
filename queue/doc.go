// Package queue adds messages to a stream of streamd, and runs workers for them.
//
//	var Bill = queue.NewJob[Order]("bill")
//
//	q := queue.New(rdb, "orders").WithTimeout(2 * time.Second)
//	id, err := Bill.Add(ctx, q, Order{Cents: 1990})
//	err = q.Work(ctx, "billing", queue.Router(Bill.Handle(bill)), queue.Keep(24*time.Hour))
//
// A [Job] has a name and a typed payload. [Queue.Add] and a plain [Handler] work with any fields.
//
// The client may be go-redis's for a single server, for Sentinel or for a cluster. Producers and
// workers go on through restarts, failovers and splits.
//
// Delivery is at least once. A handler that succeeded runs again for its message only if the
// worker crashed, was paused or could not reach the server. [Message.SetResult] adds a result
// exactly once even then.
//
// The options of the group on the server decide about retries, dead letters, order and rates.
//
// A [FakeClient] serves unit tests. Package [github.com/streamd/streamd/server/servertest] gives a
// test its own server.
package queue
