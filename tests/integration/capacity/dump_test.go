package capacity

import (
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestLargeStreamsLeaveTheirContainer: DUMP answers if the payload fits beside the stream. import
// and MIGRATE need no such room.
func TestLargeStreamsLeaveTheirContainer(t *testing.T) {
	suite.VeryLong(t, "moves hundreds of megabytes")
	program, err := inMemoryCgroup(t, kit.PlainBinary, 256<<20)
	if err != nil {
		t.Skip(err)
	}
	for sizeMiB, mayRefuse := range map[int]bool{103: false, 128: true} {
		t.Run(strconv.Itoa(sizeMiB), func(t *testing.T) {
			source := kit.StartTCP(t, program)
			c := source.Client()
			largeValue{add: "XADD k <n> text <text>", textBytes: 1000}.fill(c, sizeMiB<<20)
			length := ":" + string(c.Do("XLEN", "k").Text)
			if err := c.Do("DUMP", "k").Err(); err != nil && (!mayRefuse || !strings.HasPrefix(err.Error(), "OOM")) {
				t.Errorf("DUMP: %v", err)
			}
			target := kit.StartTCP(t, program)
			kit.WantRun(t, 0, "", "import", source.Addr, "--to", target.Addr, "--scan")
			target.Client().Want(length, "XLEN", "k")
			target = kit.StartTCP(t, program)
			source.Client().Want("+OK", "MIGRATE", "127.0.0.1", kit.PortIn(target.Addr), "k", "0", "60000")
			target.Client().Want(length, "XLEN", "k")
		})
	}
}
