package memwatch

import (
	"testing"
	"time"
)

type savingHost struct {
	Host
	written int64
	writing bool
}

func (h *savingHost) SnapshotProgress() (int64, bool) { return h.written, h.writing }

func TestBackPressure(t *testing.T) {
	const mb = 1 << 20
	h := &savingHost{}
	w := &Watch{host: h}
	for _, step := range []struct {
		what                 string
		used, live, written  int64
		writing, on, collect bool
	}{
		{"buffers", 2000, 2300, 0, false, false, false},
		{"a snapshot begins", 2000, 2300, 0, true, false, false},
		{"the data grows", 2500, 2800, 100, true, false, false},
		{"data is deleted", 1000, 2801, 200, true, false, false},
		{"data is replaced", 2500, 2900, 300, true, true, false},
		{"the snapshot gets on", 2500, 2900, 700, true, true, true},
		{"it has caught up", 2500, 2810, 800, true, false, false},
		{"it falls behind", 2500, 2950, 900, true, true, false},
		{"it ends", 2500, 2960, 2000, false, false, false},
		{"the next begins", 2500, 2960, 2000, true, false, false},
		{"that falls behind", 2500, 2900, 2000, true, true, false},
	} {
		h.written, h.writing = step.written*mb, step.writing
		if collect := w.watchSnapshots(step.used*mb, step.live*mb); w.Brakes() != step.on || collect != step.collect {
			t.Fatalf("%s: back pressure %v, collects %v", step.what, w.Brakes(), collect)
		}
	}
	expect := func(client int64, age time.Duration, want int) {
		t.Helper()
		got := 0
		for got <= want && w.MayAdd(client, 1024, age) {
			got += 1024
		}
		if got != want {
			t.Errorf("client %d adds %d bytes, want %d", client, got, want)
		}
	}
	expect(1, 0, freeBytes+1024)
	expect(2, 0, freeBytes)
	h.written += writeRatio * mb
	expect(1, 0, mb)
	expect(2, 0, 0)
	expect(2, time.Second, freeBytes)
	w.watchSnapshots(2500*mb, 3100*mb)
	h.written += writeRatio * mb
	expect(2, time.Second, mb/2)
	if !w.TakeBraked() || w.TakeBraked() {
		t.Error("the brake is not reported exactly once")
	}
}
