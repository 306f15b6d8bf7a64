package capacity

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestManyStreamsFallDueTogether gives thousands of streams more delayed messages than the container
// holds, all due within ten seconds. The server is killed while they arrive, and workers get them all.
func TestManyStreamsFallDueTogether(t *testing.T) {
	suite.VeryLong(t, "writes tens of thousands of files")
	const perStream = 8
	for _, size := range []struct{ limitMiB, streams int }{{128, 5000}, {256, 12_000}} {
		t.Run(fmt.Sprint(size.limitMiB, " MiB"), func(t *testing.T) {
			program := kit.NeedContainers(t, kit.PlainBinary, size.limitMiB<<20).Program
			p := kit.StartTCP(t, program, "--stream-memory", "auto")
			c := &leaderClient{Client: p.Client(), leader: func() *kit.Process { return p }}
			var keys []string
			for q := range size.streams {
				keys = append(keys, backlogQueue(q))
			}
			due := time.Now().Add(time.Duration(size.streams) * 6 * time.Millisecond)
			accepted := delayInAll(c, keys, perStream, due)
			t.Logf("%d of %d messages are accepted", accepted, perStream*len(keys))
			kit.Pause(t.Context(), time.Until(due.Add(12*time.Second)))
			c.Want("+PONG", "PING")
			p.Kill()
			p.Start()
			c.Client = p.Client()
			drainAll(c, keys, accepted)
		})
	}
}

// delayInAll gives each key a group, and messages of 4 KB that are due in the ten seconds from `due`.
// A full server may refuse some of them.
func delayInAll(c *leaderClient, keys []string, count int, due time.Time) (accepted int) {
	c.mayLackMemory = true
	defer func() { c.mayLackMemory = false }()
	noise := rand.NewChaCha8([32]byte{})
	random := rand.New(noise)
	text := make([]byte, 2000)
	for round := range count {
		for some := range slices.Chunk(keys, 100) {
			var commands [][]string
			for _, key := range some {
				if round == 0 {
					commands = append(commands, kit.Words("XGROUP", "CREATE", key, "g", "0", "MKSTREAM"))
				}
				_, _ = noise.Read(text) // it never fails
				atMS := strconv.FormatInt(due.UnixMilli()+random.Int64N(10_000), 10)
				commands = append(commands, kit.Words("XADD", key, "AT", atMS, "*", "text", fmt.Sprintf("%x", text)))
			}
			for i, reply := range c.runTogether(commands) {
				if commands[i][0] == "XADD" && reply.Err() == nil {
					accepted++
				}
			}
		}
	}
	return accepted
}

// drainAll reads and deletes so many messages from the keys.
func drainAll(c *leaderClient, keys []string, left int) {
	for progress := time.Now(); left > 0; {
		for some := range slices.Chunk(keys, workersAtOnce) {
			var reads, acks [][]string
			for _, key := range some {
				reads = append(reads, kit.Words("XREADGROUP", "GROUP", "g", "c", "COUNT", "10", "STREAMS", key, ">"))
			}
			for i, reply := range c.runTogether(reads) {
				if len(reply.Elems) == 0 {
					continue
				}
				for _, e := range reply.Elems[0].Elems[1].Elems {
					acks = append(acks, kit.Words("XACKDEL", some[i], "g", "IDS", "1", string(e.Elems[0].Text)))
				}
				progress = time.Now()
			}
			c.runTogether(acks)
			left -= len(acks)
		}
		if time.Since(progress) > time.Minute {
			c.T.Fatalf("%d messages are not delivered", left)
		}
	}
}
