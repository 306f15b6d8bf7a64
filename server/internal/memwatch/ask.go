package memwatch

import (
	"sync/atomic"

	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/internal/room"
)

// Ask answers whether work may take size more bytes now. Before it refuses, it collects the garbage
// that may be in the way. Requests and Committed need no lock.
func (w *Watch) Ask(work room.Work, size int64) room.Answer {
	switch work {
	case room.Buffers, room.Registrations:
		return w.askForPiece(work, size)
	case room.Requests:
		return w.askForBuffer(int(size))
	case room.Committed:
		return w.askAtBrink(size)
	default:
		return w.askForResult(size)
	}
}

// askForPiece is the backstop for growth that comes in pieces too small for a measurement of their
// own. After a refusal, each call measures.
func (w *Watch) askForPiece(work room.Work, size int64) room.Answer {
	w.unasked[work] += size
	if w.unasked[work] < room.BackstopBytes {
		return room.Granted
	}
	answer := w.askForResult(size + room.BackstopBytes + work.SpareBytes(w.options.Limit()))
	if answer == room.Granted {
		w.unasked[work] = 0
	}
	return answer
}

// askAtBrink refuses bytes that take the process to room.Brink even without its garbage. For a small
// size it is cheap, because it relies on the measurements of collector.Await.
func (w *Watch) askAtBrink(size int64) room.Answer {
	above, backTo := room.Brink(w.options.Limit())
	if size >= room.MinAskedBytes {
		collector.ReadProcess()
	}
	fits := func() bool { return collector.ReadProcess().Resident+size <= backTo }
	if collector.LastResident.Load()+size <= above || w.options.SharedHeap || collector.Retry(collector.Release, fits) {
		return room.Granted
	}
	return room.Refused
}

// askForResult lets work wait while other results are being built.
func (w *Watch) askForResult(size int64) room.Answer {
	if w.options.SharedHeap {
		return room.Granted
	}
	r, limit := &w.reservations, w.options.Limit()
	fits := func() bool {
		return room.ResultFits(limit, collector.ReadProcess().InUse+r.building.Load()+growingBytes.Load(), size)
	}
	switch possible := room.ResultFits(limit, w.Used(), size); {
	case possible && fits():
	case r.building.Load() > 0:
		return room.Wait
	case !possible || !r.forResults.Retry(collector.Collect, fits):
		return room.Refused
	}
	// Free pages may be too scattered for the result. The runtime returns none while it collects.
	p := collector.ReadProcess()
	resident := p.Resident + r.building.Load() + growingBytes.Load()
	if resident+size > p.Limit && size >= minScatteredBytes && !room.ResultFits(limit, resident, size) {
		collector.Release()
	}
	return room.Granted
}

// minScatteredBytes is the size from which an allocation may find no free pages in a row.
const minScatteredBytes = 4 << 20

// Build reserves bytes that Ask has granted, for a result that is built while other commands run.
func (w *Watch) Build(size int64) (release func()) {
	w.reservations.building.Add(size)
	w.reservations.bytes.Add(size)
	return func() {
		w.reservations.building.Add(-size)
		w.reservations.bytes.Add(-size)
	}
}

// growingBytes is the size of the buffers that are granted, but not yet made. The heap is one per
// process.
var growingBytes atomic.Int64

// askForBuffer is Reserve for a buffer that the caller makes next, and then reports with Made. It
// also measures the process, because requests can fill it between two ticks.
func (w *Watch) askForBuffer(size int) room.Answer {
	r := &w.reservations
	if !w.Reserve(size) {
		fitsBeside := func(live int64) bool {
			return room.Process{Limit: w.options.Limit(), Live: live}.Budget(0).TemporaryBytes > int64(size)
		}
		possible := !w.options.SharedHeap && fitsBeside(r.dataBytes.Load()+r.bytes.Load())
		fitsNow := func() bool { return fitsBeside(collector.ReadHeap().Live + growingBytes.Load()) }
		if !possible || !r.forRequests.Retry(collector.Collect, fitsNow) {
			return room.Refused
		}
		r.bytes.Add(int64(size))
	}
	growingBytes.Add(int64(size))
	fits := func() bool {
		// Free pages count, because they may be too scattered for the buffer. Garbage within the
		// collector's own limit is no reason to collect.
		p := collector.ReadProcess()
		brink, _ := room.Brink(w.options.Limit())
		return w.options.SharedHeap || p.Resident+r.building.Load()+growingBytes.Load() <= max(brink, p.Limit)
	}
	if fits() || r.forRequests.Retry(collector.Release, fits) { // the buffers of earlier requests may be in the way
		return room.Granted
	}
	Made(size)
	w.Release(size)
	return room.Refused
}

// Made reports that a buffer for room.Requests exists, so that measurements include it.
func Made(size int) { growingBytes.Add(-int64(size)) }
