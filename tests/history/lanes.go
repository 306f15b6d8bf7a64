package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/streamd/streamd/resp"
)

// Lanes is a workload for a group with KEYORDER, MAXPENDING and RATE. It checks these rules:
//
//   - no job is delivered before a client has tried to acknowledge the previous job of its key;
//   - consumers never hold more jobs than MAXPENDING, and never two of one key;
//   - no period has more deliveries than RATE allows;
//   - no job starves: each is delivered in the end, although one key has half of all jobs.
//
// The checks use only what the times of requests and answers prove. The clients share a clock, and
// the servers' clocks do not jump.
type Lanes struct {
	visibility time.Duration
	turns      bool

	mu    sync.Mutex
	next  int
	given []*laneDelivery
	tried map[string]time.Time // when a client first sent an XACK, by id
}

const (
	lanesKey        = "lanes"
	laneCount       = 12
	lanesMaxPending = 6
	lanesRate       = 40
	lanesPer        = 200 * time.Millisecond
	// lanesMostJobs bounds the backlog that Finish has to work off at the rate.
	lanesMostJobs = 1000
)

// laneDelivery is one delivery of a job.
type laneDelivery struct {
	given
	id, lane string
}

// NewLanes returns the workload for a group with or without KEYTURNS.
func NewLanes(visibility time.Duration, turns bool) *Lanes {
	return &Lanes{visibility: visibility, turns: turns, tried: map[string]time.Time{}}
}

// Setup makes the group and sets the options.
func (l *Lanes) Setup(ctx context.Context, c Client) error {
	turns := map[bool]string{true: "yes", false: "no"}[l.turns]
	v, class, err := c.Do(ctx, "XGROUP", "CREATE", lanesKey, queueGroup, "0", "MKSTREAM", "VISIBILITY", ms(l.visibility), "BACKOFF", "10ms",
		"KEYFIELD", "lane", "KEYORDER", "yes", "KEYTURNS", turns,
		"MAXPENDING", strconv.Itoa(lanesMaxPending), "RATE", fmt.Sprint(lanesRate, "/", ms(lanesPer)))
	if class != Done && !bytes.HasPrefix(v.Text, []byte("BUSYGROUP")) {
		return fmt.Errorf("XGROUP CREATE: %s %w", v, err)
	}
	return nil
}

// Produce adds a job, unless many are left to do.
func (l *Lanes) Produce(ctx context.Context, c Client, r *rand.Rand) {
	l.mu.Lock()
	room := l.next-len(l.tried) < lanesMostJobs
	l.mu.Unlock()
	if !room {
		return
	}
	if _, class, _ := c.Do(ctx, "XADD", lanesKey, "*", "lane", strconv.Itoa(r.IntN(2)*r.IntN(laneCount))); class != Refused {
		l.mu.Lock()
		l.next++
		l.mu.Unlock()
	}
}

// Work takes some jobs as a consumer. It acknowledges nearly all, and forgets the others.
func (l *Lanes) Work(ctx context.Context, c Client, consumer string, r *rand.Rand) {
	if ids := l.take(ctx, c, consumer, "4"); len(ids) > 0 {
		l.ack(ctx, c, slices.DeleteFunc(ids, func(string) bool { return r.IntN(50) == 0 }))
	}
}

func (l *Lanes) take(ctx context.Context, c Client, consumer, count string) (ids []string) {
	asked := time.Now()
	v, class, _ := c.Do(ctx, "XREADGROUP", "GROUP", queueGroup, consumer, "COUNT", count, "STREAMS", lanesKey, ">")
	if class != Done {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range queueEntries(v) {
		l.given = append(l.given, &laneDelivery{given{asked, time.Now()}, e.id, e.value})
		ids = append(ids, e.id)
	}
	return ids
}

func (l *Lanes) ack(ctx context.Context, c Client, ids []string) {
	l.mu.Lock()
	for _, id := range ids {
		if l.tried[id].IsZero() {
			l.tried[id] = time.Now()
		}
	}
	l.mu.Unlock()
	if len(ids) > 0 {
		_, _, _ = c.Do(ctx, append([]string{"XACK", lanesKey, queueGroup}, ids...)...)
	}
}

// Finish works until no job is left, and then judges. The cluster must be healthy, and no other
// client may work.
func (l *Lanes) Finish(ctx context.Context, c Client) error {
	for ctx.Err() == nil {
		if ids := l.take(ctx, c, "last", "100"); len(ids) > 0 {
			l.ack(ctx, c, ids)
			continue
		}
		if keys, class, _ := c.Do(ctx, "XGROUP", "KEYS", lanesKey, queueGroup); class == Done && len(keys.Elems) == 0 {
			if all, class, _ := c.Do(ctx, "XRANGE", lanesKey, "-", "+"); class == Done {
				return l.judge(all)
			}
		}
		<-time.After(lanesPer / 10)
	}
	keys, _, _ := c.Do(context.WithoutCancel(ctx), "XGROUP", "KEYS", lanesKey, queueGroup)
	return fmt.Errorf("jobs starve: %s", keys)
}

// judge checks the deliveries. all is the whole stream.
func (l *Lanes) judge(all resp.Value) error {
	before, last := map[string]string{}, map[string]string{} // previous job, by id; last job, by lane
	for _, e := range entryValues(all) {
		if l.tried[e.id].IsZero() {
			return fmt.Errorf("job %s of key %s is done, but no client has acknowledged it", e.id, e.value)
		}
		before[e.id], last[e.value] = last[e.value], e.id
	}
	for _, d := range l.given {
		if id := before[d.id]; id != "" && d.answered.Before(l.tried[id]) {
			return fmt.Errorf("job %s of key %s was delivered before job %s was acknowledged", d.id, d.lane, id)
		}
	}
	return errors.Join(l.judgeHeld(), l.judgeRate())
}

// judgeHeld counts the jobs that were surely held whenever a delivery was answered.
func (l *Lanes) judgeHeld() error {
	var held []*laneDelivery
	for _, d := range l.given { // in the order of their answers
		held = slices.DeleteFunc(append(held, d), func(h *laneDelivery) bool {
			return !d.answered.Before(l.tried[h.id]) || d.answered.Sub(h.asked) >= l.visibility-time.Millisecond
		})
		var ids, lanes []string
		for _, h := range held {
			ids, lanes = append(ids, h.id), append(lanes, h.lane)
		}
		slices.Sort(lanes)
		if len(held) > lanesMaxPending || len(slices.Compact(lanes)) < len(held) {
			return fmt.Errorf("these jobs were held at one time: %s", strings.Join(ids, " "))
		}
	}
	return nil
}

// judgeRate counts the deliveries that were asked for and answered within one period.
func (l *Lanes) judgeRate() error {
	for i, last := range l.given {
		n, from := 0, last.answered.Add(-lanesPer)
		for _, d := range slices.Backward(l.given[:i+1]) {
			if d.answered.Before(from) {
				break
			}
			if !d.asked.Before(from) {
				n++
			}
		}
		if n > lanesRate {
			return fmt.Errorf("%d deliveries within %v, up to that of job %s", n, lanesPer, last.id)
		}
	}
	return nil
}
