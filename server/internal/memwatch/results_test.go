package memwatch

import "testing"

type hostWithoutData struct{ Host }

func (hostWithoutData) StateBytes() int64 { return 0 }

func TestResultsWaitForEachOther(t *testing.T) {
	const limit = 1 << 40
	w := New(hostWithoutData{}, nil, Options{Limit: func() int64 { return limit }})
	release := w.Build(limit / 2)
	if fits, soon := w.Fits(limit / 2); fits || !soon {
		t.Errorf("beside another result: fits %v, soon %v", fits, soon)
	}
	release()
	if fits, soon := w.Fits(limit); fits || soon {
		t.Errorf("too large: fits %v, soon %v", fits, soon)
	}
	if fits, _ := w.Fits(limit / 2); !fits {
		t.Error("the memory was not released")
	}
}
