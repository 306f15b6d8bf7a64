package stream

import (
	"runtime"
	"testing"
	"weak"
)

// SizeBytes no longer counts the page of a taken entry, so the stream must not retain it.
func TestTakenDelayedEntryIsFreed(t *testing.T) {
	s := New()
	delay(t, s, 1, [][]byte{[]byte("f"), make([]byte, 4000)}, "")
	e, _ := s.TakeDelayed()
	page := weak.Make(&e.Fields[1][0])
	runtime.GC()
	if page.Value() != nil {
		t.Error("the stream retains the page")
	}
	runtime.KeepAlive(s)
}
