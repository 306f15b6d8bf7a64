package capacity

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

var delayedCount = flag.Int("delayed", 10_000_000, "messages in TestDelayedLargerThanMemory")

// TestDelayedLargerThanMemory adds messages of 500 bytes that are due within 30 days, in a container
// of 1 GiB. Each must be there once after kill -9, on a returning replica, and after a restore.
func TestDelayedLargerThanMemory(t *testing.T) {
	suite.VeryLong(t, "writes gigabytes")
	flags := []string{"--stream-memory", "64mb"}
	program, flags := inCgroupOrMaxmemory(t, kit.PlainBinary, 1<<30, flags)
	for _, streams := range []int{1, 1000} {
		t.Run(fmt.Sprint("server with ", streams), func(t *testing.T) {
			p, r := kit.StartTCP(t, program, flags...), newReminders(t, streams)
			r.add(p, *delayedCount)
			t.Logf("peak %d MiB, used %d MiB", p.Status("VmHWM")>>10, p.Client().Number("memory", "used_memory")>>20)
			p.Kill()
			p.Start()
			r.wantEachOnce(p)
			r.wantEachOnce(restoredFrom(t, p))
		})
	}
	t.Run("cluster", func(t *testing.T) {
		c, r := kit.StartTrio(t, program, append(flags, "--cluster-timing", "slow")...), newReminders(t, 1)
		c.Whole()
		r.add(c.Leader(), *delayedCount/20)
		away := c.Follower()
		away.Kill()
		r.add(c.Leader(), *delayedCount/20)
		kit.Rewrite(t, c.Leader().Client())
		away.Start()
		c.Whole()
		c.KillAll()
		c.Whole()
		kit.Until(t, "the replica leads", func() bool {
			away.Client().Do("CLUSTER", "FAILOVER")
			return c.Leader() == away
		})
		r.wantEachOnce(away)
		c.Same()
		r.wantEachOnce(restoredFrom(t, c.Leader()))
	})
}

func restoredFrom(t *testing.T, p *kit.Process) *kit.Process {
	target := filepath.Join(suite.ShortDir(t), "backup")
	kit.WantRun(t, 0, "is complete", "backup", target, "--addr", p.Addr)
	return kit.StartRestored(t, target)
}

// reminders are numbered messages in streams that take turns. One in a hundred falls due within a
// minute, so some arrive during each fault.
type reminders struct {
	t       *testing.T
	streams int
	random  *rand.Rand
	noise   string
	ids     []stream.ID // as XADD has promised them, by number
	arrived time.Time   // all that are due soon have arrived by then
}

func newReminders(t *testing.T, streams int) *reminders {
	noise := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	return &reminders{t: t, streams: streams, random: rand.New(rand.NewPCG(1, 2)), noise: fmt.Sprintf("%x", noise)}
}

func (r *reminders) text(n int) string { return r.noise[n*491%(len(r.noise)-490):][:490] }

func (r *reminders) add(p *kit.Process, count int) {
	const batch = 1000
	c := p.Client()
	for end := len(r.ids) + count; len(r.ids) < end; {
		first := len(r.ids)
		var commands [][]string
		for n := first; n < min(first+batch, end); n++ {
			delay := 2*time.Hour + time.Duration(r.random.Int64N(int64(30*24*time.Hour)))
			if n%100 == 0 {
				delay = time.Second + delay%time.Minute
			}
			commands = append(commands, []string{
				"XADD", backlogQueue(n % r.streams), "DELAY", fmt.Sprint(delay.Milliseconds(), "ms"), "*",
				"n", strconv.Itoa(n), "text", r.text(n),
			})
		}
		c.Pipeline(commands...)
		for range commands {
			reply := c.Read()
			id, err := kit.ParseID(string(reply.Text))
			if err != nil {
				r.t.Fatalf("message %d: %v", len(r.ids), reply)
			}
			r.ids = append(r.ids, id)
		}
	}
	r.arrived = time.Now().Add(time.Minute + time.Second)
}

func (r *reminders) wantEachOnce(p *kit.Process) {
	kit.Pause(r.t.Context(), time.Until(r.arrived))
	c, seen := p.Client(), make([]bool, len(r.ids))
	for q := range r.streams {
		for _, form := range []string{"XRANGE %s %v + COUNT 1000", "XDELAYED %s FROM %v COUNT 1000"} {
			for from, more := stream.MinID, true; more; {
				page := c.Do(strings.Fields(fmt.Sprintf(form, backlogQueue(q), from))...)
				if err := page.Err(); err != nil {
					r.t.Fatal(err)
				}
				for _, entry := range page.Elems {
					from, _ = r.check(entry, seen, strings.HasPrefix(form, "XRANGE")).Next()
				}
				more = len(page.Elems) > 0
			}
		}
	}
	if n := slices.Index(seen, false); n >= 0 {
		r.t.Fatalf("message %d is lost", n)
	}
	kit.Equal(r.t, "stalls", c.Number("disk", "disk_stalls"), 0)
}

// check marks a message as seen, and returns its id.
func (r *reminders) check(entry resp.Value, seen []bool, arrived bool) stream.ID {
	fields := entry.Elems[1].Elems
	n := int(kit.MustInt(r.t, fields[1]))
	id, _ := kit.ParseID(string(entry.Elems[0].Text))
	if seen[n] || id != r.ids[n] || string(fields[3].Text) != r.text(n) || arrived != (n%100 == 0) {
		r.t.Fatalf("message %d, promised as %v, seen before: %v, arrived: %v: %.100v", n, r.ids[n], seen[n], arrived, entry)
	}
	seen[n] = true
	return id
}
