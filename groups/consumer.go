package groups

import (
	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// Consumer is one consumer of a group. SeenMS and ActiveMS may be set by whoever may change the group. See the package
// comment for how long a pointer to it is valid.
type Consumer struct {
	SeenMS   int64 // last attempt
	ActiveMS int64 // last successful delivery or claim, -1 never

	name       []byte // never changes; shared by copies
	number     uint32 // at least 1; see Group.consumer
	unloggedMS uint16 // see TriedMS
	epoch      uint64 // of the group that may change it, if it is in a page
	pending    int64
	low        stream.ID // it owns nothing below; meaningful while pending > 0
}

// gain counts the pending entry id, which becomes the consumer's.
func (c *Consumer) gain(id stream.ID) {
	if c.pending == 0 || id.Less(c.low) {
		c.low = id
	}
	c.pending++
}

// consumerOverheadBytes estimates a consumer without its name.
const consumerOverheadBytes = 112

// See notes an attempt of c, a consumer of the group.
func (g *Group) See(c *Consumer, nowMS int64) {
	g.mustOwn()
	g.noteAsked()
	g.oldestSeenMS = min(g.oldestSeenMS, nowMS)
	c.unloggedMS = 0
	if c.SeenMS = nowMS; g.ext != nil && g.IsSingle(c) {
		g.ext.flow.lapsed = false
	}
}

// Name returns the name; the caller must not change it.
func (c *Consumer) Name() []byte { return c.name }

// Pending returns the number of pending entries the consumer owns.
func (c *Consumer) Pending() int64 { return c.pending }

// NumConsumers returns the number of consumers.
func (g *Group) NumConsumers() int { return btrees.MapOf(&g.names).Len() }

// Consumer returns the consumer of that name, or nil.
func (g *Group) Consumer(name []byte) *Consumer {
	number, ok := btrees.MapOf(&g.names).Get(text(name))
	if !ok {
		return nil
	}
	return g.consumer(number)
}

// ConsumerFrom returns the first consumer whose name is name or behind it, nil if there is none.
func (g *Group) ConsumerFrom(name string) (c *Consumer) {
	btrees.MapOf(&g.names).Ascend(name, func(_ string, number uint32) bool {
		c = g.consumer(number)
		return false
	})
	return c
}

// AddConsumer adds a consumer seen at nowMS and never active; the caller has checked that the name is free.
func (g *Group) AddConsumer(name []byte, nowMS int64) *Consumer {
	g.mustOwn()
	g.noteAsked()
	g.oldestSeenMS = min(g.oldestSeenMS, nowMS)
	c := &Consumer{SeenMS: nowMS, ActiveMS: -1, name: append([]byte{}, name...), epoch: g.epoch}
	if v := g.vacant; v != nil {
		c.number = v.number
		g.vacant = v.next
	} else {
		c.number = uint32(g.NumConsumers() + 1)
	}
	g.setConsumer(c.number, c)
	if _, replaced := btrees.MapOf(&g.names).Set(text(c.name), c.number); replaced {
		panic("groups: a consumer was added twice")
	}
	g.charge(consumerOverheadBytes + int64(len(name)))
	return c
}

// DeleteConsumer removes a consumer and its pending entries; NACKed entries have no owner and stay. It returns how many
// pending entries went with it and whether it existed.
func (g *Group) DeleteConsumer(name []byte) (pending int64, existed bool) {
	g.mustOwn()
	c := g.Consumer(name)
	if c == nil {
		return 0, false
	}
	pending = c.pending
	g.noteAsked()
	if f := g.flowing(); f != nil {
		g.leaveFlow(f, c)
	}
	g.dropOwned(c)
	if g.ext != nil && g.ext.askedMS != 0 {
		g.ext.askedMS = max(g.ext.askedMS, c.SeenMS) // as AskedMS goes on to say
	}
	btrees.MapOf(&g.names).Delete(text(name))
	g.setConsumer(c.number, nil)
	g.vacant = &vacancy{c.number, g.vacant}
	g.charge(-consumerOverheadBytes - int64(len(name)))
	return pending, true
}

// Ascend calls visit for each consumer in bytewise order of the names until it returns false. Consumers must not be added
// or deleted during the walk.
func (g *Group) Ascend(visit func(*Consumer) bool) {
	btrees.MapOf(&g.names).Scan(func(_ string, number uint32) bool { return visit(g.consumer(number)) })
}
