package bench

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// timedLoads have much timed work, very many groups, or a very long backlog.
func timedLoads() []costLoad {
	return []costLoad{
		{name: "cost-schedules", about: "10,000 schedules EVERY 10ms on one stream, for 2 s", run: overloadSchedules},
		{name: "cost-ttls", about: "a million TTLs that end together in 100 streams", run: expireTogether},
		{name: "cost-groups", about: "entries expire or are replaced beside 10,000 groups that nobody reads", run: leaveBesideGroups},
		{name: "cost-turns", about: "KEYTURNS with 10 million unread entries, against a plain group", run: turnOverBacklog},
	}
}

// othersWait is the bar for the second client during timed work.
const othersWait = 20 * time.Millisecond

// pass sleeps for the given time, or a hundredth of it in a quick run.
func (r *costRun) pass(d time.Duration) error {
	if r.quick {
		d /= 100
	}
	select {
	case <-time.After(d):
	case <-r.ctx.Done():
	}
	return r.ctx.Err()
}

func overloadSchedules(r *costRun) error {
	// A server accepts no more schedules than this, so a larger size prolongs the run instead.
	n, runFor := r.largeRun.many(10_000), time.Duration(2*r.size*float64(time.Second))
	r.p.ask('+', -1, "XPOLICY", "SET", "short", "MATCH", "runs", "MAXLEN", "100000")
	r.p.ask('+', -1, "MULTI")
	for i := range n {
		r.p.ask('+', -1, "XSCHEDULE", "SET", "runs", strconv.Itoa(i), "EVERY", "10ms", "*", "f", "v")
	}
	r.p.ask('*', int64(n), "EXEC")
	if err := r.p.flush(); err != nil {
		return err
	}
	if _, err := r.timed("runs", partCost{waited: othersWait}, func() error { return r.pass(runFor) }); err != nil {
		return err
	}
	ask := func(part string, words ...string) error {
		_, err := r.timed(part, partCost{took: time.Second, waited: othersWait}, func() error { return r.one(words...) })
		return err
	}
	if err := ask("XSCHEDULE DEL", "XSCHEDULE", "DEL", "runs", "0"); err != nil {
		return err
	}
	if err := r.noteLateness(); err != nil {
		return err
	}
	if err := r.restart(); err != nil {
		return err
	}
	return ask("DEL after the restart", "DEL", "runs")
}

// noteLateness notes how late the next run of a schedule is.
func (r *costRun) noteLateness() error {
	a, err := dialAdmin(r.server.Target)
	if err != nil {
		return err
	}
	defer a.close()
	v, err := a.do("XSCHEDULE", "LIST", "runs")
	if err != nil || len(v.Elems) == 0 {
		return err
	}
	const nextRun = 3
	if len(v.Elems[0].Elems) <= nextRun {
		return fmt.Errorf("XSCHEDULE LIST: got %s", v.Elems[0])
	}
	dueMS, _ := v.Elems[0].Elems[nextRun].Int()
	r.note("the next run is late by", "ms", inMS(max(time.Since(time.UnixMilli(dueMS)), 0)), ScaleBar{Most: inMS(time.Minute)})
	return nil
}

func expireTogether(r *costRun) error {
	const streams, fillEach = 100, 3 * time.Microsecond
	n, name := r.many(1_000_000), func(i int) string { return "ttl:" + strconv.Itoa(i%streams) }
	r.p.ask('+', -1, "XPOLICY", "SET", "ttl", "MATCH", "ttl:*", "TTLFIELD", "until")
	if err := r.fill(streams, '+',
		func(i int) []string { return []string{"XGROUP", "CREATE", name(i), "g", "0", "MKSTREAM"} }); err != nil {
		return err
	}
	end := time.Now().Add(100*time.Millisecond + time.Duration(n)*fillEach)
	until := end.UTC().Format("2006-01-02T15:04:05.000Z")
	if err := r.fill(n, '$', func(i int) []string { return []string{"XADD", name(i), "*", "until", until} }); err != nil {
		return err
	}
	if time.Until(end) < 0 && !r.quick {
		return fmt.Errorf("the TTLs ended before all %d entries were added: the machine is too busy", n)
	}
	time.Sleep(time.Until(end) - othersWait)
	_, err := r.timed("expiry", partCost{waited: othersWait}, func() error {
		time.Sleep(time.Until(end) + time.Millisecond)
		for i := range streams {
			r.p.ask(':', 0, "XLEN", name(i))
		}
		return r.p.flush()
	})
	return err
}

func leaveBesideGroups(r *costRun) error {
	for i, option := range []string{"TTL 1ms", "UNIQUE name REPLACE"} {
		var each [2]float64
		for j, groups := range []int{r.largeRun.many(100), r.many(10_000)} {
			took, err := r.addBesideGroups(fmt.Sprint("groups:", i, ":", j), groups, option)
			if err != nil {
				return err
			}
			each[j] = float64(took) / float64(time.Microsecond)
		}
		r.note("XADD "+option, "µs", each[1], ScaleBar{})
		r.note("XADD "+option+": of the time with 100 groups", "×", ratio(each[1], each[0]), ScaleBar{Most: 2})
	}
	return nil
}

// addBesideGroups returns the time of an XADD with an option, and of the timed work that follows
// from it. One of the stream's groups has RATE.
func (r *costRun) addBesideGroups(key string, groups int, option string) (each time.Duration, err error) {
	r.p.ask('+', -1, "XGROUP", "CREATE", key, "rated", "$", "MKSTREAM", "RATE", "10/1s")
	err = r.fill(groups, '+', func(i int) []string { return []string{"XGROUP", "CREATE", key, strconv.Itoa(i), "$"} })
	add, most := strings.Fields("XADD "+key+" "+option+" * f v"), r.largeRun.many(50_000)
	for round := 0; round < 2 && err == nil; round++ { // the first round warms up
		const batch = 50
		began, n := time.Now(), 0
		for ; n < most && time.Since(began) < time.Second/4 && err == nil; n += batch {
			err = r.fill(batch, '$', func(int) []string { return add })
		}
		time.Sleep(2 * time.Millisecond)
		if err == nil {
			err = r.one("XLEN", key) // waits for the last entries to expire
		}
		each = time.Since(began) / time.Duration(max(n, 1))
	}
	return each, err
}

func turnOverBacklog(r *costRun) error {
	spec := Spec{Load: "keys", Entries: int64(r.many(10_000_000))}
	if r.quick {
		spec.Warm, spec.Measure = time.Millisecond, 20*time.Millisecond
	}
	r.tell("a plain group")
	plain, err := Run(r.ctx, r.server.Target, spec, nil)
	if err != nil {
		return err
	}
	r.tell("KEYTURNS")
	spec.Options = "KEYFIELD key KEYTURNS yes"
	turns, err := Run(r.ctx, r.server.Target, spec, nil)
	if err != nil {
		return err
	}
	r.note("a plain group", "entries/s", plain.OpsPerSec, ScaleBar{})
	r.note("KEYTURNS", "entries/s", turns.OpsPerSec, ScaleBar{})
	r.note("KEYTURNS: of a plain group", "×", ratio(turns.OpsPerSec, plain.OpsPerSec), ScaleBar{Least: 0.7})
	return nil
}
