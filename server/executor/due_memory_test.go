package executor_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/machine"
)

// TestMovedEntriesTakeLittleMemory: while the entries of a small stream arrive or become dead
// letters one by one, a crowded memory stays close to what it was.
func TestMovedEntriesTakeLittleMemory(t *testing.T) {
	for _, tt := range []struct {
		name, group, add, step string
		// The source keeps its oldest block whole, which may be half of a small stream.
		maxPercent int64
	}{
		{name: "delay", add: "DELAY %ds", maxPercent: 120},
		{name: "expiry", group: "EXPIRED DLQ", add: "TTL %ds", maxPercent: 160},
		{
			name:       "visibility",
			group:      "VISIBILITY 1s MAXDELIVER 1",
			step:       "XREADGROUP GROUP g w COUNT 1 STREAMS s >",
			maxPercent: 160,
		},
	} {
		for _, load := range []struct{ entries, bytes int }{{8, 4000}, {32, 1000}, {16, 20_000}} {
			t.Run(fmt.Sprint(tt.name, load), func(t *testing.T) {
				r := newRig(t)
				r.answerTo("XGROUP CREATE s g 0 MKSTREAM " + tt.group)
				r.answerTo("XCFGSET s DELETEACKED yes")
				for i := range load.entries {
					options := strings.ReplaceAll(tt.add, "%d", fmt.Sprint(i+1))
					r.answerTo("XADD s " + options + " * f " + strings.Repeat("x", load.bytes))
				}
				before := r.node.Machine.SizeBytes()
				r.answerTo(fmt.Sprint("CONFIG SET maxmemory ", r.ex.Memory().Used()/4*5))
				for i := range load.entries {
					if tt.step != "" {
						r.answerTo(tt.step)
					}
					r.tick(1000)
					if percent := 100 * r.node.Machine.SizeBytes() / before; percent > tt.maxPercent {
						t.Fatalf("%d %% after %d entries", percent, i+1)
					}
				}
				moved := "{s}:dead"
				if tt.name == "delay" {
					moved = "s"
				}
				r.talk(fmt.Sprintf("a: XLEN %s\na< :%d", moved, load.entries))
				if percent := 100 * r.node.Machine.SizeBytes() / before; percent > 125 {
					t.Errorf("%d %% in the end", percent)
				}
				r.checkReplay()
			})
		}
	}
}

// TestTimersThatAddWaitForClients: in the stage Critical, entries arrive or become dead letters
// only for a client that uses their stream. Timers that free memory go on.
func TestTimersThatAddWaitForClients(t *testing.T) {
	ballast := make([]byte, 16<<20) // leaves keys and values no room below the stage Critical
	runtime.GC()
	r, _, _ := newRoomyLeader(t)
	m := r.node.Machine
	for _, command := range []string{
		"SETRANGE filler 1000000 x",
		"XADD asked DELAY 1s * f v",
		"XADD unasked DELAY 1s * f v",
		"XADD awaited DELAY 1s * f v",
		"XGROUP CREATE letters g 0 MKSTREAM EXPIRED DLQ",
		"XADD letters TTL 1s * f v",
		"XADD expiring TTL 1s * f v",
	} {
		r.client("a").repeat(1, strings.Fields(command)...)
	}
	wantLengths := func(lengths map[string]int64) {
		t.Helper()
		for key, want := range lengths {
			if got := m.StreamAt(0, []byte(key)).Stream.Len(); got != want {
				t.Errorf("%s has %d entries, want %d", key, got, want)
			}
		}
	}
	r.say("b", "XREAD BLOCK 0 STREAMS awaited 0")
	r.ex.Memory().HeedMajorities(map[*machine.Machine]int64{m: 10 << 20})
	r.tick(500)
	r.tick(500)
	r.tick(500)
	wantLengths(map[string]int64{"asked": 0, "unasked": 0, "awaited": 1, "letters": 1, "expiring": 0})
	if _, wait := r.nextTick(); wait <= 0 {
		t.Error("the loop spins while the timers wait")
	}
	r.talk("a: XLEN asked\na< :1")
	r.talk("a: XLEN letters\na< :1") // monitoring makes no dead letters

	r.ex.Memory().HeedMajorities(nil)
	r.tick(500)
	wantLengths(map[string]int64{"unasked": 1, "letters": 0, "{letters}:dead": 1})
	runtime.KeepAlive(ballast)
}
