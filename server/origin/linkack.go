package origin

import (
	"strconv"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/resp"
)

const (
	ackEvery = time.Second
	// how often Sink.Stored is polled while a client of the source waits
	storedPoll = 2 * time.Millisecond
)

// acks sends the source the offset that the sink has stored, once a second. Clients of the source
// can wait for these acknowledgements, which also keep the link alive. The offset is 0 until the
// snapshot is loaded.
type acks struct {
	sink   Sink
	send   func([]byte) error
	synced bool // Link.Synced

	// replication ids that the sink's position may have; nil while loading
	ids   atomic.Pointer[[2]string]
	item  atomic.Int64  // offset after the last item passed to the sink
	taken *atomic.Int64 // Progress.Taken
	asked chan struct{} // has an element if the source wants an ACK now
}

// begin records that commands follow after the position at. known is another replication id that
// the sink may still use for this position.
func (a *acks) begin(at Position, known string) {
	a.item.Store(at.Offset)
	a.ids.Store(&[2]string{at.ID, known})
}

// ask requests an acknowledgement as soon as the sink has stored everything that it has taken.
func (a *acks) ask() {
	select {
	case a.asked <- struct{}{}:
	default:
	}
}

// offset returns the offset up to which everything is stored.
func (a *acks) offset() int64 {
	taken, item, ids := a.taken.Load(), a.item.Load(), a.ids.Load() // in this order, since all three grow
	if ids == nil {
		return 0
	}
	stored := a.sink.Stored()
	switch {
	case stored.ID != ids[0] && stored.ID != ids[1]: // still the position from before the snapshot
		return 0
	case stored.Offset >= item: // only commands that are not items, such as PING, came after that
		return max(taken, stored.Offset)
	}
	return stored.Offset
}

// run sends offsets until stop is closed or the connection breaks.
func (a *acks) run(stop <-chan struct{}) {
	every := time.NewTicker(ackEvery)
	defer every.Stop()
	for {
		select {
		case <-stop:
			return
		case <-a.asked:
			a.await(stop)
		case <-every.C:
		}
		offset := strconv.FormatInt(a.offset(), 10)
		words := []string{"REPLCONF", "ACK", offset, "FACK", offset}
		if !a.synced {
			words = words[:3]
		}
		if a.send(resp.AppendRequest(nil, words...)) != nil {
			return
		}
	}
}

// await returns when the sink has stored everything that it has taken so far, or after a second.
func (a *acks) await(stop <-chan struct{}) {
	late := time.After(ackEvery)
	for taken := a.taken.Load(); a.offset() < taken; {
		select {
		case <-stop:
			return
		case <-late:
			return
		case <-time.After(storedPoll):
		}
	}
}
