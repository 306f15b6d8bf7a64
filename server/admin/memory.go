package admin

import (
	"fmt"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/machine"
)

func memoryRows() []command.Spec {
	shown := []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"}
	return []command.Spec{
		{Name: "memory|doctor", Arity: 2, Since: "4.0.0", Tips: shown, Summary: "Says in words whether memory is short, and what may help.", Local: memoryDoctor},
		{Name: "memory|malloc-stats", Arity: 2, Since: "4.0.0", Tips: shown, Summary: "Tells how much memory the Go runtime holds.",
			Complexity: "O(N) for N objects in memory", Local: memoryAllocator},
		{Name: "memory|purge", Arity: 2, Since: "4.0.0", Tips: []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			Summary: "Collects garbage, and gives free memory back to the system.", Complexity: "O(N) for N objects in memory",
			Local: memoryPurge},
		{Name: "memory|stats", Arity: 2, Since: "4.0.0", Tips: shown, Summary: "Lists figures about memory.", Local: memoryStats},
		command.HelpRow("memory", "server", "4.0.0", 0),
	}
}

// smallDataset is the size below which memory is no topic.
const smallDataset = 5 << 20

func memoryDoctor(c *command.Ctx) {
	used, limit := c.Node.Host.UsedMemory(), c.Node.Host.MostMemory()
	p := readProcess()
	text := "No memory issues were detected.\n"
	switch {
	case used < smallDataset:
		text = "The data set is empty or very small; there is nothing to diagnose yet.\n"
	case limit > 0 && used > limit/10*9:
		text = fmt.Sprintf("Keys and values take %s of the %s that they may (%s): commands that need more are refused beyond it. Trim streams or raise the limit.\n",
			human(used), human(limit), whoseLimit(limit, c.Node.Settings.MaxMemory()))
	case p.system > 0 && p.resident > p.system/10*8:
		text = fmt.Sprintf("The process takes %s of the machine's %s: the system may end it.\n", human(p.resident), human(p.system))
	case p.heapHeld > 2*p.heapLive:
		text = fmt.Sprintf("The heap holds %s for %s of data, probably after a large deletion. MEMORY PURGE gives memory back.\n",
			human(p.heapHeld), human(p.heapLive))
	}
	c.W.Verbatim(text)
}

// whoseLimit tells where the limit for keys and values comes from.
func whoseLimit(limit, maxmemory int64) string {
	if limit == maxmemory {
		return "maxmemory"
	}
	return "the memory of the container or machine"
}

func memoryAllocator(c *command.Ctx) {
	p := readProcess()
	c.W.Verbatim(fmt.Sprintf("Go runtime\nobjects: %d\nspans: %d\nruntime: %d\nresident: %d\n", p.heapLive, p.heapHeld, p.runtimeHeld, p.resident))
}

func memoryPurge(c *command.Ctx) {
	collector.Release()
	c.W.OK()
}

// keysOf counts the keys in a database of several shards, those of them that expire, and the hashes with fields that do.
func keysOf(machines []*machine.Machine, db int) (keys, expires, hashes int64) {
	for _, m := range machines {
		keys += m.Len(db)
		expires += m.Volatile(db)
		hashes += m.VolatileHashes(db)
	}
	return keys, expires, hashes
}

func keyCount(machines []*machine.Machine) (n int64) {
	for _, m := range machines {
		for db := range m.Databases() {
			n += m.Len(db)
		}
	}
	return n
}

func blessedKeys(machines []*machine.Machine) (n int64) {
	for _, m := range machines {
		n += m.Blessed()
	}
	return n
}

func sizeBytes(machines []*machine.Machine) (n int64) {
	for _, m := range machines {
		n += m.SizeBytes()
	}
	return n
}

// share is part of whole, 0 when there is no whole.
func share(part, whole int64) float64 {
	if whole == 0 {
		return 0
	}
	return float64(part) / float64(whole)
}

func memoryStats(c *command.Ctx) {
	p, used := readProcess(), c.Node.Host.UsedMemory()
	peak := max(c.Node.Stats.PeakMemory, used)
	keys, dataset := keyCount(c.Node.Machines), sizeBytes(c.Node.Machines)
	perKey := int64(0)
	if keys > 0 {
		perKey = dataset / keys
	}
	n := 0
	at := c.W.Begin()
	number := func(name string, value int64) {
		n++
		c.W.BulkString(name)
		c.W.Int(value)
	}
	double := func(name string, value float64) {
		n++
		c.W.BulkString(name)
		c.W.Double(value)
	}
	number("peak.allocated", peak)
	number("total.allocated", used)
	for _, name := range []string{"startup.allocated", "replication.backlog", "clients.slaves"} {
		number(name, 0)
	}
	number("clients.normal", int64(c.Node.Clients.Census().Memory))
	number("cluster.links", 0)
	number("aof.buffer", c.Node.Host.LogStatus().BufferLength)
	number("lua.caches", 0)
	number("functions.caches", int64(c.Node.Libraries().SizeBytes()))
	for db := range c.Node.Machines[0].Databases() {
		if n, _, _ := keysOf(c.Node.Machines, db); n == 0 {
			continue
		}
		n++
		c.W.BulkString(fmt.Sprintf("db.%d", db))
		c.W.Map(3)
		c.W.BulkString("overhead.hashtable.main")
		c.W.Int(0)
		c.W.BulkString("overhead.hashtable.expires")
		c.W.Int(0)
		c.W.BulkString("overhead.hashtable.blessed")
		c.W.Int(0)
	}
	number("overhead.db.hashtable.lut", 0)
	number("overhead.db.hashtable.rehashing", 0)
	number("overhead.total", max(used-dataset, 0))
	number("db.dict.rehashing.count", 0)
	number("keys.count", keys)
	number("keys.bytes-per-key", perKey)
	number("dataset.bytes", dataset)
	double("dataset.percentage", 100*share(dataset, used))
	double("peak.percentage", 100*share(used, peak))
	number("allocator.allocated", p.heapLive)
	number("allocator.active", p.heapHeld)
	number("allocator.resident", p.runtimeHeld)
	number("allocator.muzzy", 0)
	double("allocator-fragmentation.ratio", share(p.heapHeld, p.heapLive))
	number("allocator-fragmentation.bytes", p.heapHeld-p.heapLive)
	double("allocator-rss.ratio", share(p.runtimeHeld, p.heapHeld))
	number("allocator-rss.bytes", p.runtimeHeld-p.heapHeld)
	double("rss-overhead.ratio", share(p.resident, p.runtimeHeld))
	number("rss-overhead.bytes", p.resident-p.runtimeHeld)
	double("fragmentation", share(p.resident, used))
	number("fragmentation.bytes", p.resident-used)
	c.W.EndMap(at, n)
}
