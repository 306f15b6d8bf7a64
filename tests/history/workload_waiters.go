package history

import (
	"context"
	"time"
)

// waitQueues are keys at which clients wait. They get so few elements that they are mostly empty.
var waitQueues = []jobQueue{
	{key: "{wait}:front", put: "RPUSH", take: []string{"BLPOP", "BLMPOP"}, also: "{wait}:second", peek: "LRANGE"},
	{key: "{wait}:second", put: "RPUSH", take: []string{"BLPOP", "BLMPOP"}, peek: "LRANGE"},
	{key: "{wait}:back", put: "LPUSH", take: []string{"BRPOP", "BLMPOP"}, peek: "LRANGE", back: true},
	{key: "{wait}:source", put: "RPUSH", take: []string{"BLMOVE"}, into: "{wait}:moved", peek: "LRANGE"},
	{key: "{wait}:lowest", put: "ZADD", take: []string{"BZPOPMIN", "BZMPOP"}, peek: "ZRANGEBYSCORE"},
	{key: "{wait}:highest", put: "ZADD", take: []string{"BZPOPMAX", "BZMPOP"}, peek: "ZREVRANGEBYSCORE", back: true},
}

const (
	// waitersEach sets the mix of clients in Plan.Waiters: one client in waitersEach adds elements,
	// and the others wait.
	waitersEach = 10
	maxWaitMS   = 6000
)

// waitMix returns the actions of the n-th client of Plan.Waiters.
func waitMix(n int) []action {
	if n%waitersEach == 0 {
		return []action{{100, (*Worker).feed}}
	}
	return []action{{97, (*Worker).wait}, {3, (*Worker).lookAtWaits}}
}

func (k *Worker) feed(ctx context.Context) { k.putInto(ctx, pick(k, waitQueues)) }

// wait waits for an element. One client in eight leaves before its timeout is over.
func (k *Worker) wait(ctx context.Context) {
	q := pick(k, waitQueues)
	o := Op{Kind: Take, Verb: pick(k, q.take), Key: q.key, Into: q.into, Back: q.back, BlockMS: 100 + k.rng.Int64N(maxWaitMS)}
	if q.also != "" && k.rng.IntN(2) == 0 {
		o.Also = q.also
	}
	if k.rng.IntN(8) == 0 {
		short, leave := context.WithTimeout(ctx, time.Duration(k.rng.Int64N(o.BlockMS))*time.Millisecond)
		defer leave()
		ctx = short
	}
	k.perform(ctx, k.main, o)
}

func (k *Worker) lookAtWaits(ctx context.Context) {
	q := pick(k, waitQueues)
	k.perform(ctx, k.main, Op{Kind: Peek, Verb: q.peek, Key: q.key, Back: q.back})
}
