package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/streamd/streamd/resp"
)

// Queue is a workload for a stream whose options make it a job queue. It checks the answers to its
// clients against these rules:
//
//   - an added job is worked on to the end, or becomes a dead letter, exactly once;
//   - an acknowledged job is never delivered again, and is not a dead letter;
//   - no job is delivered more often than MAXDELIVER, nor before its delay, its VISIBILITY and its
//     BACKOFF are over.
//
// Its clients share a clock with each other, and the servers' clocks do not jump.
type Queue struct {
	Key        string
	Visibility time.Duration
	Backoff    time.Duration
	MaxDeliver int

	mu   sync.Mutex
	jobs map[string]*queueJob // jobs by value
	next int
}

// queueGroup is the group whose workers take jobs.
const queueGroup = "workers"

// queueJob has everything that the clients know about a job.
type queueJob struct {
	value     string
	due       time.Time // the job must not be delivered before this time
	added     Class
	id        string // id of the job's entry, once a client has seen it
	given     []given
	acked     time.Time // when an XACK was confirmed; zero: never
	maybe     bool      // nobody knows whether an XACK of the job was carried out
	gaveBack  bool      // XNACK gave the job back, so its next delivery may come sooner
	deadCount int
}

// given is one delivery, with the times of its request and its answer.
type given struct{ asked, answered time.Time }

// Setup makes the group and sets the options.
func (q *Queue) Setup(ctx context.Context, c Client) error {
	q.jobs = map[string]*queueJob{}
	for _, words := range [][]string{
		{"XGROUP", "CREATE", q.Key, queueGroup, "0", "MKSTREAM"},
		{
			"XGROUP", "CFGSET", q.Key, queueGroup, "VISIBILITY", ms(q.Visibility),
			"BACKOFF", ms(q.Backoff), "MAXDELIVER", strconv.Itoa(q.MaxDeliver),
		},
		{"XCFGSET", q.Key, "DELETEACKED", "yes"},
	} {
		if v, class, err := c.Do(ctx, words...); class != Done && !bytes.HasPrefix(v.Text, []byte("BUSYGROUP")) {
			return fmt.Errorf("%s %s: %s %w", words[0], words[1], v, err)
		}
	}
	return nil
}

func ms(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) + "ms" }

// Produce adds a job. One job in three has a delay.
func (q *Queue) Produce(ctx context.Context, c Client, r *rand.Rand) {
	delay := time.Duration(0)
	if r.IntN(3) == 0 {
		delay = time.Duration(1+r.IntN(3000)) * time.Millisecond
	}
	q.mu.Lock()
	q.next++
	j := &queueJob{value: "job" + strconv.Itoa(q.next), due: time.Now().Add(delay), added: Lost}
	q.jobs[j.value] = j
	q.mu.Unlock()
	words := []string{"XADD", q.Key, "*", "v", j.value}
	if delay > 0 {
		words = []string{"XADD", q.Key, "DELAY", ms(delay), "*", "v", j.value}
	}
	_, class, _ := c.Do(ctx, words...)
	q.mu.Lock()
	j.added = class
	q.mu.Unlock()
}

// Work takes some jobs as a consumer. It acknowledges most of them, gives some back, and forgets
// the others, like a worker that crashes.
func (q *Queue) Work(ctx context.Context, c Client, consumer string, r *rand.Rand) error {
	asked := time.Now()
	v, class, _ := c.Do(ctx, "XREADGROUP", "GROUP", queueGroup, consumer, "COUNT", strconv.Itoa(1+r.IntN(5)), "STREAMS", q.Key, ">")
	if class != Done {
		return nil
	}
	jobs, err := q.deliver(v, asked)
	for _, j := range jobs {
		switch r.IntN(10) {
		case 0, 1:
		case 2:
			q.mu.Lock()
			j.gaveBack = true
			q.mu.Unlock()
			_, _, _ = c.Do(ctx, "XNACK", q.Key, queueGroup, "FAIL", "IDS", "1", j.id)
		default:
			q.ack(ctx, c, j)
		}
	}
	return err
}

// deliver records the jobs in a reply of XREADGROUP.
func (q *Queue) deliver(v resp.Value, asked time.Time) (jobs []*queueJob, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	for _, e := range queueEntries(v) {
		j := q.jobs[e.value]
		if j == nil {
			return jobs, fmt.Errorf("entry %s has the value %q, which nobody sent", e.id, e.value)
		}
		if j.id == "" {
			j.id = e.id
		}
		if problem := q.tooEarly(j, now); problem != "" {
			err = errors.Join(err, fmt.Errorf("%s, entry %s, was delivered %s", j.value, e.id, problem))
		}
		switch {
		case j.id != e.id:
			err = errors.Join(err, fmt.Errorf("%s is the entry %s, and was delivered as %s", j.value, j.id, e.id))
		case !j.acked.IsZero() && j.acked.Before(asked):
			err = errors.Join(err, fmt.Errorf("%s was acknowledged, and delivered again to who asked %v later",
				j.value, asked.Sub(j.acked)))
		case len(j.given) >= q.MaxDeliver:
			err = errors.Join(err, fmt.Errorf("%s was delivered more than %d times", j.value, q.MaxDeliver))
		}
		j.given = append(j.given, given{asked, now})
		j.gaveBack = false
		jobs = append(jobs, j)
	}
	return jobs, err
}

// tooEarly describes by how much a delivery that was answered at now came too early. It returns ""
// if the delivery was not early. It allows for servers keeping times in whole milliseconds.
func (q *Queue) tooEarly(j *queueJob, now time.Time) string {
	const grain = time.Millisecond
	if wait := j.due.Sub(now) - grain; wait > 0 {
		return fmt.Sprintf("%v before its delay was over", wait)
	}
	if n := len(j.given); n > 0 {
		least := q.Backoff
		if !j.gaveBack {
			least += q.Visibility
		}
		if wait := j.given[n-1].asked.Add(least).Sub(now) - grain; wait > 0 {
			return fmt.Sprintf("again %v too early", wait)
		}
	}
	return ""
}

func (q *Queue) ack(ctx context.Context, c Client, j *queueJob) {
	v, class, _ := c.Do(ctx, "XACK", q.Key, queueGroup, j.id)
	q.mu.Lock()
	defer q.mu.Unlock()
	switch n, _ := v.Int(); {
	case class == Done && n == 1 && j.acked.IsZero():
		j.acked = time.Now()
	case class != Done && class != Refused:
		j.maybe = true
	}
}

// queueEntry is an entry with the value of its field v.
type queueEntry struct{ id, value string }

// queueEntries returns the entries in a reply of XREADGROUP for one key.
func queueEntries(v resp.Value) (list []queueEntry) {
	if len(v.Elems) != 1 || len(v.Elems[0].Elems) != 2 {
		return nil
	}
	return entryValues(v.Elems[0].Elems[1])
}

// entryValues returns the entries in a reply of XRANGE.
func entryValues(v resp.Value) (list []queueEntry) {
	for _, e := range v.Elems {
		if len(e.Elems) == 2 && len(e.Elems[1].Elems) > 1 {
			list = append(list, queueEntry{string(e.Elems[0].Text), string(e.Elems[1].Elems[1].Text)})
		}
	}
	return list
}

// Finish works until no job is left, and then judges. The cluster must be healthy, and no other
// client may work.
func (q *Queue) Finish(ctx context.Context, c Client) error {
	for {
		// Ask first: jobs that fall due later are delivered below.
		delayed, class, _ := c.Do(ctx, "XDELAYED", q.Key)
		if class != Done && ctx.Err() == nil {
			continue // the client connects again
		}
		asked := time.Now()
		v, class, _ := c.Do(ctx, "XREADGROUP", "GROUP", queueGroup, "last", "COUNT", "100", "STREAMS", q.Key, ">")
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("there is always more: %w", err)
		}
		if class != Done {
			continue
		}
		jobs, err := q.deliver(v, asked)
		if err != nil {
			return err
		}
		for _, j := range jobs {
			q.ack(ctx, c, j)
		}
		if len(jobs) > 0 {
			continue
		}
		pending, _, err := c.Do(ctx, "XPENDING", q.Key, queueGroup)
		if err != nil || len(pending.Elems) == 0 {
			return fmt.Errorf("XPENDING: %s %w", pending, err)
		}
		if n, _ := pending.Elems[0].Int(); n == 0 && len(delayed.Elems) == 0 {
			return q.judge(ctx, c)
		}
		<-time.After(q.Backoff)
	}
}

// judge compares the final state of the jobs with what the clients know.
func (q *Queue) judge(ctx context.Context, c Client) (err error) {
	dead, _, err := c.Do(ctx, "XRANGE", "{"+q.Key+"}:dead", "-", "+")
	if err != nil {
		return err
	}
	for _, e := range entryValues(dead) {
		if j := q.jobs[e.value]; j != nil {
			j.deadCount++
		}
	}
	values := make([]string, 0, len(q.jobs))
	for value := range q.jobs {
		values = append(values, value)
	}
	slices.Sort(values)
	for _, value := range values {
		switch j := q.jobs[value]; {
		case j.deadCount > 1:
			err = errors.Join(err, fmt.Errorf("%s, entry %s, is %d dead letters", j.value, j.id, j.deadCount))
		case j.deadCount > 0 && !j.acked.IsZero():
			err = errors.Join(err, fmt.Errorf("%s, entry %s, was acknowledged and is a dead letter", j.value, j.id))
		case j.added == Done && j.deadCount == 0 && j.acked.IsZero() && !j.maybe:
			err = errors.Join(err,
				fmt.Errorf(
					"%s, entry %s, is lost: it was added and delivered %d times, not acknowledged, and is no dead letter",
					j.value, j.id, len(j.given)))
		}
	}
	if left, _, _ := c.Do(ctx, "XLEN", q.Key); left.String() != ":0" {
		err = errors.Join(err, fmt.Errorf("all jobs are through, and XLEN is %s", left))
	}
	return err
}

// Tally returns the numbers of jobs, deliveries and dead letters.
func (q *Queue) Tally() (jobs, deliveries, dead int) {
	for _, j := range q.jobs {
		jobs++
		deliveries += len(j.given)
		dead += j.deadCount
	}
	return jobs, deliveries, dead
}
