package clusters

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	judged "github.com/streamd/streamd/tests/history"
	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// shop is an application without cluster support that knows one address. Each partition of its
// orders has an ordered group, delayed entries, a schedule and a total. Workers copy each entry
// to a second stream, which so records the order of the work.
type shop struct {
	t          *testing.T
	addrs      []string // behind that address, as behind a load balancer
	partitions []*shopPartition
	timed      *judged.Timed
	closing    atomic.Bool // producers end
	producers  sync.WaitGroup

	mu     sync.Mutex     // guards errors
	errors map[string]int // that clients have seen since the last call of progress
}

type shopPartition struct {
	key         string
	added, done atomic.Int64
}

// Entry n belongs to customer n modulo shopCustomers. The entries of customer 0 are delayed.
const shopCustomers = 4

func openShop(t *testing.T, p *kit.Process, spare ...string) *shop {
	s := &shop{t: t, addrs: append([]string{p.Addr}, spare...), timed: judged.NewTimed(), errors: map[string]int{}}
	var workers sync.WaitGroup
	t.Cleanup(workers.Wait)
	t.Cleanup(s.producers.Wait)
	c := p.Client()
	c.Want("+OK", "XPOLICY", "SET", "orders", "MATCH", "orders:*", "KEYFIELD",
		"customer", "KEYORDER", "yes", "VISIBILITY", "1s", "BACKOFF", "10ms")
	for _, key := range c.Do("XPARTITIONS", "orders", "8").Elems {
		part := &shopPartition{key: string(key.Text)}
		s.partitions = append(s.partitions, part)
		c.Want("+OK", "XGROUP", "CREATE", part.key, "billing", "0", "MKSTREAM")
		c.Want("+OK", "XTOTAL", "SET", part.key, "sums", "WINDOW", "500ms")
		if v := c.Do("XSCHEDULE", "SET", part.key+":ticks", "tick", "EVERY", "250ms", "*", "job", "tick"); v.Err() != nil {
			t.Fatal(v)
		}
		s.producers.Go(func() { s.produce(part) })
		workers.Go(func() { s.work(part, "ann", "0") })
		workers.Go(func() { s.work(part, "bob", "50") })
	}
	w := s.dial()
	if err := s.timed.Setup(t.Context(), w); err != nil {
		t.Fatal(err)
	}
	s.producers.Go(func() {
		defer w.Close()
		for r := rand.New(rand.NewPCG(1, 2)); s.open(); {
			s.timed.Step(t.Context(), w, "ann", r)
		}
	})
	return s
}

func (s *shop) dial() *judged.Wire {
	dial := func(ctx context.Context, _ string) (conn net.Conn, err error) {
		for _, addr := range s.addrs {
			if conn, err = new(net.Dialer).DialContext(ctx, "tcp", addr); err == nil {
				break
			}
		}
		return conn, err
	}
	return (&judged.Dialer{Dial: dial, Timeout: kit.ReplyTimeout}).Wire(s.addrs[:1])
}

// open paces a producer, and reports whether it goes on.
func (s *shop) open() bool {
	<-time.After(40 * time.Millisecond)
	return !s.closing.Load() && s.t.Context().Err() == nil
}

// try sends a command once, and notes its error.
func (s *shop) try(w *judged.Wire, words ...string) (v resp.Value, ok bool) {
	v, _, err := w.Do(s.t.Context(), words...)
	if err == nil && v.Err() == nil {
		return v, true
	}
	what := "no connection"
	if err == nil {
		what = string(v.Text)
	}
	s.mu.Lock()
	s.errors[words[0]+": "+what]++
	s.mu.Unlock()
	<-time.After(20 * time.Millisecond)
	return v, false
}

// do repeats a command until it succeeds.
func (s *shop) do(w *judged.Wire, words ...string) resp.Value {
	for end := time.Now().Add(kit.Patience); ; {
		v, ok := s.try(w, words...)
		if ok || s.t.Context().Err() != nil {
			return v
		}
		if time.Now().After(end) {
			s.t.Errorf("%v: %s", words, v)
			return v
		}
	}
}

func (s *shop) produce(p *shopPartition) {
	w := s.dial()
	defer w.Close()
	for n := 0; s.open(); n++ {
		words := []string{"XADD", p.key, "IDMP", "shop", strconv.Itoa(n)}
		if n%shopCustomers == 0 {
			words = append(words, "DELAY", "500ms")
		}
		words = append(words, "*", "customer", strconv.Itoa(n%shopCustomers), "n", strconv.Itoa(n))
		s.do(w, words...)
		s.do(w, words...) // as after a lost reply
		p.added.Add(1)
	}
}

func (s *shop) work(p *shopPartition, name, blockMS string) {
	w := s.dial()
	defer w.Close()
	for s.t.Context().Err() == nil {
		for _, read := range s.do(w, "XREADGROUP", "GROUP", "billing", name, "BLOCK", blockMS, "STREAMS", p.key, ">").Elems {
			for _, e := range read.Elems[1].Elems {
				n := string(kit.InfoValue(e.Elems[1], "n").Text)
				if _, ok := s.try(w, "XACKADD", p.key, "billing", name, string(e.Elems[0].Text), p.key+":done", "*", "n", n); ok {
					p.done.Add(1)
				}
			}
		}
	}
}

// progress waits until work goes on in all partitions. It returns the errors that clients have
// seen.
func (s *shop) progress() map[string]int {
	s.t.Helper()
	var added, done []int64
	for _, p := range s.partitions {
		added, done = append(added, p.added.Load()), append(done, p.done.Load())
	}
	for i, p := range s.partitions {
		kit.Until(s.t, "work in "+p.key, func() bool { return p.added.Load() > added[i]+shopCustomers && p.done.Load() > done[i] })
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	seen := s.errors
	s.errors = map[string]int{}
	return seen
}

// audit stops the producers, and checks that nothing is lost, doubled or out of order.
func (s *shop) audit() {
	s.closing.Store(true)
	s.producers.Wait()
	w := s.dial()
	defer w.Close()
	ctx, cancel := context.WithTimeout(s.t.Context(), kit.Patience)
	defer cancel()
	if err := s.timed.Finish(ctx, w); err != nil {
		s.t.Error(err)
	}
	entries := func(key string) []resp.Value { return s.do(w, "XRANGE", key, "-", "+").Elems }
	for _, p := range s.partitions {
		added, counted := int(p.added.Load()), 0
		kit.Until(s.t, fmt.Sprintf("all %d entries of %s are done and counted", added, p.key), func() bool {
			counted = 0
			for _, e := range entries(p.key + ":sums") {
				counted += int(kit.InfoNumber(e.Elems[1], "count"))
			}
			return counted >= added && len(entries(p.key+":done")) >= added
		})
		done := entries(p.key + ":done")
		if stored := len(entries(p.key)); stored != added || counted != added || len(done) != added {
			s.t.Errorf("%s: %d added, %d stored, %d counted, %d done", p.key, added, stored, counted, len(done))
		}
		var next [shopCustomers]int64
		for _, e := range done {
			n := kit.InfoNumber(e.Elems[1], "n")
			if n/shopCustomers != next[n%shopCustomers] {
				s.t.Fatalf("%s: entry %d is out of order in %v", p.key, n, done)
			}
			next[n%shopCustomers]++
		}
		ran := len(entries(p.key + ":ticks"))
		kit.Until(s.t, "the schedule of "+p.key+" goes on", func() bool { return len(entries(p.key+":ticks")) > ran })
		previous := ""
		for _, e := range entries(p.key + ":ticks") {
			at, _, _ := strings.Cut(string(e.Elems[0].Text), "-")
			if at == previous || !strings.HasSuffix(at, "0") {
				s.t.Fatalf("%s: the run at %s follows that at %s", p.key, at, previous)
			}
			previous = at
		}
	}
}
