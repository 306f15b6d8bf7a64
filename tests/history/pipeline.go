package history

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/streamd/streamd/resp"
)

// Pipeline is a workload for a filter, XACKADD, a total and TRACE. Workers turn paid orders into
// invoices, and a total sums up the orders. Pipeline checks these rules:
//
//   - each paid order has one invoice, and no other order has any;
//   - the history of a paid order has one acknowledgement;
//   - no window has two results for a region, and the results add up to the orders exactly;
//   - an order counts in the window of its id.
type Pipeline struct {
	mu       sync.Mutex
	answered []string // ids of orders
	invoices int
}

const (
	ordersKey   = "{line}orders"
	invoicesKey = "{line}invoices"
	sumsKey     = "{line}sums"
	windowMS    = 200
)

// Setup makes the group and the total.
func (x *Pipeline) Setup(ctx context.Context, c Client) error {
	for _, words := range [][]string{
		{"XGROUP", "CREATE", ordersKey, queueGroup, "0", "MKSTREAM", "VISIBILITY", "300ms", "BACKOFF", "10ms", "FILTER", `.type == "paid"`},
		{"XCFGSET", ordersKey, "TRACE", "36500d"},
		{"XTOTAL", "SET", ordersKey, "sums", "WINDOW", fmt.Sprint(windowMS, "ms"), "BY", "region", "SUM", "amount", "TO", sumsKey},
	} {
		if v, class, err := c.Do(ctx, words...); class != Done && !bytes.HasPrefix(v.Text, []byte("BUSYGROUP")) {
			return fmt.Errorf("%s: %s %w", words[0], v, err)
		}
	}
	return nil
}

// Step adds an order, or works on some. Now and then a worker is slower than VISIBILITY.
func (x *Pipeline) Step(ctx context.Context, c Client, consumer string, r *rand.Rand) {
	if n := r.IntN(30); n >= 20 {
		x.work(ctx, c, consumer, n == 20)
		return
	}
	kind, amount := []string{"paid", "new"}[r.IntN(2)], fmt.Sprintf("%d.%02d", r.IntN(100), r.IntN(100))
	if v, class, _ := c.Do(ctx, "XADD", ordersKey, "*", "type", kind, "region", strconv.Itoa(r.IntN(3)), "amount", amount); class == Done {
		x.mu.Lock()
		x.answered = append(x.answered, string(v.Text))
		x.mu.Unlock()
	}
}

func (x *Pipeline) work(ctx context.Context, c Client, consumer string, slow bool) {
	v, _, _ := c.Do(ctx, "XREADGROUP", "GROUP", queueGroup, consumer, "COUNT", "5", "STREAMS", ordersKey, ">")
	if slow {
		<-time.After(320 * time.Millisecond)
	}
	for _, e := range queueEntries(v) {
		add := []string{"XACKADD", ordersKey, queueGroup, consumer, e.id, invoicesKey, "*", "order", e.id}
		if _, class, _ := c.Do(ctx, add...); class != Done {
			_, _, _ = c.Do(ctx, add...)
		}
	}
}

// insist sends a command until it is answered.
func insist(ctx context.Context, c Client, words ...string) (resp.Value, error) {
	for {
		v, class, err := c.Do(ctx, words...)
		if ctx.Err() != nil {
			return v, fmt.Errorf("%s: %s %w", words[0], v, cmp.Or(err, ctx.Err()))
		}
		if class == Done {
			return v, nil
		}
		<-time.After(20 * time.Millisecond)
	}
}

// Finish does the work that is left, and judges. The cluster must be healthy, and no other client
// may work.
func (x *Pipeline) Finish(ctx context.Context, c Client) error {
	for {
		x.work(ctx, c, "last", false)
		group, err := insist(ctx, c, "XINFO", "GROUPS", ordersKey)
		if err != nil {
			return fmt.Errorf("work is left: %w", err)
		}
		if text := group.String(); strings.Contains(text, `"pending", :0`) && strings.Contains(text, `"lag", :0`) {
			break
		}
		<-time.After(10 * time.Millisecond)
	}
	orders, err := insist(ctx, c, "XRANGE", ordersKey, "-", "+")
	if err == nil {
		err = x.judgeInvoices(ctx, c, orders)
	}
	if err == nil {
		err = judgeSums(ctx, c, orders)
	}
	return err
}

func (x *Pipeline) judgeInvoices(ctx context.Context, c Client, orders resp.Value) error {
	invoices, err := insist(ctx, c, "XRANGE", invoicesKey, "-", "+")
	if err != nil {
		return err
	}
	made, all := map[string]int{}, map[string]bool{}
	for _, e := range entryValues(invoices) {
		made[e.value]++
	}
	for i, e := range entryValues(orders) {
		want := map[string]int{"paid": 1}[e.value]
		all[e.id] = true
		if made[e.id] != want {
			return fmt.Errorf("the %s order %s has %d invoices", e.value, e.id, made[e.id])
		}
		x.invoices += want
		if i%20 != 0 {
			continue
		}
		rows, err := insist(ctx, c, "XTRACE", ordersKey, e.id)
		if text := rows.String(); err != nil || strings.Count(text, `"acked"`) != want || strings.Count(text, `"filtered"`) != 1-want {
			return fmt.Errorf("the %s order %s has the history %s (%w)", e.value, e.id, text, err)
		}
	}
	for _, id := range x.answered {
		if !all[id] {
			return fmt.Errorf("order %s is lost", id)
		}
	}
	return nil
}

// sumKey names one result of the total.
type sumKey struct{ to, region string }

// sum is the number of some orders, and their amount in cents.
type sum struct{ count, cents int64 }

func (s *sum) add(count, amount []byte) {
	n, _ := strconv.ParseInt(string(count), 10, 64)
	cents, _ := strconv.ParseInt(strings.Replace(string(amount), ".", "", 1), 10, 64)
	s.count, s.cents = s.count+n, s.cents+cents
}

// judgeSums waits until the results have all orders, and compares them.
func judgeSums(ctx context.Context, c Client, orders resp.Value) error {
	want := map[sumKey]sum{}
	for _, e := range orders.Elems {
		fields := e.Elems[1].Elems
		key := sumKey{fmt.Sprint(timeInID(string(e.Elems[0].Text))/windowMS*windowMS + windowMS), string(fields[3].Text)}
		s := want[key]
		s.add([]byte("1"), fields[5].Text)
		want[key] = s
	}
	for {
		results, err := insist(ctx, c, "XRANGE", sumsKey, "-", "+")
		if err != nil {
			return fmt.Errorf("results are missing: %w", err)
		}
		got, counted := map[sumKey]sum{}, int64(0)
		for _, e := range results.Elems {
			fields := e.Elems[1].Elems
			key, s := sumKey{string(fields[3].Text), string(fields[5].Text)}, sum{}
			if _, twice := got[key]; twice {
				return fmt.Errorf("%v has two results", key)
			}
			s.add(fields[7].Text, fields[9].Text)
			got[key], counted = s, counted+s.count
		}
		if counted < int64(len(orders.Elems)) {
			<-time.After(windowMS * time.Millisecond)
		} else if maps.Equal(got, want) {
			return nil
		} else {
			return fmt.Errorf("the results are %v, want %v", got, want)
		}
	}
}

// Tally returns how many invoices were checked.
func (x *Pipeline) Tally() int { return x.invoices }
