package memwatch

import (
	"log/slog"
	"runtime"
	"testing"

	"github.com/streamd/streamd/server/internal/collector"
)

// afterPeak returns a Watch whose last measurement has found the whole limit live.
func afterPeak() *Watch {
	const limit = 1 << 40
	w := New(hostWithoutData{}, nil, Options{Logger: slog.New(slog.DiscardHandler), Limit: func() int64 { return limit }})
	w.watchProcess(w.Used(), collector.Heap{Live: limit})
	return w
}

func TestWritesWaitForAFreshMeasurement(t *testing.T) {
	w := afterPeak()
	if !w.ProcessFull() {
		t.Fatal("the peak refuses nothing")
	}
	for w.Remeasures() {
		runtime.Gosched()
	}
	if w.ProcessFull() {
		t.Error("the peak still counts")
	}
}

func TestConfirmedMeasurementIsNotRepeated(t *testing.T) {
	w := afterPeak()
	w.remeasurement.usual = w.process.unexplained(0)
	if w.Remeasures() {
		t.Error("each refusal would cause a collection")
	}
}

func TestBufferIsGrantedAfterAPeak(t *testing.T) {
	w := afterPeak()
	if w.Reserve(1<<20) || !w.ReserveBuffer(1<<20) {
		t.Fatal("the peak decides")
	}
	Made(1 << 20)
}
