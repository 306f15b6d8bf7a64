package peer

import (
	"testing"

	"github.com/streamd/streamd/cluster/nettest"
)

// TestLateAttemptKeepsTheConnection plays a caller that saw no connection just before a dial ended.
// A second connection would make the other node close the first, and fail the requests on it.
func TestLateAttemptKeepsTheConnection(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		_, a, b := netPair(t, nil)
		defer closeNets(t, a, b)
		l, err := a.link(linkKey{node: "b", class: classControl})
		if err != nil {
			t.Fatal(err)
		}
		first, err := l.connect(t.Context(), "", nil)
		if err != nil {
			t.Fatal(err)
		}

		done, err := l.attempt("")
		if err != nil {
			t.Fatal(err)
		}
		<-done
		if l.current() != first {
			t.Error("a working connection was replaced")
		}
	})
}
