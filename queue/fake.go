package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// FakeClient takes the place of a go-redis client in unit tests, and opens no socket. It only
// records: it has no clock, and does not deduplicate. A worker refuses it; [FakeClient.Run] runs a
// handler. Many goroutines may use it at once.
type FakeClient struct {
	redis.UniversalClient // its hook answers the commands

	mu        sync.Mutex     // guards the fields below
	messages  []*fakeMessage // also the cancelled ones
	schedules []Scheduled
}

// Added is a message that a [FakeClient] has recorded.
type Added struct {
	Stream, ID string
	Fields     Fields
	Delay, TTL time.Duration // Delay is also the wait of Debounce
	Unique     string        // the name of Unique or Debounce
}

// Scheduled is a schedule that a [FakeClient] has recorded.
type Scheduled struct {
	Stream, Name string
	Fields       Fields
}

type fakeMessage struct {
	Added
	cancelled bool
	outcome   Outcome // of the last run; "": none
	attempts  int
	failure   string
}

// NewFakeClient returns a client for [New] that has recorded nothing.
func NewFakeClient() *FakeClient {
	f := &FakeClient{}
	client := redis.NewClient(&redis.Options{
		Dialer: func(context.Context, string, string) (net.Conn, error) {
			return nil, errors.New("a FakeClient opens no connection")
		},
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})
	client.AddHook(fakeHook{f})
	f.UniversalClient = client
	return f
}

// Added returns the messages of these streams, or of all, in order and without the cancelled ones.
func (f *FakeClient) Added(streams ...string) (list []Added) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range f.messages {
		if added := m.Added; !m.cancelled && (len(streams) == 0 || slices.Contains(streams, m.Stream)) {
			added.Fields = maps.Clone(added.Fields)
			list = append(list, added)
		}
	}
	return list
}

// Schedules returns the schedules of these streams, or of all.
func (f *FakeClient) Schedules(streams ...string) (list []Scheduled) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.schedules {
		if len(streams) == 0 || slices.Contains(streams, s.Stream) {
			s.Fields = maps.Clone(s.Fields)
			list = append(list, s)
		}
	}
	return list
}

// RunOptions has the options of [FakeClient.Run].
type RunOptions struct {
	Middleware  []Middleware // as for [Use]
	Attempt     int          // 0 is 1
	LastAttempt bool
}

// Run calls handler once for a message, as a worker would, and returns its error. A panic is an
// error too. Run records the handler's result (see [Message.SetResult]) as an added message, and
// [Queue.Status] then tells the outcome.
func (f *FakeClient) Run(ctx context.Context, handler Handler, added Added, o RunOptions) error {
	if handler == nil || o.Attempt < 0 {
		return errors.New("a run needs a handler, and no negative attempt")
	}
	handler, err := wrap(handler, o.Middleware)
	if err != nil {
		return err
	}
	attempt := cmp.Or(o.Attempt, 1)
	m := &Message{ID: added.ID, Stream: added.Stream, Fields: Fields{}, Attempt: attempt, LastAttempt: o.LastAttempt}
	m.faked = m
	maps.Copy(m.Fields, added.Fields)
	err = recovering(handler)(ctx, m)

	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil && m.result != nil {
		if _, refusal := f.xadd(m.resultStream, wordsOf(m.result)); refusal != nil {
			err = fmt.Errorf("add the result to %s: %w", m.resultStream, refusal)
		}
	}
	if recorded := f.find(added.Stream, added.ID); recorded != nil {
		recorded.outcome = decide(err, o.LastAttempt || m.LastAttempt, false)
		recorded.attempts = attempt
		if recorded.outcome == Failed || recorded.outcome == Dead {
			recorded.failure = errorText(err)
		}
	}
	return err
}

// find runs under the mutex.
func (f *FakeClient) find(stream, id string) *fakeMessage {
	for _, m := range f.messages {
		if m.Stream == stream && m.ID == id {
			return m
		}
	}
	return nil
}
