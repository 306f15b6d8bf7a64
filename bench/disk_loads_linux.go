package bench

import (
	"cmp"
	"errors"
	"strconv"
	"time"
)

// orderSpeed is how fast a broker was filled and drained.
type orderSpeed struct {
	fill, drain float64 // orders a second
	cpu         time.Duration
}

// begin makes the queue, and fills it with n orders.
func (s *orderSpeed) begin(b orderBroker, n int) (err error) {
	if err = b.with(orderClient.create); err == nil {
		s.fill, err = b.fill(n)
	}
	return err
}

func (s *orderSpeed) end(b orderBroker, n int) (err error) {
	s.drain, err = b.drain(n)
	return err
}

// speed compares bundles with memory and with NATS, and memory with other builds.
func (r *diskRun) speed() error {
	var own, memory, nats orderSpeed
	n := r.inGiB(1.5)
	r.tell("with bundles")
	err := inOrder(
		func() error { return own.begin(r.broker(), n) },
		r.startCold,
		func() error { return own.end(r.broker(), n) },
		func() error { return r.inMemory(r.options.Own, n, &memory) })
	if err != nil {
		return err
	}
	r.note("fill", "entries/s", own.fill, ScaleBar{})
	r.note("cold drain", "entries/s", own.drain, ScaleBar{})
	r.note("fill, to all in memory", "ratio", own.fill/memory.fill, ScaleBar{Least: 0.7})
	r.note("cold drain, to all in memory", "ratio", own.drain/memory.drain, ScaleBar{})
	for _, p := range r.options.Versus {
		var other orderSpeed
		if err := r.inMemory(p, n, &other); err != nil {
			return err
		}
		r.note("CPU with all in memory, to "+p.Path, "ratio", ratio(inMS(memory.cpu), inMS(other.cpu)), ScaleBar{Most: 1.05})
	}
	if r.options.NATS == "" {
		return nil
	}
	err = r.inNewDir(func(dir string) error {
		return inOrder(
			func() error { return r.onNATS(dir, n, nats.begin) },
			func() error { return dropFromCache(dir) },
			func() error { return r.onNATS(dir, n, nats.end) })
	})
	r.note("fill, to NATS", "ratio", ratio(own.fill, nats.fill), ScaleBar{Least: 1.3})
	r.note("cold drain, to NATS", "ratio", ratio(own.drain, nats.drain), ScaleBar{Least: 3})
	return err
}

func (r *diskRun) onNATS(dir string, n int, do func(orderBroker, int) error) error {
	r.tell("NATS")
	s, err := r.host.Start(r.ctx, natsLaunch(r.options.NATS, dir))
	if err != nil {
		return err
	}
	defer s.Stop()
	return do(natsBroker(s.Addr), n)
}

// inMemory fills and drains a server that makes no bundles and no snapshots.
func (r *diskRun) inMemory(p Program, n int, speed *orderSpeed) error {
	r.tell("all in memory")
	return r.inNewDir(func(dir string) error {
		s, err := r.host.Start(r.ctx, Launch{Program: p, Durability: EverySec, Dir: dir})
		if err != nil {
			return err
		}
		defer s.Kill()
		return inOrder(
			func() error { return speed.begin(streamBroker(s.Addr), n) },
			func() error { return speed.end(streamBroker(s.Addr), n) },
			func() (err error) { speed.cpu, err = s.CPU(); return err })
	})
}

// large measures one large stream through its whole life cycle.
func (r *diskRun) large() error {
	gib, most := r.inGiB(1), partCost{peakBytes: 512 << 20}
	var speed orderSpeed
	var early, late time.Duration
	err := inOrder(
		func() error { return r.broker().with(orderClient.create) },
		func() error { return r.growAndKill("1 GiB", gib, &early) },
		func() error {
			_, err := r.timed("fill", most, func() error { _, err := r.broker().fill(18 * gib); return err })
			return err
		},
		func() error { return r.growAndKill("20 GiB", gib, &late) },
		func() error {
			_, err := r.timed("cold drain", most, func() error { return speed.end(r.broker(), 20*gib) })
			return err
		},
		r.slowReader,
		func() error { return r.trimMost(2 * gib) })
	r.note("start after kill -9 with 1 GiB", "ms", inMS(early), ScaleBar{})
	r.note("start after kill -9 with 20 GiB", "ms", inMS(late), ScaleBar{Most: inMS(early + time.Second)})
	return err
}

// growAndKill adds n orders, and measures a start. The p99 is that of the second half, in which the
// memory for entries is full.
func (r *diskRun) growAndKill(size string, n int, start *time.Duration) error {
	r.tell("fill to " + size)
	if _, err := r.broker().fill(n / 2); err != nil {
		return err
	}
	p99, err := r.p99Beside(func() error { _, err := r.broker().fill(n - n/2); return err })
	if err != nil {
		return err
	}
	r.note("XADD beside the fill at "+size+", p99", "ms", p99, ScaleBar{})
	if err := r.startCold(); err != nil {
		return err
	}
	*start = r.server.Ready
	return nil
}

// slowReader measures another client while a consumer reads from the start, on a slow disk.
func (r *diskRun) slowReader() error {
	r.tell("slow disk")
	alone, err := r.p99Beside(func() error { pause(r.ctx, r.after()); return nil })
	r.p.ask('+', -1, "XGROUP", "SETID", ordersKey, "g", "0")
	r.p.ask('+', -1, "DEBUG", "BUNDLES", "DELAY", "20")
	if err := errors.Join(err, r.p.flush(), dropFromCache(r.server.Dir)); err != nil {
		return err
	}
	const page = 100
	n, began := r.inGiB(0.25), time.Now()
	beside, err := r.p99Beside(func() error {
		return r.broker().with(func(c orderClient) (err error) {
			for left := n; left > 0 && err == nil; left -= page {
				err = c.take(min(left, page))
			}
			return err
		})
	})
	r.note("slow disk: a reader far behind", "entries/s", float64(n)/time.Since(began).Seconds(), ScaleBar{})
	r.note("slow disk: p99 of another client rises by", "ms", max(beside-alone, 0), ScaleBar{Most: 1})
	r.p.ask('+', -1, "DEBUG", "BUNDLES", "DELAY", "0")
	stalls, failed := infoOf(r.server, "disk", "disk_stalls")
	r.note("disk_stalls", "reads", stalls, ScaleBar{})
	return errors.Join(err, failed, r.p.flush())
}

// trimMost trims all but a tenth, and waits until the bundles take at most a fifth of their space.
func (r *diskRun) trimMost(keep int) error {
	fileBytes := func() (float64, error) { return infoOf(r.server, "disk", "disk_file_bytes") }
	before, err := fileBytes()
	if err != nil {
		return err
	}
	most := partCost{took: 2 * time.Minute, waited: 20 * time.Millisecond}
	_, err = r.timed("trim 90 % and free the space", most, func() error {
		r.p.ask(':', int64(9*keep), "XTRIM", ordersKey, "MAXLEN", strconv.Itoa(keep))
		err, now := r.p.flush(), before
		for began := time.Now(); err == nil && now > before/5 && !r.quick && time.Since(began) <= most.took; {
			time.Sleep(100 * time.Millisecond)
			now, err = fileBytes()
		}
		return err
	})
	return err
}

// space compares all files of the two brokers right after the fill, the log and snapshots too.
func (r *diskRun) space() error {
	var speed orderSpeed
	n := r.inGiB(10)
	r.tell("fill")
	if err := errors.Join(speed.begin(r.broker(), n), asked(r.server, (*admin).idle)); err != nil {
		return err
	}
	own, err := diskMiB(r.server.Dir)
	r.note("all files", "MiB", own, ScaleBar{})
	if err != nil || r.options.NATS == "" {
		return err
	}
	return r.inNewDir(func(dir string) error {
		failed := r.onNATS(dir, n, speed.begin)
		nats, err := diskMiB(dir)
		r.note("all files, to NATS", "ratio", ratio(own, nats), ScaleBar{Most: 0.6})
		return cmp.Or(failed, err)
	})
}

// manyStreams fills one stream after the other, and lets them rest.
func (r *diskRun) manyStreams() error {
	const inMiB = 1 << 20 / orderBytes
	_, err := r.timed("fill", partCost{}, func() (err error) {
		for i := 0; i < r.many(10_000) && err == nil; i++ {
			err = streamOrders{r.p, key(i)}.add(orders()[i%(len(orders())-inMiB):][:inMiB])
		}
		return err
	})
	r.tell("rest")
	if err != nil || !pause(r.ctx, 30*r.after()) {
		return err
	}
	resident, err := usage(r.server.PID).rss()
	r.note("resident a minute later", "MiB", float64(resident)/(1<<20), ScaleBar{Most: 1 << 10})
	return err
}
