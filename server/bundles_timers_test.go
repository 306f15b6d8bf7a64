package server_test

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/streamd/streamd/aof/crashfs"
)

// pauseBundleReads makes reads of bundles wait until resume is called.
func (d *diskServer) pauseBundleReads() (resume func()) {
	paused := make(chan struct{})
	d.fs.SetHook(func(op crashfs.Op) error {
		if op.Kind == crashfs.Read && strings.HasSuffix(op.Name, ".bundle") {
			<-paused
		}
		return nil
	})
	return sync.OnceFunc(func() { close(paused) })
}

// runningLoads counts the goroutines that wait for blocks on behalf of an executor.
func runningLoads() int {
	stacks := make([]byte, 8<<20)
	return strings.Count(string(stacks[:runtime.Stack(stacks, true)]), "coldread.(*Job).Load(")
}

func TestTimersOfManyStreamsLoadInTurn(t *testing.T) {
	const streams, maxLoads = 200, 64
	timers := map[string][]string{ // each adds one entry to the stream `all`
		"delayed entries": {
			"XGROUP CREATE KEY g 0 MKSTREAM EXPIRED DLQ DLQ all",
			"XADD KEY DELAY 1h TTL 1s * f KEY",
		},
		"dead letters": {
			"XGROUP CREATE KEY g 0 MKSTREAM VISIBILITY 1h MAXDELIVER 1 DLQ all",
			"XADD KEY * f KEY",
			"XREADGROUP GROUP g c STREAMS KEY >",
		},
	}
	for name, commands := range timers {
		t.Run(name, func(t *testing.T) {
			d := onDisk(t, crashfs.New(), tiny)
			for n := range streams {
				for _, command := range commands {
					d.do(strings.ReplaceAll(command, "KEY", fmt.Sprint("s", n)))
				}
			}
			resume := d.pauseBundleReads()
			defer resume()
			d.fallDue()
			d.until("the loads have begun", func() bool { return runningLoads() >= maxLoads })
			d.pass(10)
			if n := runningLoads(); n > maxLoads {
				t.Errorf("%d loads run at once", n)
			}
			resume()
			d.until("the work of all streams is done", func() bool { return d.number("XLEN all", "") == streams })
		})
	}
}

func TestDeletedStreamsLeaveTheQueueOfLoads(t *testing.T) {
	d := onDisk(t, crashfs.New(), tiny)
	for n := range 200 {
		d.do(fmt.Sprintf("XADD s%d DELAY 1h * f %[1]d", n))
	}
	resume := d.pauseBundleReads()
	defer resume()
	d.fallDue()
	d.until("the loads have begun", func() bool { return runningLoads() > 0 })
	d.do("FLUSHALL")
	resume()
	id := d.do("XADD s DELAY 100ms * f v")
	d.wantIDs("XREAD BLOCK 20000 STREAMS s 0", []string{id})
}

func TestLastMemoryIsForStreamsWithWorkers(t *testing.T) {
	d := onDisk(t, crashfs.New(), tiny)
	ids := map[string][]string{}
	for _, key := range []string{"idle", "blocking", "polling"} {
		d.do("XGROUP CREATE " + key + " g 0 MKSTREAM")
		ids[key] = d.delay(key, 1, key)
	}
	d.memory.Store(1)
	d.until("the memory is full", func() bool {
		_, err := d.try("SET k v")
		return err != nil
	})
	d.fallDue()
	d.wantIDs("XREADGROUP GROUP g c COUNT 1 BLOCK 20000 STREAMS blocking >", ids["blocking"])
	d.until("a worker that polls gets its entry", func() bool {
		return len(d.ids("XREADGROUP GROUP g c COUNT 1 STREAMS polling >")) == 1
	})
	d.wantIDs("XRANGE idle - +", nil)
	d.memory.Store(0)
	d.until("the last entry arrives", func() bool { return d.do("XLEN idle") == "1" })
}
