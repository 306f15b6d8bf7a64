package bench

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	delayedMemoryBytes = 64 << 20 // see mostlyCold
	aMonth             = 30 * 24 * time.Hour
	// firstPromisedSeq is the second part of the id of a stream's first delayed entry.
	firstPromisedSeq = 1 << 40
)

// delayedLoad measures orders that are delayed. It uses the streams of a queueLoad.
type delayedLoad struct {
	queueLoad
	measure func(delayedRun)
}

var delayedLoads = []delayedLoad{
	{queueLoad{"delayed", "10 million due within 30 days", mostlyCold, 1, 1, 1e7, nil}, delayedRun.store},
	{queueLoad{"delayed-1000", "the same over 1,000 streams", mostlyCold, 1000, 1, 1e7, nil}, delayedRun.store},
	{queueLoad{"delayed-start", "a start with a million delayed", mostlyCold, 1, 1, 1e6, nil}, delayedRun.restart},
	{queueLoad{"delayed-due", "2,000 a second fall due", mostlyCold, 1, 1, 1e6, nil}, delayedRun.fallDue},
	{queueLoad{"delayed-burst", "a million fall due at once", mostlyCold + " maxmemory 128mb", 1, 1, 1e6, nil}, delayedRun.burst},
	{queueLoad{"delayed-cancel", "90 % of a million are cancelled", mostlyCold, 1, 1, 1e6, nil}, delayedRun.cancelMost},
}

// delayedRun is a round of a delayedLoad.
type delayedRun struct{ *queueRun }

func (l delayedLoad) run(on *diskRun) error {
	l.orders = max(on.inGiB(float64(l.orders)/ordersInGiB), 2000)
	r := delayedRun{&queueRun{diskRun: on, load: l.queueLoad}}
	r.do("CONFIG SET " + l.settings)
	l.measure(r)
	return r.err
}

// dueTimes returns the Unix ms at which the orders are due, at random within a span.
func (r delayedRun) dueTimes(from time.Time, span time.Duration) []int64 {
	random, due := rand.New(rand.NewPCG(7, 8)), make([]int64, r.load.orders)
	for i := range due {
		due[i] = from.UnixMilli() + random.Int64N(span.Milliseconds()+1)
	}
	return due
}

// add adds an order for each time, and returns the orders a second. With the time 0 it is ready.
func (r delayedRun) add(due []int64) float64 {
	r.tell("fill")
	began := time.Now()
	for i := 0; i < len(due) && r.err == nil; i++ {
		key, order := "q"+strconv.Itoa(i%r.load.streams), orders()[i%(len(orders())-1)]
		if due[i] == 0 {
			r.p.ask('$', -1, "XADD", key, "*", "data", order)
		} else {
			r.p.ask('$', -1, "XADD", key, "AT", strconv.FormatInt(due[i], 10), "*", "data", order)
		}
		if i%orderBatch == 0 {
			r.flush()
		}
	}
	r.flush()
	return float64(len(due)) / time.Since(began).Seconds()
}

// addAhead adds orders that fall due within a span, and returns its beginning, which is still ahead.
func (r delayedRun) addAhead(span time.Duration) time.Time {
	from := time.Now().Add(time.Second + time.Duration(r.load.orders)*25*time.Microsecond)
	r.add(r.dueTimes(from, span))
	if r.err == nil && !r.quick && time.Now().After(from) {
		r.err = errors.New("orders fell due before all were added: the machine is too busy")
	}
	return from
}

func (r delayedRun) step(do func() error) {
	if r.err == nil {
		r.err = do()
	}
}

// store compares the delayed orders with as many ready ones.
func (r delayedRun) store() {
	n, rate := r.load.orders, 0.0
	due := r.dueTimes(time.Now().Add(time.Minute), aMonth)
	r.part("fill", partCost{peakBytes: 1 << 30}, func() { rate = r.add(due) })
	each := max(r.info("memory", "used_memory")-delayedMemoryBytes, 0) / float64(n)
	r.note("memory for each, beyond stream-memory", "bytes", each, ScaleBar{Most: 40})
	r.note("fill", "entries/s", rate, ScaleBar{})
	r.onAnother(r.options.Own, func() {
		r.part("ready orders", partCost{}, func() { rate = ratio(rate, r.add(make([]int64, n))) })
	})
	r.note("fill, to ready orders", "ratio", rate, ScaleBar{Least: 0.5})
}

// onAnother replaces the server by an empty one of a program, and calls do.
func (r delayedRun) onAnother(p Program, do func()) {
	r.step(func() error {
		l := r.server.Launch
		r.server.Kill()
		r.stop()
		l.Program = p
		return errors.Join(os.RemoveAll(l.Dir), os.Mkdir(l.Dir, 0o700), r.start(l))
	})
	r.do("CONFIG SET " + r.load.settings)
	do()
}

// restart measures a start after kill -9, also of the other builds.
func (r delayedRun) restart() {
	var took time.Duration
	fillAndStart := func() {
		r.add(r.dueTimes(time.Now().Add(time.Hour), aMonth))
		r.step(r.startCold)
		r.step(func() error { took = r.server.Ready; return nil })
	}
	fillAndStart()
	own := inMS(took)
	r.note("start after kill -9", "ms", own, ScaleBar{})
	for _, p := range r.options.Versus {
		r.onAnother(p, fillAndStart)
		r.note("start, to "+p.Path, "ratio", ratio(own, inMS(took)), ScaleBar{Most: 0.5})
	}
}

// fallDue reads the orders of the first 20 seconds after a start with a cold cache.
func (r delayedRun) fallDue() {
	from := r.addAhead(time.Duration(r.load.orders) * time.Second / 2000)
	r.step(r.startCold)
	r.do("CONFIG SET " + r.load.settings)
	r.step(func() error { return dropFromCache(r.server.Dir) })
	if r.err != nil {
		return
	}
	r.tell("fall due")
	server := usage(r.server.PID)
	before, last := server.read(), "0"
	var late []float64
	for want := min(r.many(40_000), r.load.orders); len(late) < want && r.err == nil; {
		reply := r.do("XREAD COUNT 1000 BLOCK " + strconv.FormatInt(time.Until(from).Abs().Milliseconds()+5000, 10) + " STREAMS q0 " + last)
		now := float64(time.Now().UnixMicro()) / 1000
		if r.err == nil && len(reply.Elems) == 0 {
			r.err = fmt.Errorf("only %d orders have arrived", len(late))
		}
		for _, stream := range reply.Elems {
			for _, entry := range stream.Elems[1].Elems {
				last = string(entry.Elems[0].Text)
				ms, _, _ := strings.Cut(last, "-")
				late = append(late, now-float64(numberAfter(ms, "")))
			}
		}
	}
	if r.err != nil {
		return
	}
	slices.Sort(late)
	if late[0] < 0 {
		r.err = fmt.Errorf("an order has arrived %.1f ms early", -late[0])
	}
	r.note("lateness, p99", "ms", late[len(late)*99/100], ScaleBar{Most: 100})
	r.note("read from disk, for each byte delivered", "bytes", float64(server.read()-before)/float64(len(late)*orderBytes), ScaleBar{Most: 5})
}

// burst waits until all orders of one time have arrived.
func (r delayedRun) burst() {
	pause(r.ctx, time.Until(r.addAhead(0)))
	r.part("arrival", partCost{peakBytes: 256 << 20}, func() {
		for end := time.Now().Add(adminTimeout); r.err == nil && pause(r.ctx, time.Millisecond); {
			n, _ := r.do("XLEN q0").Int()
			if n == int64(r.load.orders) {
				return
			}
			if r.err == nil && time.Now().After(end) {
				r.err = fmt.Errorf("%d of %d orders have arrived", n, r.load.orders)
			}
		}
	})
	r.note("used memory, peak", "MiB", r.info("memory", "used_memory_peak")/(1<<20), ScaleBar{Most: 128})
}

// cancelMost cancels nine of ten orders at random, and waits up to three minutes for their space.
func (r delayedRun) cancelMost() {
	due := r.dueTimes(time.Now().Add(time.Hour), aMonth)
	r.add(due)
	before := r.info("disk", "disk_file_bytes")
	r.part("cancel", partCost{}, func() {
		for n, i := range rand.New(rand.NewPCG(9, 10)).Perm(len(due))[:len(due)/10*9] {
			r.p.ask(':', 1, "XDEL", "q0", fmt.Sprintf("%d-%d", due[i], firstPromisedSeq+int64(i)))
			if n%orderBatch == 0 {
				r.flush()
			}
		}
		r.flush()
	})
	left := before
	r.part("free the space", partCost{}, func() {
		for end := time.Now().Add(3 * time.Minute); !r.quick && left > before/4 && time.Now().Before(end) && pause(r.ctx, time.Second); {
			left = r.info("disk", "disk_file_bytes")
		}
	})
	r.note("space of the bundles, to before", "ratio", ratio(left, before), ScaleBar{Most: 0.5})
}

// read returns the bytes that the process has read from the disk.
func (u usage) read() int64 {
	return numberAfter(readFile(fmt.Sprintf("/proc/%d/io", int(u))), "\nread_bytes:")
}
