package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// The loads of this file behave like real services: each client is a goroutine with its own
// connections, and awaits every answer. All brokers get the same client, apart from the protocol.

const messageBytes = 200

// closedLoop makes spec.Conns clients add spec.Pipeline messages again and again. For jobs, each
// client also fetches and acknowledges that many.
func (dial orderBroker) closedLoop(ctx context.Context, spec Spec, jobs bool) (Result, error) {
	var done atomic.Int64
	var connected, running sync.WaitGroup
	ctx, stop := context.WithCancel(ctx)
	batch := slices.Repeat([]string{string(newMaker(oneField(messageBytes)).value())}, spec.Pipeline)
	errs := make([]error, spec.Conns)
	for i := range errs {
		connected.Add(1)
		running.Go(func() {
			c, err := dial()
			connected.Done()
			if err == nil {
				defer c.close()
			}
			for ; err == nil && ctx.Err() == nil; done.Add(int64(len(batch))) {
				if err = c.add(batch); err == nil && jobs {
					err = c.take(len(batch))
				}
			}
			errs[i] = err
		})
	}
	connected.Wait()
	pause(ctx, spec.Warm)
	began, before := time.Now(), done.Load()
	pause(ctx, spec.Measure)
	result := Result{Spec: spec, OpsPerSec: float64(done.Load()-before) / time.Since(began).Seconds()}
	stop()
	running.Wait()
	if err := cmp.Or(errs...); err != nil || !jobs {
		return result, err
	}
	return result, dial.with(orderClient.drained)
}

// besideNATS runs a load on three nodes, and on three of NATS with and without a sync for each
// write.
func besideNATS(conns int, jobs bool) measurement {
	return func(r *summaryRun) ([][]Result, error) {
		err := r.keep(fmt.Sprint("NATS", jobs), []Program{r.Own, r.nats, r.nats}, func(at int, p Program) (*formation, error) {
			if at > 0 {
				return r.host.startJetStream(r.ctx, p, at == 1, jobs)
			}
			f, err := r.host.startNodes(r.ctx, p, nil)
			if err != nil || !jobs {
				return f, err
			}
			t, err := f.target(r.ctx)
			if err != nil {
				return f, err
			}
			return f, streamBroker(t.Addr).with(orderClient.create)
		})
		if err != nil {
			return nil, err
		}
		return r.rounds(len(r.kept), func(at int) (Result, error) {
			t, err := r.kept[at].target(r.ctx)
			if err != nil {
				return Result{}, err
			}
			dial := streamBroker(t.Addr)
			if at > 0 {
				dial = func() (orderClient, error) { return dialNATS(t.Addr, true) }
			}
			r.show(Progress{Target: t.Name, Phase: phaseMeasure})
			return dial.closedLoop(r.ctx, r.sized(appending(conns, 1)), jobs)
		})
	}
}

// startJetStream starts three nodes of NATS, with a stream in files that has three replicas.
func (h *Host) startJetStream(ctx context.Context, p Program, synced, consumer bool) (*formation, error) {
	ports, err := peerPorts()
	config, text := filepath.Join(h.dir, "nats.conf"), "jetstream {}"
	if synced {
		text = "jetstream { sync_interval: always }"
	}
	if err := errors.Join(err, os.WriteFile(config, []byte(text), 0o600)); err != nil {
		return nil, err
	}
	const route = "nats://127.0.0.1:"
	f := &formation{name: p.Name, leader: func(s []*Server) (int, error) { return natsLeader(s[0].Addr, consumer) }}
	return h.form(ctx, f, copies, func(i int) Launch {
		return natsLaunch(p.Path, "", "-c", config, "-n", strconv.Itoa(i), "--cluster_name", "bench",
			"--cluster", route+ports[i], "--routes", route+strings.Join(ports, ","+route))
	})
}

// natsLeader creates the stream and its consumer if they are missing, and returns the stream's
// leader. It moves the consumer's leader there, so that no request of a client takes an extra hop.
func natsLeader(addr string, consumer bool) (int, error) {
	c, err := dialNATS(addr, false)
	if err != nil {
		return 0, err
	}
	defer func() { _ = c.conn.Close() }()
	c.timeout = time.Second // a cluster without a leader does not answer
	leaderOf := func(info, create, config string) (int, error) {
		if c.call(info, "") != nil {
			if err := c.call(create, config); err != nil {
				return 0, err
			}
		}
		var answer struct{ Cluster struct{ Leader string } }
		if err := json.Unmarshal(c.payload, &answer); err != nil {
			return 0, err
		}
		return strconv.Atoi(answer.Cluster.Leader)
	}
	leader, err := leaderOf("STREAM.INFO.orders", "STREAM.CREATE.orders", `{"name":"orders","storage":"file","num_replicas":3}`)
	if err != nil || !consumer {
		return leader, err
	}
	at, err := leaderOf("CONSUMER.INFO.orders.g", "CONSUMER.CREATE.orders.g", natsConsumer)
	if err == nil && at != leader {
		err = cmp.Or(c.call("CONSUMER.LEADER.STEPDOWN.orders.g", fmt.Sprintf(`{"placement":{"preferred":"%d"}}`, leader)),
			errors.New("the NATS consumer and its stream have different leaders"))
	}
	return leader, err
}
