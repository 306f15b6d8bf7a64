package workers

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

var salesLine = regexp.MustCompile(`(?m)^\d\d:\d\d (?:eu|us|asia) (\d+) orders for \d+$`)

// invoices kills one writer of invoices after the other in the middle of its work. Each order must
// get one invoice.
func (f *exampleFlow) invoices(addrs string, leader func() *kit.Process) {
	f.t.Helper()
	client := kit.NewClient(f.t, leader().Dial())
	for i := range 3 {
		worker, out := f.start(addrs, f.words("invoice")...)
		kit.Until(f.t, "invoices", func() bool {
			group := client.Do("XINFO", "GROUPS", "orders").String()
			done := strings.Count(group, `"pending", :0`) == 2 && strings.Count(group, `"lag", :0`) == 2
			return done || i < 2 && strings.Contains(out.String(), "invoicing ")
		})
		worker.Kill()
	}
	seen := map[string]bool{}
	for _, e := range client.Do("XRANGE", "{orders}:invoices", "-", "+").Elems {
		order := string(kit.InfoValue(e.Elems[1], "order").Text)
		if seen[order] {
			f.t.Errorf("order %s has two invoices", order)
		}
		seen[order] = true
	}
	// An order that the producer has delayed may have arrived after the last worker.
	if orders, _ := client.Do("XLEN", "orders").Int(); int(orders)-len(seen) > 1 || len(seen) < exampleOrders {
		f.t.Errorf("%d of %d orders have an invoice", len(seen), orders)
	}
}

// sales waits until the program has shown all orders.
func (f *exampleFlow) sales(addrs string) {
	f.t.Helper()
	reader, out := f.start(addrs, f.words("sales")...)
	kit.Until(f.t, "the sales", func() bool {
		orders := 0
		for _, m := range salesLine.FindAllStringSubmatch(out.String(), -1) {
			n, _ := strconv.Atoi(m[1])
			orders += n
		}
		return orders >= f.done/(exampleOrders+1)*exampleOrders
	})
	reader.Kill()
}

// wrongOrder lets the worker say why an order fails, and bill the corrected one.
func (f *exampleFlow) wrongOrder() {
	f.t.Helper()
	p := kit.StartTCP(f.t, kit.Binary, "--requirepass", examplePassword)
	p.Password = examplePassword
	p.Eventually("+OK", "XPOLICY", "SET", "orders", "MATCH", "orders*", "VISIBILITY", "1h", "MAXDELIVER", "5")
	worker, out := f.start(p.Addr, f.words("work")...)
	defer worker.Kill()
	client := kit.NewClient(f.t, p.Dial())
	client.Do("XADD", "orders", "*", "order", "4711", "amount", "-5")
	kit.Until(f.t, "the error", func() bool {
		return strings.Contains(client.Do("XSEARCH", "{orders}:dead", "+", "TALLY", "WITHERRORS").String(), "not a number above 0")
	})
	letter := client.Do("XRANGE", "{orders}:dead", "-", "+").Elems[0]
	client.Do("XCORRECT", "{orders}:dead", string(letter.Elems[0].Text), "SET", "amount", "19.90")
	kit.Until(f.t, "the corrected order", func() bool { return strings.Contains(out.String(), "billed order 4711 for 1990 cents") })

	invoicer, _ := f.start(p.Addr, f.words("invoice")...)
	kit.Until(f.t, "the invoice", func() bool { return client.Do("XLEN", "{orders}:invoices").String() != ":0" })
	invoicer.Kill()
	invoice := client.Do("XRANGE", "{orders}:invoices", "-", "+").Elems[0]
	kit.Equal(f.t, "gross", string(kit.InfoValue(invoice.Elems[1], "gross").Text), "23.68")
}
