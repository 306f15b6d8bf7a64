package bench

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"
)

const (
	// failoverWithin ends the wait for a write after a kill as failed.
	failoverWithin = time.Minute
	// probeEvery is the pause before a write is tried again that was refused.
	probeEvery = 2 * time.Millisecond
	// beforeKill is how long a leader is written to before it is killed.
	beforeKill = 200 * time.Millisecond
)

// kills kills so many leaders of a new cluster.
func (r *runner) kills(f *Failover, kills int) error {
	if err := r.keepNodes(r.programs[:1], "--timing", f.Timing); err != nil {
		return err
	}
	ctx, nodes := r.ctx, r.kept[0]
	acked := map[string]string{}
	for n := range kills {
		leader, err := nodes.whole(ctx)
		if err != nil {
			return err
		}
		r.tell(fmt.Sprintf("kill %d of %d", n+1, kills))
		took, err := killed(ctx, nodes.servers, leader, "kill"+strconv.Itoa(n), acked)
		if err != nil {
			return fmt.Errorf("kill %d: %w", n+1, err)
		}
		f.Times = append(f.Times, took.Seconds())
		back, err := r.host.Start(ctx, nodes.servers[leader].Launch)
		if err != nil {
			return err
		}
		nodes.servers[leader] = back
	}
	r.print("median %.2f s, p95 %.2f s, longest %.2f s of %d", f.quantile(50), f.quantile(95), f.quantile(100), kills)
	leader, err := nodes.whole(ctx)
	if err != nil {
		return err
	}
	return asked(nodes.servers[leader], func(a *admin) error { return keptAll(a, acked) })
}

// killed kills the leader while all nodes are written to, and returns how long it takes until another answers a write. acked gets what
// was answered, by id.
func killed(ctx context.Context, servers []*Server, leader int, name string, acked map[string]string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, failoverWithin)
	defer cancel()
	probing, stop := context.WithCancel(ctx)
	defer stop()
	probes := make([]*probe, len(servers))
	var running sync.WaitGroup
	for i, s := range servers {
		probes[i] = &probe{target: s.Target, name: name + "-" + strconv.Itoa(i), acked: map[string]string{}, first: make(chan time.Time, 1)}
		running.Go(func() { probes[i].run(probing) })
	}
	pause(ctx, beforeKill)
	for i, p := range probes {
		select {
		case <-p.first:
			if i != leader {
				stop()
				running.Wait()
				return 0, fmt.Errorf("%s was answered a write, though it does not lead", p.target.Addr)
			}
		default:
		}
	}
	begin := time.Now()
	servers[leader].Kill()
	var at time.Time
	others := slices.Delete(slices.Clone(probes), leader, leader+1)
	select {
	case at = <-others[0].first:
	case at = <-others[1].first:
	case <-ctx.Done():
	}
	stop()
	running.Wait()
	for _, p := range probes {
		if p.wrong != nil {
			return 0, p.wrong
		}
		for id, value := range p.acked {
			if other, twice := acked[id]; twice {
				return 0, fmt.Errorf("id %s was answered to %s and to %s", id, other, value)
			}
			acked[id] = value
		}
	}
	if at.IsZero() {
		return 0, fmt.Errorf("no write was answered within %v", failoverWithin)
	}
	return at.Sub(begin), nil
}

// probe writes to one node, one entry after the other, and goes on when it is refused or the node is gone. It belongs to its goroutine
// until that has ended.
type probe struct {
	target Target
	name   string
	acked  map[string]string // values by id
	first  chan time.Time    // gets the time of an answer when it is empty
	wrong  error             // an answer that cannot be
}

func (p *probe) run(ctx context.Context) {
	var a *admin
	defer func() {
		if a != nil {
			a.close()
		}
	}()
	for n := 0; ctx.Err() == nil && p.wrong == nil; n++ {
		if a == nil {
			var err error
			if a, err = dialAdmin(p.target); err != nil {
				pause(ctx, probeEvery)
				continue
			}
			end := context.AfterFunc(ctx, a.close)
			defer end()
		}
		value := p.name + "-" + strconv.Itoa(n)
		v, err := a.do("XADD", failoverKey, "*", "v", value)
		switch {
		case err == nil:
			p.answered(string(v.Text), value)
		case v.Err() == nil: // the connection broke
			a.close()
			a = nil
			fallthrough
		default:
			pause(ctx, probeEvery)
		}
	}
}

func (p *probe) answered(id, value string) {
	if _, ok := parseID([]byte(id)); !ok {
		p.wrong = fmt.Errorf("XADD was answered with %q", id)
		return
	}
	p.acked[id] = value
	select {
	case p.first <- time.Now():
	default:
	}
}

const failoverKey = "failover"

// keptAll makes sure that a stream has all that was answered, and nothing twice.
func keptAll(a *admin, acked map[string]string) error {
	const page = 1000
	seen := map[string]string{}
	for from := "-"; ; {
		v, err := a.do("XRANGE", failoverKey, from, "+", "COUNT", strconv.Itoa(page))
		if err != nil {
			return err
		}
		for _, entry := range v.Elems {
			if len(entry.Elems) != 2 || len(entry.Elems[1].Elems) != 2 {
				return fmt.Errorf("XRANGE: got %s", entry)
			}
			id, value := string(entry.Elems[0].Text), string(entry.Elems[1].Elems[1].Text)
			if other, twice := seen[value]; twice {
				return fmt.Errorf("%s was written once, and is there as %s and %s", value, other, id)
			}
			seen[value] = id
			from = "(" + id
		}
		if len(v.Elems) < page {
			break
		}
	}
	for id, value := range acked {
		if seen[value] != id {
			return fmt.Errorf("%s was answered with id %s, and is there as %q: of %d entries that were answered", value, id, seen[value], len(acked))
		}
	}
	return nil
}
