package bench

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/streamd/streamd/internal/slowlink"
)

// The loads of this file run on clusters as people deploy them: with default settings, and so with
// snapshots, and with or without a distance between the nodes.

const (
	// zoneRoundTrip is usual between the zones of a region.
	zoneRoundTrip = 2 * time.Millisecond
	// serviceTimes is how many times longer than other loads serviceLoad runs, so that it meets
	// snapshots.
	serviceTimes = 45
)

// serviceLoad is the steady traffic of a service, with a stream that grows to 200 MB.
func serviceLoad() Spec { return Spec{Load: "e2e", Rate: 2000, Shape: oneField(4096), MaxLen: 50_000} }

// amplification is how many bytes a server writes to its disk for a byte of values.
func amplification() Metric {
	return Metric{"written", "B/B", size, func(r Result) float64 {
		return ratio(r.WrittenBytes, float64(r.Shape.Fields*r.Shape.Bytes))
	}}
}

// inZones runs a load on three nodes without a delay between them, and with zoneRoundTrip.
func inZones(spec Spec, times time.Duration) measurement {
	roundTrips := []time.Duration{0, zoneRoundTrip}
	return func(r *summaryRun) ([][]Result, error) {
		return r.rounds(len(roundTrips), func(at int) (Result, error) {
			return r.putDeployed(r.Own, roundTrips[at], r.sized(spec), times)
		})
	}
}

// putDeployed runs a load on a new cluster with default settings, for a multiple of its time. Then
// it measures the start of a follower after kill -9.
func (r *runner) putDeployed(p Program, roundTrip time.Duration, spec Spec, times time.Duration) (Result, error) {
	r.release()
	f, err := r.host.startCluster(r.ctx, Launch{Program: p, Durability: byDefault}, roundTrip)
	if err != nil {
		return Result{}, err
	}
	defer f.stop()
	r.settle() // the kernel also frees the memory and files of the cluster before
	if !r.Quick {
		spec.Measure *= times
	}
	result, err := r.put(f, spec)
	if err == nil && !r.Quick {
		err = keptUp([][]Result{{result}})
	}
	if err != nil {
		return Result{}, err
	}
	took, err := r.restartFollower(f)
	result.LoadSeconds = took.Seconds()
	return result, err
}

// restartFollower kills a follower, and returns the time from its start until it shows the last
// write.
func (r *runner) restartFollower(f *formation) (time.Duration, error) {
	const marker = prefix + "last"
	leader, err := f.whole(r.ctx)
	if err != nil {
		return 0, err
	}
	err = asked(f.servers[leader], func(a *admin) error {
		_, err := a.do("SET", marker, "1")
		return err
	})
	if err != nil {
		return 0, err
	}
	at := (leader + 1) % copies
	f.servers[at].Kill()
	began := time.Now()
	s, err := r.host.Start(r.ctx, f.servers[at].Launch)
	if err != nil {
		return 0, err
	}
	f.servers[at] = s
	err = asked(s, func(a *admin) error {
		_, err := a.do("READONLY")
		for time.Since(began) < wholeWithin && pause(r.ctx, probeEvery) {
			var found int64
			if found, err = a.number("EXISTS", marker); found == 1 {
				return err
			}
		}
		return errors.Join(fmt.Errorf("%s lacks the last write after its start", s.Name), err, s.Alive())
	})
	return time.Since(began), err
}

// delayPort starts a proxy that adds a round trip to a port on loopback, and returns its own port.
func (f *formation) delayPort(port string, roundTrip time.Duration) (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	var line slowlink.Line // serves both directions, because its bandwidth has no limit
	line.Set(slowlink.Shape{Delay: roundTrip / 2})
	f.proxies = append(f.proxies, slowlink.Start(l, func(ctx context.Context, _ net.Addr) (slowlink.Route, error) {
		server, err := new(net.Dialer).DialContext(ctx, "tcp", "127.0.0.1:"+port)
		return slowlink.Route{Server: server, Out: &line, Back: &line}, err
	}))
	_, own, err := net.SplitHostPort(l.Addr().String())
	return own, err
}
