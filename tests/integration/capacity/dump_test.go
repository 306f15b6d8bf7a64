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
	program := kit.NeedContainers(t, kit.PlainBinary, 256<<20).Program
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

// TestImportOfTooManyDelayed: import changes nothing if the delayed entries of a stream do not fit
// into the source's memory, or into one piece.
func TestImportOfTooManyDelayed(t *testing.T) {
	suite.VeryLong(t, "writes hundreds of megabytes")
	program := kit.NeedContainers(t, kit.PlainBinary, 256<<20).Program
	source, r := kit.StartTCP(t, program, "--stream-memory", "64mb"), newReminders(t, 1)
	source.Client().RunLines("SET a 1", "SET z 1")
	for _, reason := range []string{"more than the process has left", "more than 512 MiB"} {
		r.add(source, 600_000)
		target := kit.StartTCP(t, program)
		args := []string{"import", source.Addr, "--to", target.Addr, "--scan"}
		kit.WantRun(t, 1, reason, args...)
		target.Client().Want(":0", "DBSIZE")
		kit.WantRun(t, 0, "", append(args, "--match", "a")...)
		kit.WantRun(t, 0, "left out 1: ", append(args, "--accept-skipped")...)
		target.Client().Want(":2", "EXISTS", "a", backlogQueue(0), "z")
	}
}
