package memwatch

import (
	"testing"

	"github.com/streamd/streamd/server/internal/room"
)

type hostWithoutData struct{ Host }

func (hostWithoutData) StateBytes() int64 { return 0 }

func TestResultsWaitForEachOther(t *testing.T) {
	const limit = 1 << 40
	w := New(hostWithoutData{}, nil, Options{Limit: func() int64 { return limit }})
	release := w.Build(limit / 2)
	if got := w.Ask(room.Copies, limit/2); got != room.Wait {
		t.Errorf("beside another result: %v", got)
	}
	release()
	if got := w.Ask(room.Copies, limit); got != room.Refused {
		t.Errorf("too large: %v", got)
	}
	if w.Ask(room.Copies, limit/2) != room.Granted {
		t.Error("the memory was not released")
	}
}
