package executor_test

import (
	"fmt"
	"strings"
	"testing"
)

// TestMovedEntriesTakeLittleMemory: while the entries of a small stream arrive or become dead
// letters one by one, the memory stays close to what it was.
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
