package bench

import (
	"fmt"
	"slices"
	"time"
)

// summaryLoad is a measurement, and the lines that it adds to the tables.
type summaryLoad struct {
	name    string
	table   string
	measure measurement
	lines   []summaryFigure
}

// measurement returns the results of each column of a table, by round. The results of the load's
// features follow, in the order of its lines.
type measurement func(*summaryRun) ([][]Result, error)

// summaryFigure describes a line of a table.
type summaryFigure struct {
	text     string
	metric   Metric
	headline bool
	// feature, unless nil, changes the load to use a feature of ours. The changed load runs in the
	// same rounds as the plain one, and its line goes into optionsTable.
	feature func(*Spec)
}

func summaryOf(name, table string, m measurement, lines ...summaryFigure) summaryLoad {
	return summaryLoad{name, table, m, lines}
}

func pageLine(text string, m Metric) summaryFigure { return summaryFigure{text: text, metric: m} }

func headline(text string, m Metric) summaryFigure {
	return summaryFigure{text: text, metric: m, headline: true}
}

func featureLine(text string, change func(*Spec)) summaryFigure {
	return summaryFigure{text: text, metric: perSecond("entries"), feature: change}
}

func perSecond(things string) Metric { return throughput().in(things+"/s", 1) }

// in converts the metric to a larger unit, given as a multiple of the present unit.
func (m Metric) in(unit string, size float64) Metric {
	return Metric{m.Name, unit, m.sense, func(r Result) float64 { return m.of(r) / size }}
}

func elapsed() Metric {
	return Metric{"time", "ms", least, func(r Result) float64 { return 1000 * r.Seconds }}
}

func untilServed() Metric {
	return Metric{"until all are served", "s", least, func(r Result) float64 { return r.DueSeconds }}
}

func appending(conns, pipeline int) Spec {
	return Spec{Load: "xadd", Conns: conns, Pipeline: pipeline}
}

// summaryLoads returns the loads in the order in which they run.
func summaryLoads() []summaryLoad {
	return slices.Concat(serverRates(), serverCosts(), featureTimes(), replicatedLoads(), serviceLoads(),
		natsLoads(), forwardLoads(), growthLoads())
}

func serverRates() []summaryLoad {
	entries := perSecond("entries")
	return []summaryLoad{
		summaryOf("add-alone", serverTable, onServers(EverySec, appending(1, 1)),
			pageLine("one client adds entries, one at a time", entries)),
		summaryOf("add-single", serverTable, onServers(EverySec, appending(50, 1)),
			headline("50 clients add entries, one at a time", entries)),
		summaryOf("add-16", serverTable, onServers(EverySec, appending(50, 16)),
			headline("50 clients add 16 at a time", entries),
			featureLine("with `DELAY`", func(s *Spec) { s.Delay = time.Hour }),
			featureLine("with `TTL`", func(s *Spec) { s.TTL = time.Hour }),
			featureLine("with `UNIQUE … REPLACE`, 10,000 names", func(s *Spec) { s.Names = 10_000 }),
			featureLine("with a total by one field", func(s *Spec) { s.Total = "WINDOW 1s BY f0" })),
		summaryOf("add-128", serverTable, onServers(EverySec, appending(50, 128)),
			pageLine("50 clients add 128 at a time", entries)),
		summaryOf("add-crowd", serverTable, onServers(EverySec, appending(2000, 1)),
			pageLine("2,000 clients add entries, one at a time", entries)),
		summaryOf("add-streams", serverTable, thrice(onServers(EverySec, manyStreams())),
			pageLine("50 clients add 16 at a time, over 100,000 streams", entries)),
		summaryOf("add-4kb", serverTable, onServers(EverySec, mediumEntries()),
			pageLine("50 clients add 4 entries of 4 KB at a time, `MAXLEN ~ 20000`", entries)),
		summaryOf("add-100kb", serverTable, onServers(EverySec, largeEntries()),
			pageLine("10 clients add entries of 100 KB, `MAXLEN ~ 2000`", entries)),
		summaryOf("queue", serverTable, onServers(EverySec, Spec{Load: "cycle", Turn: 16}),
			headline("50 clients add, read and acknowledge 16 at a time", entries),
			featureLine("with `VISIBILITY`, `MAXDELIVER`, `DELETEACKED`", func(s *Spec) {
				s.Options = "VISIBILITY 30s MAXDELIVER 5 DELETEACKED yes"
			}),
			featureLine("with `TRACE`", func(s *Spec) { s.Options = "TRACE 1d" }),
			featureLine("with `KEYORDER` by a second field, 10,000 values", func(s *Spec) {
				s.Load, s.Options = "keys", "KEYFIELD key KEYORDER yes"
			})),
		summaryOf("tls-jobs", serverTable, securedJobs(50, 16),
			pageLine("the same over TLS as an ACL user, with 200 bytes", perSecond("jobs"))),
		summaryOf("range", serverTable, onServers(EverySec, Spec{Load: "xrange", Count: 100}),
			pageLine("50 clients read pages of 100 entries", perSecond("pages"))),
		summaryOf("push-pop", serverTable,
			onServers(EverySec, Spec{Load: "commands", Kind: "list", Conns: 50, Pipeline: 1}),
			pageLine("50 clients push to a list and pop", perSecond("commands"))),
		summaryOf("add-synced", serverTable, onServers(Always, appending(50, 1)),
			pageLine("50 clients add entries, each synced before its reply", entries)),
	}
}

func serverCosts() []summaryLoad {
	return []summaryLoad{
		summaryOf("latency", serverTable, onServers(EverySec, Spec{Load: "e2e", Rate: 1000}),
			pageLine("1,000 entries a second reach a blocked consumer, median", latency50()),
			pageLine("the same, p99", latency99())),
		summaryOf("saving", serverTable,
			besideSaves(Spec{Entries: 1 << 17, Shape: oneField(1024)}, Spec{Load: "e2e", Rate: 1000}),
			pageLine("the same while 128 MiB are saved, p99", latency99())),
		summaryOf("script", serverTable, recursiveScript,
			headline("a Lua script computes recursively", elapsed())),
		summaryOf("memory-entry", serverTable, footprint(Spec{Load: "fill"}),
			pageLine("memory for an entry of 100 bytes", perEntry().in("bytes", 1))),
		summaryOf("memory-pending", serverTable, footprint(Spec{Load: "fill", Shape: fiveNumbers(), Groups: 1}),
			headline("memory for an unacknowledged delivery", perPending().in("bytes", 1))),
		summaryOf("memory-list", serverTable, footprint(Spec{Load: "elements", Kind: "list"}),
			pageLine("memory for a list element of 16 bytes", perEntry().in("bytes", 1))),
		summaryOf("start", serverTable, startFromLog(Spec{Entries: 1_000_000, Shape: oneField(100)}),
			pageLine("start from a log of a million entries", loadTime().in("ms", 1e-3))),
	}
}

func featureTimes() []summaryLoad {
	p99 := latency99().in("ms", 1000)
	return []summaryLoad{
		summaryOf("delay", timesTable, onOurs(Spec{Load: "e2e", Rate: 200, Delay: 100 * time.Millisecond}),
			pageLine("lateness of delayed entries, 200 a second, p99", p99)),
		summaryOf("due", timesTable, once(onOurs(Spec{Load: "due", Kind: "delay", Entries: 1_000_000})),
			pageLine("a million delayed entries, due at once, enter their stream", untilServed()),
			pageLine("latency of another client meanwhile, p99", p99)),
		summaryOf("filter", timesTable, onOurs(Spec{Load: "filter", Entries: 200_000}),
			pageLine("a filter searches entries of five short fields", perSecond("entries"))),
	}
}

// replicatedLoads begins with the light loads, so that no server still cleans up after a heavy one.
func replicatedLoads() []summaryLoad {
	entries := perSecond("entries")
	return []summaryLoad{
		summaryOf("cluster-idle", replicasTable, once(atRest),
			pageLine("no clients, one shard: CPU of all three", cpu().in("ms/s", 1000))),
		summaryOf("cluster-blocked", replicasTable,
			onReplicated(Spec{Load: "e2e", Rate: 200, Conns: pacedProducers}),
			pageLine("200 entries a second reach a blocked consumer, median", latency50())),
		summaryOf("cluster-alone", replicasTable, onReplicated(appending(1, 1)),
			pageLine("one client adds entries, one at a time", entries),
			pageLine("the same, CPU of all three", cpuOfAll().in("µs/entry", 1))),
		summaryOf("cluster-single", replicasTable, onReplicated(appending(50, 1)),
			pageLine("50 clients add entries, one at a time", entries)),
		summaryOf("cluster-16", replicasTable, onReplicated(appending(50, 16)),
			headline("50 clients add 16 at a time", entries)),
		summaryOf("cluster-kill", failoverTable, leaderDeaths,
			pageLine("from `kill -9` of the leader to the next answered write", elapsed())),
	}
}

func serviceLoads() []summaryLoad {
	p50 := latency50().in("ms", 1000)
	return []summaryLoad{
		summaryOf("service-lone", serviceTable, inZones(appending(1, 1), 2),
			pageLine("one client adds entries of 100 bytes, one at a time, median", p50)),
		summaryOf("service-steady", serviceTable, inZones(serviceLoad(), serviceTimes),
			pageLine("2,000 entries of 4 KB a second reach a consumer, median", p50),
			pageLine("the same, p99", latency99().in("ms", 1000)),
			pageLine("the busiest node writes to disk, for each byte added", amplification().in("bytes", 1)),
			pageLine("start of a follower after that load and `kill -9`", loadTime())),
	}
}

func natsLoads() []summaryLoad {
	entries, jobs := perSecond("entries"), perSecond("jobs")
	filled := Metric{"fill", entries.Unit, most, func(r Result) float64 { return ratio(float64(r.Ops), r.LoadSeconds) }}
	return []summaryLoad{
		summaryOf("nats-add-1", natsTable, besideNATS(1, false), headline("one client adds entries", entries)),
		summaryOf("nats-add-50", natsTable, besideNATS(50, false), pageLine("50 clients add entries", entries)),
		summaryOf("nats-job-1", natsTable, besideNATS(1, true), pageLine("one client adds, fetches and acknowledges", jobs)),
		summaryOf("nats-job-50", natsTable, besideNATS(50, true), headline("50 clients add, fetch and acknowledge", jobs)),
		summaryOf("backlog", backlogTable, once(fillAndDrain),
			pageLine("fill a backlog of 1.5 GiB", filled), headline("drain a backlog of 1.5 GiB from disk", entries)),
	}
}

func forwardLoads() []summaryLoad {
	load := func(shards, conns int, text string) summaryLoad {
		name := fmt.Sprintf("forward-%dx%d", shards, conns)
		return summaryOf(name, forwardTable, forwarded(shards, conns), pageLine(text, perSecond("entries")))
	}
	return []summaryLoad{
		load(1, 1, "one shard, one client"), load(1, 50, "one shard, 50 clients"),
		load(8, 1, "eight shards, one client"), load(8, 50, "eight shards, 50 clients"),
	}
}

func growthLoads() []summaryLoad {
	load := func(name, text string, at func(times int64) world) summaryLoad {
		return summaryOf(name, growthTable, inWorlds(at(1), at(100)), pageLine(text, cpu().in("µs", 1)))
	}
	return []summaryLoad{
		load("scale-pending", "50,000 or 5 million pending entries", func(x int64) world {
			return world{streams: 1, entries: 50_000 * x, groups: 1, pending: 50_000 * x}
		}),
		load("scale-streams", "1,000 or 100,000 streams", func(x int64) world {
			return world{streams: 1000 * x, entries: 20, groups: 1, pending: 10}
		}),
		load("scale-groups", "100 or 10,000 groups of a stream", func(x int64) world {
			return world{streams: 1, entries: 1000, groups: 100 * x, pending: 100}
		}),
	}
}
