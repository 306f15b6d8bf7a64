package history

import (
	"context"
	"fmt"
	"slices"
)

// jobQueue is a key in which job libraries keep jobs, and the commands that they use on that key.
type jobQueue struct {
	key    string
	put    string
	take   []string
	into   string // key to which a job is moved while it is worked on; "": it is not moved
	remove string // command that removes a job; "": none is used
	peek   string
	also   string // key of a second list at which some clients wait as well; "": none
	back   bool   // take jobs from the other end, see Op.Back
}

var jobQueues = []jobQueue{
	{key: "{jobs}:wait", put: "RPUSH", take: []string{"LMOVE", "BLMOVE"}, into: "{jobs}:active", peek: "LRANGE"},
	{key: "jobs:list", put: "RPUSH", take: []string{"LPOP"}, peek: "LRANGE"},
	{key: "jobs:zset", put: "ZADD", take: []string{"ZPOPMIN"}, remove: "ZREM", peek: "ZRANGEBYSCORE"},
	{key: "jobs:set", put: "SADD", take: []string{"SPOP"}, peek: "SMEMBERS"},
}

const (
	jobHash    = "jobs:hash"
	registers  = 4 // fields r0… of the hash
	counters   = 2 // fields n0… of the hash
	jobBlockMS = 200
)

// jobMix has the actions of the clients of Plan.Jobs. They take more jobs than they add, so that
// some clients wait.
func jobMix() []action {
	return []action{
		{32, (*Worker).put},
		{36, (*Worker).take},
		{10, (*Worker).finish},
		{2, (*Worker).peek},
		{14, (*Worker).register},
		{6, (*Worker).count},
	}
}

func (k *Worker) put(ctx context.Context) { k.putInto(ctx, pick(k, jobQueues)) }

func (k *Worker) putInto(ctx context.Context, q jobQueue) {
	k.counter++
	o := Op{Kind: Put, Verb: q.put, Key: q.key, Back: q.back, Value: Value(fmt.Sprintf("p%d", k.process), k.counter)}
	if q.put == "ZADD" {
		o.Score = k.rng.Int64N(5)
	}
	k.perform(ctx, k.main, o)
}

func (k *Worker) take(ctx context.Context) {
	q := pick(k, jobQueues)
	if q.remove != "" && k.rng.IntN(2) == 0 {
		k.race(ctx, q)
		return
	}
	o := Op{Kind: Take, Verb: pick(k, q.take), Key: q.key, Into: q.into}
	if o.Verb == "BLMOVE" {
		o.BlockMS = jobBlockMS
	}
	o = k.perform(ctx, k.main, o)
	if q.into != "" {
		k.active = append(k.active, o.Elements...)
	}
}

// race reads the first few jobs and removes one of them. The job belongs to the client whose ZREM
// is answered 1.
func (k *Worker) race(ctx context.Context, q jobQueue) {
	o := k.perform(ctx, k.main, Op{Kind: Peek, Verb: q.peek, Key: q.key, Count: 3})
	if len(o.Elements) > 0 {
		k.perform(ctx, k.main, Op{Kind: Remove, Verb: q.remove, Key: q.key, Value: pick(k, o.Elements).Value})
	}
}

// finish removes one of the worker's jobs from the list of active jobs. If the answer is in doubt,
// it tries again.
func (k *Worker) finish(ctx context.Context) {
	if len(k.active) == 0 {
		k.take(ctx)
		return
	}
	o := k.perform(ctx, k.main, Op{Kind: Remove, Verb: "LREM", Key: jobQueues[0].into, Value: k.active[0].Value})
	if o.Class == Done {
		k.active = slices.Delete(k.active, 0, 1)
	}
}

func (k *Worker) peek(ctx context.Context) {
	q := pick(k, jobQueues)
	k.perform(ctx, k.main, Op{Kind: Peek, Verb: q.peek, Key: q.key})
}

func (k *Worker) register(ctx context.Context) {
	o := Op{Kind: Hash, Verb: "HGET", Key: jobHash, Field: fmt.Sprint("r", k.rng.IntN(registers))}
	switch k.rng.IntN(8) {
	case 0:
		o.Verb = "HDEL"
	case 1, 2, 3:
		k.counter++
		o.Verb, o.Value = "HSET", Value(fmt.Sprintf("p%d", k.process), k.counter)
	}
	k.perform(ctx, k.main, o)
}

func (k *Worker) count(ctx context.Context) {
	k.perform(ctx, k.main, Op{
		Kind:  Hash,
		Verb:  pick(k, []string{"HINCRBY", "HINCRBY", "HGET"}),
		Key:   jobHash,
		Field: fmt.Sprint("n", k.rng.IntN(counters)),
	})
}

// lastElements returns the reads that show the final elements of the queues.
func lastElements(queues []jobQueue) (list []Op) {
	for _, q := range queues {
		list = append(list, Op{Kind: Peek, Verb: q.peek, Key: q.key, Back: q.back})
		if q.into != "" {
			list = append(list, Op{Kind: Peek, Verb: q.peek, Key: q.into})
		}
	}
	return list
}

// lastFields returns the reads that show the final fields of the hash.
func lastFields() (list []Op) {
	for i := range registers {
		list = append(list, Op{Kind: Hash, Verb: "HGET", Key: jobHash, Field: fmt.Sprint("r", i)})
	}
	for i := range counters {
		list = append(list, Op{Kind: Hash, Verb: "HGET", Key: jobHash, Field: fmt.Sprint("n", i)})
	}
	return list
}
