package clusters

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// simple are clients without cluster support and without retries, each with a stream of its own at nodes that forward, and what they
// were told.
type simple struct {
	t       *testing.T
	stop    atomic.Bool
	answers atomic.Int64

	mu      sync.Mutex
	ids     map[string]string // value → id
	doubt   map[string]bool
	refused map[string]bool
	odd     []string // errors that are neither
}

// append adds entries to a stream, pipelines of three, until stop. The ids that one client is told must ascend.
func (s *simple) append(p *kit.Process, stream, client string) {
	r := redis.NewClient(&redis.Options{Addr: p.Addr, MaxRetries: -1, ReadTimeout: kit.ReplyTimeout, WriteTimeout: kit.ReplyTimeout})
	defer r.Close()
	ctx, last := context.Background(), "0-0"
	for n := 0; !s.stop.Load(); n++ {
		var values []string
		var replies []*redis.StringCmd
		_, _ = r.Pipelined(ctx, func(pipe redis.Pipeliner) error {
			for i := range 3 {
				value := fmt.Sprintf("%s-%d-%d", client, n, i)
				values = append(values, value)
				replies = append(replies, pipe.XAdd(ctx, &redis.XAddArgs{Stream: stream, Values: []string{"v", value}}))
			}
			return nil
		})
		s.mu.Lock()
		for i, reply := range replies {
			id, err := reply.Result()
			switch {
			case err == nil:
				if compareIDs(id, last) <= 0 {
					s.t.Errorf("%s became %s, after %s", values[i], id, last)
				}
				s.ids[values[i]], last = id, id
				s.answers.Add(1)
			case redis.HasErrorPrefix(err, "INDOUBT "):
				s.doubt[values[i]] = true
			case refusal(err):
				s.refused[values[i]] = true
			default:
				s.odd = append(s.odd, values[i]+": "+err.Error())
			}
		}
		s.mu.Unlock()
	}
}

// TestForwardKills kills or stops the leader again and again under clients that know of no cluster and are connected to the other two nodes: they
// lose nothing that was answered, find nothing twice, and are never hung up on.
func TestForwardKills(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	c := kit.StartTrio(t, kit.PlainBinary, "--cluster-forward", "yes")
	s := &simple{t: t, ids: map[string]string{}, doubt: map[string]bool{}, refused: map[string]bool{}}
	for kill := range 3 {
		leader := c.Leader()
		s.stop.Store(false)
		var running sync.WaitGroup
		for i, p := range c.Nodes {
			if p == leader {
				continue
			}
			for n := range 4 {
				client := fmt.Sprintf("%d.%d.%d", kill, i, n)
				running.Go(func() { s.append(p, "s"+strconv.Itoa(n%2), client) })
			}
		}
		answered := func(more int64) {
			want := s.answers.Load() + more
			kit.Until(t, "writes are answered", func() bool { return s.answers.Load() >= want })
		}
		answered(100)
		if kill == 1 { // one that is only stopped keeps its connections, and says nothing
			_ = leader.Cmd.Process.Signal(syscall.SIGSTOP)
		} else {
			leader.Kill()
		}
		answered(300)
		s.stop.Store(true)
		if running.Wait(); kill == 1 {
			_ = leader.Cmd.Process.Signal(syscall.SIGCONT)
		} else {
			leader.Restart()
		}
		c.Whole()
	}
	for _, err := range s.odd {
		t.Error("an error that is neither INDOUBT nor a refusal: ", err)
	}
	found := map[string]int{}
	client := c.Follower().Client()
	for n := range 2 {
		for _, entry := range client.Do("XRANGE", "s"+strconv.Itoa(n), "-", "+").Elems {
			value := string(entry.Elems[1].Elems[1].Text)
			if found[value]++; s.ids[value] != "" && s.ids[value] != string(entry.Elems[0].Text) {
				t.Errorf("%s was answered %s and is %s", value, s.ids[value], entry.Elems[0].Text)
			}
			if s.refused[value] {
				t.Errorf("%s was refused and is there", value)
			}
		}
	}
	for value, times := range found {
		if times > 1 {
			t.Errorf("%s is there %d times", value, times)
		}
	}
	for value := range s.ids {
		if found[value] == 0 {
			t.Errorf("%s was answered and is lost", value)
		}
	}
	t.Logf("%d answered, %d in doubt, %d refused", len(s.ids), len(s.doubt), len(s.refused))
}
