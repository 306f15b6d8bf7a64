package groups

import "sync/atomic"

// A group finds its consumers by number. The first ones are in Group.table, and are copied with the
// group. The others are in Group.pages, and each is copied when the group first hands it out.
const (
	tableConsumers = 32
	pageConsumers  = 63 // a page takes 512 bytes
)

type consumerPage struct {
	epoch     uint64
	consumers [pageConsumers]*Consumer
}

// vacancy is a list of unused numbers. Copies of a group share it, so it never changes.
type vacancy struct {
	number uint32
	next   *vacancy
}

// numbers returns a bound that all numbers of consumers are below.
func (g *Group) numbers() int { return len(g.table) + len(g.pages)*pageConsumers }

// consumer returns the consumer with a number, nil if the number is vacant. The consumer may be
// changed if g may.
func (g *Group) consumer(number uint32) *Consumer {
	if int(number) < len(g.table) {
		return g.table[number]
	}
	return g.paged(number)
}

func (g *Group) paged(number uint32) *Consumer {
	c := g.peek(number)
	// The reader of an image gets here too, while the home of g goes on to further epochs.
	if c == nil || c.epoch == g.epoch || g.epoch != atomic.LoadUint64(&g.home.epoch) {
		return c
	}
	own := *c
	own.epoch = g.epoch
	g.setConsumer(number, &own)
	return &own
}

// peek is consumer for reading at once. It copies nothing.
func (g *Group) peek(number uint32) *Consumer {
	if number < tableConsumers {
		return g.table[number]
	}
	number -= tableConsumers
	return g.pages[number/pageConsumers].consumers[number%pageConsumers]
}

// peekAll yields the consumers as peek does, in the order of their numbers.
func (g *Group) peekAll(yield func(*Consumer) bool) {
	for run, next := g.table, 0; ; next++ {
		for _, c := range run {
			if c != nil && !yield(c) {
				return
			}
		}
		if next == len(g.pages) {
			return
		}
		run = g.pages[next].consumers[:]
	}
}

// setConsumer stores c, which may be nil. The number is at most one above all earlier ones.
func (g *Group) setConsumer(number uint32, c *Consumer) {
	if number < tableConsumers {
		for len(g.table) <= int(number) {
			g.table = append(g.table, nil)
		}
		g.table[number] = c
		return
	}
	number -= tableConsumers
	at := int(number / pageConsumers)
	if at == len(g.pages) {
		g.pages = append(g.pages, &consumerPage{epoch: g.epoch})
	} else if p := g.pages[at]; p.epoch != g.epoch {
		g.pages[at] = &consumerPage{g.epoch, p.consumers}
	}
	g.pages[at].consumers[number%pageConsumers] = c
}
