package bench

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/resp"
)

const (
	orderBytes  = 500 // of an order, on average
	ordersInGiB = 1 << 30 / orderBytes
	ordersKey   = "orders"
	orderBatch  = 500 // orders that a client adds or reads at once
	orderConns  = 4   // clients that add or read
)

// orders returns JSON messages with random ids, names and amounts. They repeat after 16 MB, so no
// compressor meets one twice.
var orders = sync.OnceValue(func() []string {
	r := rand.New(rand.NewPCG(5, 6))
	pick := func(words ...string) string { return words[r.IntN(len(words))] }
	name := func() (s string) {
		for range 2 + r.IntN(3) {
			s += pick("an", "bel", "cor", "da", "el", "fi", "gan", "ho", "is", "ka", "lo", "mer", "no", "ri")
		}
		return s
	}
	item := func() string {
		return fmt.Sprintf(`{"sku":"SKU-%05d","quantity":%d,"price":%d.99}`, r.IntN(1e5), 1+r.IntN(5), r.IntN(200))
	}
	list := make([]string, 64*orderBatch)
	for i := range list {
		first, last := name(), name()
		list[i] = fmt.Sprintf(`{"order_id":"%016x%016x","created_at":"2027-03-01T12:%02d:%02d.%03dZ","status":%q,`+
			`"customer":{"id":%d,"name":"%s %s","email":"%s.%s@example.com"},"items":[%s,%s,%s],`+
			`"shipping":{"street":"%s street %d","city":%q,"zip":"%05d"},"total":%d.%02d,"currency":%q,"payment":%q}`,
			r.Uint64(), r.Uint64(), i/600, i/10%60, r.IntN(1000), pick("created", "paid", "shipped"),
			r.IntN(1e6), first, last, first, last, item(), item(), item(),
			name(), r.IntN(200), name(), r.IntN(1e5), r.IntN(2000), r.IntN(100),
			pick("EUR", "USD", "GBP"), pick("card", "invoice", "transfer"))
	}
	return list
})

// orderClient is a connection to a broker that has one queue of orders.
type orderClient interface {
	// create makes the queue and its group of consumers.
	create() error
	// add sends orders, and waits for the answer to each.
	add(orders []string) error
	// take reads exactly n orders through the group, and acknowledges each.
	take(n int) error
	// drained returns an error unless all orders are read and acknowledged.
	drained() error
	close()
}

// orderBroker connects to a broker.
type orderBroker func() (orderClient, error)

// with calls do with a new connection.
func (dial orderBroker) with(do func(orderClient) error) error {
	c, err := dial()
	if err != nil {
		return err
	}
	defer c.close()
	return do(c)
}

// inBatches divides n orders among the clients, and returns the orders a second.
func (dial orderBroker) inBatches(n int, do func(c orderClient, batch []string) error) (float64, error) {
	var next atomic.Int64
	var wg sync.WaitGroup
	list, errs, began := orders(), make([]error, orderConns), time.Now()
	for i := range errs {
		wg.Go(func() {
			errs[i] = dial.with(func(c orderClient) (err error) {
				for err == nil {
					at := int(next.Add(orderBatch)) - orderBatch
					if at >= n {
						break
					}
					err = do(c, list[at%len(list):][:min(orderBatch, n-at)])
				}
				return err
			})
		})
	}
	wg.Wait()
	return float64(n) / time.Since(began).Seconds(), errors.Join(errs...)
}

func (dial orderBroker) fill(n int) (perSecond float64, err error) {
	return dial.inBatches(n, orderClient.add)
}

// drain reads n orders, and checks that none are left.
func (dial orderBroker) drain(n int) (perSecond float64, err error) {
	perSecond, err = dial.inBatches(n, func(c orderClient, batch []string) error { return c.take(len(batch)) })
	if err != nil {
		return 0, err
	}
	return perSecond, dial.with(orderClient.drained)
}

// streamOrders is an orderClient of a Redis stream.
type streamOrders struct {
	*pipe
	key string
}

func streamBroker(addr string) orderBroker {
	return func() (orderClient, error) {
		p, err := dialPipe(addr)
		return streamOrders{p, ordersKey}, err
	}
}

func (c streamOrders) close() { _ = c.conn.Close() }

func (c streamOrders) create() error {
	c.ask('+', -1, "XGROUP", "CREATE", c.key, "g", "0", "MKSTREAM")
	return c.flush()
}

func (c streamOrders) add(orders []string) error {
	for _, order := range orders {
		c.ask('$', -1, "XADD", c.key, "*", "data", order)
	}
	return c.flush()
}

func (c streamOrders) take(n int) error {
	c.out = resp.AppendRequest(c.out, "XREADGROUP", "GROUP", "g", "c", "COUNT", strconv.Itoa(n), "STREAMS", c.key, ">")
	if err := c.flush(); err != nil {
		return err
	}
	for _, want := range []string{"*1", "*2", "$" + strconv.Itoa(len(c.key)), c.key, "*" + strconv.Itoa(n)} {
		if line, err := c.r.ReadString('\n'); line != want+"\r\n" {
			return errors.Join(err, fmt.Errorf("XREADGROUP: got %q, want %q", line, want))
		}
	}
	c.out = appendBulk(appendBulk(appendBulk(appendArray(c.out, 3+n), "XACK"), c.key), "g")
	for range n {
		if err := c.copyID(); err != nil {
			return err
		}
	}
	c.want = append(c.want, expectation{':', int64(n)})
	return c.flush()
}

// copyID reads an entry, and appends its id to the request.
func (c streamOrders) copyID() error {
	for i := range 3 { // the head of the entry, and the two lines of its id
		line, err := c.r.ReadSlice('\n')
		if err != nil {
			return err
		}
		if i > 0 {
			c.out = append(c.out, line...)
		}
	}
	_, _, _, err := c.skip()
	return err
}

func (c streamOrders) drained() error {
	c.ask('*', -1, "XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", c.key, ">")
	c.ask('*', 0, "XPENDING", c.key, "g", "-", "+", "1")
	return c.flush()
}
