package queue

import "sync"

// outbox has the deliveries whose outcomes are not yet sent. Unlike a channel it never blocks, so
// neither the watchdog nor a stop waits for the network.
type outbox struct {
	filled chan struct{} // wakes settleAll; has room for one signal

	mu         sync.Mutex // guards deliveries
	deliveries []*delivery
}

func (o *outbox) put(d *delivery) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.deliveries = append(o.deliveries, d)
	if len(o.deliveries) == 1 && len(o.filled) == 0 {
		o.filled <- struct{}{}
	}
}

// moveTo appends all deliveries to a batch, and reports whether there were any.
func (o *outbox) moveTo(batch *[]*delivery) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := len(o.deliveries)
	*batch = append(*batch, o.deliveries...)
	clear(o.deliveries)
	o.deliveries = o.deliveries[:0]
	return n > 0
}
