package bench

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
)

const (
	standingBytes = 2_000_000_000 // total size of the values in a standing backlog
	standingBatch = 400_000       // bytes of values in a pipeline
	standingTurns = 2             // how often all values are replaced

	replacingAdds  = 4_000_000
	replacingNames = 1000
	unnamedEvery   = 200
)

// memoryLoads keep the amount of data steady while they replace it.
func memoryLoads() []costLoad {
	load := func(name, about string, s standing) costLoad {
		return costLoad{name: "cost-standing-" + name, about: "a standing backlog of 2 GB, with snapshots: " + about, run: s.run}
	}
	return []costLoad{
		load("stream", "entries of 1 KB under MAXLEN", standing{bytes: 1000, keys: 1}),
		load("maxmemory", "the same with a quarter more as maxmemory", standing{bytes: 1000, keys: 1, limited: true}),
		load("many", "100 streams", standing{bytes: 1000, keys: 100}),
		load("large", "entries of 100 KB", standing{bytes: 100_000, keys: 1}),
		load("queue", "a group with DELETEACKED", standing{bytes: 1000, keys: 1, acked: true}),
		load("list", "LPUSH and LTRIM", standing{bytes: 1000, keys: 1, list: true}),
		{name: "cost-replace", about: "UNIQUE and REPLACE over 1,000 names, every 200th entry without one", run: replaceNames},
	}
}

// standing is a backlog of constant size: its oldest values are removed as new ones are added.
type standing struct {
	bytes, keys          int
	list, limited, acked bool
}

// batch returns a pipeline that adds standingBatch bytes to a backlog of the given size.
func (s standing) batch(backlog int) repeated {
	var b repeated
	value, length := strings.Repeat("v", s.bytes), backlog/s.bytes/s.keys
	for i := range standingBatch / s.bytes {
		switch {
		case s.list:
			b.add("LPUSH", key(0), value)
		case s.acked:
			b.add("XADD", key(0), "*", "v", value)
		default:
			b.add("XADD", key(i%s.keys), "MAXLEN", strconv.Itoa(length), "*", "v", value)
		}
	}
	if s.list {
		b.add("LTRIM", key(0), "0", strconv.Itoa(length-1))
	}
	return b
}

func (s standing) run(r *costRun) error {
	a, err := dialAdmin(r.server.Target)
	if err != nil {
		return err
	}
	defer a.close()
	backlog := max(r.many(standingBytes), standingBatch)
	batch, most := s.batch(backlog), int64(backlog+backlog/4+64<<20)
	r.tell("fill")
	if err := batch.send(a, backlog/standingBatch); err != nil {
		return err
	}
	if s.acked {
		_, groupErr := a.do("XGROUP", "CREATE", key(0), groupName, "0")
		if _, err := a.do("XCFGSET", key(0), "DELETEACKED", "yes"); err != nil || groupErr != nil {
			return errors.Join(groupErr, err)
		}
		batch.add("XREADGROUP", "GROUP", groupName, "c", "COUNT", strconv.Itoa(batch.requests), "NOACK", "STREAMS", key(0), ">")
	}
	config := []string{"CONFIG", "SET", "auto-aof-rewrite-percentage", "100"}
	if s.limited {
		config = append(config, "maxmemory", strconv.FormatInt(most, 10))
	}
	if _, err := a.do("BGREWRITEAOF"); err != nil {
		return err
	}
	if _, err := a.do(config...); err != nil {
		return err
	}
	_, err = r.timed("replace all twice", partCost{peakBytes: most}, func() error {
		return batch.send(a, standingTurns*backlog/standingBatch)
	})
	return err
}

// repeated is a pipeline that is encoded once.
type repeated struct {
	text     []byte
	requests int
}

func (b *repeated) add(words ...string) {
	b.text = resp.AppendRequest(b.text, words...)
	b.requests++
}

// send sends the pipeline the given number of times, and awaits its replies each time.
func (b *repeated) send(a *admin, times int) error {
	for range times {
		if err := a.send(b.text); err != nil {
			return err
		}
		for range b.requests {
			if _, err := a.read(); err != nil {
				return err
			}
		}
	}
	return nil
}

// replaceNames compares XADDs that replace entries with plain ones, and the heap with used_memory.
func replaceNames(r *costRun) error {
	a, err := dialAdmin(r.server.Target)
	if err != nil {
		return err
	}
	defer a.close()
	var batch repeated
	for i := range replacingNames {
		words := []string{"XADD", "named"}
		if i%unnamedEvery != 0 {
			words = append(words, "UNIQUE", "name-"+strconv.Itoa(i), "REPLACE")
		}
		batch.add(append(words, "*", "v", strings.Repeat("v", 100))...)
	}
	if _, err := a.do("XGROUP", "CREATE", "named", groupName, "0", "MKSTREAM"); err != nil {
		return err
	}
	if err := batch.send(a, 2); err != nil { // so that the server has its buffers
		return err
	}
	heapBefore, usedBefore, err := a.heapAndUsed()
	if err != nil {
		return err
	}
	if _, err := r.timed("add", partCost{}, func() error { return batch.send(a, r.many(replacingAdds)/replacingNames) }); err != nil {
		return err
	}
	heap, used, err := a.heapAndUsed()
	if err != nil {
		return err
	}
	r.note("growth of the heap, by that of used_memory", "×", (heap-heapBefore)/cmp.Or(used-usedBefore, 1), ScaleBar{Most: 1.2})
	return compareReplacing(r)
}

// compareReplacing notes the speed of 50 clients that replace entries, relative to that of plain
// XADDs.
func compareReplacing(r *costRun) error {
	spec := appending(50, 16)
	spec.Warm = 200 * time.Millisecond
	spec.Measure = time.Second
	if r.quick {
		spec.Warm, spec.Measure = time.Millisecond, 100*time.Millisecond
	}
	replacing := spec
	replacing.Names, replacing.unnamedEvery = replacingNames, unnamedEvery
	named, err := Run(r.ctx, r.server.Target, replacing, nil)
	if err != nil {
		return err
	}
	plain, err := Run(r.ctx, r.server.Target, spec, nil)
	if err == nil {
		r.note("speed, by that of plain XADDs", "×", named.OpsPerSec/max(plain.OpsPerSec, 1), ScaleBar{Least: 0.6})
	}
	return err
}

// heapAndUsed returns the bytes of the heap after a garbage collection, and used_memory.
func (a *admin) heapAndUsed() (heap, used float64, err error) {
	_, purgeErr := a.do("MEMORY", "PURGE")
	fields, err := a.info("memory")
	return infoNumber(fields, "allocator_allocated"), infoNumber(fields, "used_memory"), errors.Join(purgeErr, err)
}
