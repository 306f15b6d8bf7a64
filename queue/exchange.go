package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
)

// exchange has the commands of a producer for one round trip through the caller's client. Each may
// safely run twice.
type exchange struct {
	commands  [][]any
	keyIndex  int8 // of the stream, for a cluster client
	gateIndex int  // of the argument of the first command that a gate replaces
	pipelined bool
	ids       []string // gets the id in each reply; may be nil
}

// retryTimeout is well below the default IDMP-DURATION, after which a retry would add a duplicate.
const retryTimeout = 30 * time.Second

// retry repeats an exchange until it succeeds, its error is not retryable, or ctx ends. No try
// starts after retryTimeout, but a slow one may finish. It returns the first reply, and reports
// whether a try may have had an effect that no reply has confirmed.
func (q *Queue) retry(ctx context.Context, x exchange, v verdicts) (reply any, mayExist bool, err error) {
	if q.err != nil {
		return nil, false, q.err
	}
	retrying, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	var last error // the last failure that the end of retrying did not cause
	for failures := 0; retrying.Err() == nil; failures++ {
		g := &gate{word: fmt.Sprint(x.commands[0][x.gateIndex])}
		replies, err := q.await(ctx, func() []*redis.Cmd { return x.send(gateContext{retrying, g}, q.client, g) })
		if err == nil {
			x.noteIDs(replies)
			err = firstError(replies)
		}
		if err == nil {
			return replies[0].Val(), mayExist, nil
		}
		if !g.shut() && (g.state.Load() == retried || !allAnswered(replies)) {
			mayExist = true
		}
		switch {
		case !q.retryable(err) && mayExist:
			return nil, true, v.explain(err, true)
		case !q.retryable(err):
			return nil, false, err
		case !errors.Is(err, retrying.Err()):
			last = explainNoLeader(err)
		}
		q.awaitRetry(retrying, failures)
	}
	return nil, mayExist, v.explain(errors.Join(retrying.Err(), last), mayExist)
}

func (x exchange) send(ctx context.Context, client redis.UniversalClient, g *gate) []*redis.Cmd {
	args := slices.Clone(x.commands[0])
	args[x.gateIndex] = g
	switch {
	case x.pipelined:
		return pipeline(ctx, client, append([][]any{args}, x.commands[1:]...))
	case x.keyIndex == 0:
		return []*redis.Cmd{client.Do(ctx, args...)}
	}
	cmd := redis.NewCmd(ctx, args...)
	cmd.SetFirstKeyPos(x.keyIndex)
	cmd.SetErr(client.Process(ctx, cmd))
	return []*redis.Cmd{cmd}
}

func (x exchange) noteIDs(replies []*redis.Cmd) {
	for i := range x.ids {
		if replies[i].Err() == nil {
			x.ids[i] = as[string](replies[i].Val())
		}
	}
}

// allAnswered reports whether the server has carried out or refused each command for certain.
func allAnswered(replies []*redis.Cmd) bool {
	return replies != nil && !slices.ContainsFunc(replies, func(reply *redis.Cmd) bool {
		word := code(reply.Err())
		// go-redis may copy the error of one command in a pipeline to those that have a value.
		return reply.Err() != nil && (word == "" || word == "INDOUBT" || reply.Val() != nil)
	})
}

// await returns the replies of send, unless ctx ends or the leader is replaced before. By default
// go-redis ignores a context while it waits for a socket, so send may go on in the background. That
// takes a goroutine, which a call to one server without a deadline saves.
func (q *Queue) await(ctx context.Context, send func() []*redis.Cmd) ([]*redis.Cmd, error) {
	replaced := make(chan struct{})
	watch := q.watchLeader(nil, func() { close(replaced) })
	defer watch.stop()
	if _, limited := ctx.Deadline(); !limited && watch == nil {
		return send(), nil
	}
	var replies []*redis.Cmd
	var panicked any
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer func() { panicked = recover() }() // a hook's panic belongs to the caller
		growStack()
		watch.noteLeader(ctx)
		replies = send()
	}()
	select {
	case <-ended:
	case <-replaced:
		return nil, errLeaderReplaced
	case <-ctx.Done():
		select {
		case <-ended:
		default:
			return nil, ctx.Err()
		}
	}
	if replies == nil {
		panic(panicked)
	}
	return replies, nil
}

// do sends one command. Its argument after the stream must not be a key.
func (q *Queue) do(ctx context.Context, v verdicts, keyIndex int8, args ...any) (reply any, err error) {
	ctx, cancel := q.limit(ctx)
	defer cancel()
	x := exchange{commands: [][]any{args}, keyIndex: keyIndex, gateIndex: int(keyIndex) + 1}
	reply, _, err = q.retry(ctx, x, v)
	return reply, err
}
