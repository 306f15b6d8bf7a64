package integration

import (
	"regexp"
	"strconv"
	"strings"
)

var salesLine = regexp.MustCompile(`(?m)^\d\d:\d\d (?:eu|us|asia) (\d+) orders for \d+$`)

// invoices kills one writer of invoices after the other in the middle of its work. Each order must
// get one invoice.
func (f *exampleFlow) invoices(addrs string, leader func() *process) {
	f.t.Helper()
	client := newClient(f.t, leader().dial())
	for i := range 3 {
		worker, out := f.start(addrs, f.words("invoice")...)
		until(f.t, "invoices", func() bool {
			group := client.do("XINFO", "GROUPS", "orders").String()
			done := strings.Count(group, `"pending", :0`) == 2 && strings.Count(group, `"lag", :0`) == 2
			return done || i < 2 && strings.Contains(out.String(), "invoicing ")
		})
		worker.Kill()
	}
	seen := map[string]bool{}
	for _, e := range client.do("XRANGE", "{orders}:invoices", "-", "+").Elems {
		order := string(infoValue(e.Elems[1], "order").Text)
		if seen[order] {
			f.t.Errorf("order %s has two invoices", order)
		}
		seen[order] = true
	}
	// An order that the producer has delayed may have arrived after the last worker.
	if orders, _ := client.do("XLEN", "orders").Int(); int(orders)-len(seen) > 1 || len(seen) < exampleOrders {
		f.t.Errorf("%d of %d orders have an invoice", len(seen), orders)
	}
}

// sales waits until the program has shown all orders.
func (f *exampleFlow) sales(addrs string) {
	f.t.Helper()
	reader, out := f.start(addrs, f.words("sales")...)
	until(f.t, "the sales", func() bool {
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
	p := startTCP(f.t, binary, "--requirepass", examplePassword)
	p.password = examplePassword
	p.eventually("+OK", "XPOLICY", "SET", "orders", "MATCH", "orders*", "VISIBILITY", "1h", "MAXDELIVER", "5")
	worker, out := f.start(p.addr, f.words("work")...)
	defer worker.Kill()
	client := newClient(f.t, p.dial())
	client.do("XADD", "orders", "*", "order", "4711", "amount", "-5")
	until(f.t, "the error", func() bool {
		return strings.Contains(client.do("XSEARCH", "{orders}:dead", "+", "TALLY", "WITHERRORS").String(), "not a number above 0")
	})
	letter := client.do("XRANGE", "{orders}:dead", "-", "+").Elems[0]
	client.do("XCORRECT", "{orders}:dead", string(letter.Elems[0].Text), "SET", "amount", "19.90")
	until(f.t, "the corrected order", func() bool { return strings.Contains(out.String(), "billed order 4711 for 1990 cents") })

	invoicer, _ := f.start(p.addr, f.words("invoice")...)
	until(f.t, "the invoice", func() bool { return client.do("XLEN", "{orders}:invoices").String() != ":0" })
	invoicer.Kill()
	invoice := client.do("XRANGE", "{orders}:invoices", "-", "+").Elems[0]
	equal(f.t, "gross", string(infoValue(invoice.Elems[1], "gross").Text), "23.68")
}
