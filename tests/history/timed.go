package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"

	"github.com/streamd/streamd/resp"
)

// Timed is a workload for a schedule and for entries that expire. It checks these rules:
//
//   - each run of the schedule takes place once, or is counted as missed;
//   - no entry is delivered after its TTL, by the clock of the node that delivers it;
//   - an entry that was not acknowledged is still in its stream, or is a dead letter, once.
//
// The servers' clocks may jump. A worker learns the time of its delivery from XTRACE.
type Timed struct {
	mu      sync.Mutex
	firstMS int64           // time of the first run
	open    map[string]bool // ids that were added; false once a client has sent an XACK
	late    error
	timed   int // deliveries whose time is known
}

const (
	ticksKey    = "{timed}ticks"
	codesKey    = "{timed}codes"
	tickEveryMS = 250
)

// NewTimed returns the workload.
func NewTimed() *Timed { return &Timed{open: map[string]bool{}} }

// Setup makes the group and the schedule.
func (x *Timed) Setup(ctx context.Context, c Client) error {
	v, class, err := c.Do(ctx, "XGROUP", "CREATE", codesKey, queueGroup, "0",
		"MKSTREAM", "VISIBILITY", "300ms", "BACKOFF", "10ms", "EXPIRED", "DLQ")
	if class != Done && !bytes.HasPrefix(v.Text, []byte("BUSYGROUP")) {
		return fmt.Errorf("XGROUP CREATE: %s %w", v, err)
	}
	if v, class, err = setTicks(ctx, c); class != Done {
		return fmt.Errorf("XSCHEDULE SET: %s %w", v, err)
	}
	x.firstMS, _ = v.Int()
	return nil
}

func setTicks(ctx context.Context, c Client) (resp.Value, Class, error) {
	return c.Do(ctx, "XSCHEDULE", "SET", ticksKey, "tick", "EVERY", fmt.Sprint(tickEveryMS, "ms"), "*", "job", "tick")
}

// Step adds an entry with a TTL, or works on some. Now and then it sets the schedule again, as a
// service does at its start.
func (x *Timed) Step(ctx context.Context, c Client, consumer string, r *rand.Rand) {
	switch n := r.IntN(30); {
	case n == 0:
		_, _, _ = setTicks(ctx, c)
	case n < 20:
		ttl := strconv.Itoa(1 + r.IntN(600))
		if v, class, _ := c.Do(ctx, "XADD", codesKey, "TTL", ttl+"ms", "*", "ttl", ttl); class == Done {
			x.mu.Lock()
			_, seen := x.open[string(v.Text)]
			x.open[string(v.Text)] = !seen
			x.mu.Unlock()
		}
	default:
		v, _, _ := c.Do(ctx, "XREADGROUP", "GROUP", queueGroup, consumer, "COUNT", "3", "STREAMS", codesKey, ">")
		for _, e := range queueEntries(v) {
			x.work(ctx, c, e, r.IntN(3) > 0)
		}
	}
}

func (x *Timed) work(ctx context.Context, c Client, e queueEntry, finishes bool) {
	rows, _, _ := c.Do(ctx, "XTRACE", codesKey, e.id)
	ttl, _ := strconv.ParseInt(e.value, 10, 64)
	x.mu.Lock()
	for _, row := range rows.Elems {
		atMS, _ := row.Elems[0].Int()
		if string(row.Elems[1].Text) == "delivered" {
			x.timed++
			if atMS >= timeInID(e.id)+ttl { // an id is never behind the clock
				x.late = fmt.Errorf("entry %s with a TTL of %d ms was delivered at %d", e.id, ttl, atMS)
			}
		}
	}
	if finishes {
		x.open[e.id] = false
	}
	x.mu.Unlock()
	if finishes {
		_, _, _ = c.Do(ctx, "XACK", codesKey, queueGroup, e.id)
	}
}

func timeInID(id string) int64 {
	text, _, _ := strings.Cut(id, "-")
	ms, _ := strconv.ParseInt(text, 10, 64)
	return ms
}

// Finish deletes the schedule and judges. The cluster must be healthy, and no other client may
// work.
func (x *Timed) Finish(ctx context.Context, c Client) error {
	var replies []resp.Value
	for _, words := range [][]string{
		{"XSCHEDULE", "LIST", ticksKey}, {"XSCHEDULE", "DEL", ticksKey, "tick"}, {"XRANGE", ticksKey, "-", "+"},
		{"XRANGE", codesKey, "-", "+"}, {"XRANGE", codesKey + ":dead", "-", "+"},
	} {
		v, err := insist(ctx, c, words...)
		if err != nil {
			return err
		}
		replies = append(replies, v)
	}
	return errors.Join(x.late, x.judgeRuns(replies[0], replies[2]), x.judgeCodes(replies[3], replies[4]))
}

func (x *Timed) judgeRuns(list, entries resp.Value) error {
	runs := entryValues(entries)
	if len(list.Elems) != 1 || len(runs) == 0 {
		return fmt.Errorf("%d runs of the schedules %s", len(runs), list)
	}
	nextMS, _ := list.Elems[0].Elems[3].Int()
	missed, _ := list.Elems[0].Elems[6].Int()
	ran, lastMS := int64(0), int64(0)
	for _, e := range runs {
		ms := timeInID(e.id)
		if ms%tickEveryMS != 0 || ms <= lastMS {
			return fmt.Errorf("run %s follows the run at %d", e.id, lastMS)
		}
		lastMS = ms
		if ms < nextMS {
			ran++
		}
	}
	// An earlier call of Setup may have made the schedule.
	if want := (nextMS - min(x.firstMS, timeInID(runs[0].id))) / tickEveryMS; ran+missed != want {
		return fmt.Errorf("of %d runs, %d took place and %d were counted as missed", want, ran, missed)
	}
	return nil
}

func (x *Timed) judgeCodes(entries, letters resp.Value) error {
	missing, dead := maps.Clone(x.open), map[string]bool{}
	for _, e := range entryValues(entries) {
		delete(missing, e.id)
	}
	for _, letter := range letters.Elems {
		id := string(letter.Elems[1].Elems[9].Text) // dlq-id
		if dead[id] {
			return fmt.Errorf("entry %s has two dead letters", id)
		}
		dead[id] = true
	}
	for id, open := range missing {
		if open && !dead[id] {
			return fmt.Errorf("entry %s is gone without an acknowledgement or a dead letter", id)
		}
	}
	return nil
}

// Tally returns how many deliveries were checked.
func (x *Timed) Tally() int { return x.timed }
