package room

import (
	"flag"
	"fmt"
	"math"
	"os"
	"sort"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the tables of docs/reference/limits.md")

const limitsPage = "../../../docs/reference/limits.md"

// TestLimitsPage: the tables of docs/reference/limits.md have this package's figures. The first
// cell of a table finds it in the page.
func TestLimitsPage(t *testing.T) {
	page, err := os.ReadFile(limitsPage)
	if err != nil {
		t.Fatal(err)
	}
	want := string(page)
	for _, rows := range []table{
		workTable(), memoryStageTable(), containerTable(), allowanceTable(),
		diskRuleTable(), diskStageTable(),
	} {
		head, rest, found := strings.Cut(want, "\n| "+rows[0][0]+" |")
		_, tail, ends := strings.Cut(rest, "\n\n")
		if !found || !ends {
			t.Fatalf("the page has no table that begins with %q", rows[0][0])
		}
		want = head + "\n" + rows.String() + "\n" + tail
	}
	switch {
	case want == string(page):
	case !*update:
		t.Error("docs/reference/limits.md is stale: run go test ./server/internal/room -run Page -update")
	default:
		if err := os.WriteFile(limitsPage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// table has the cells of a table in Markdown. Its first row is the header.
type table [][]string

func (t table) String() string {
	var b strings.Builder
	for i, row := range t {
		b.WriteString("| " + strings.Join(row, " | ") + " |\n")
		if i == 0 {
			b.WriteString(strings.Repeat("|---", len(row)) + "|\n")
		}
	}
	return b.String()
}

// containers has the sizes that are the columns of the tables about memory.
var containers = []int64{64 << 20, 128 << 20, 256 << 20, 1 << 30, 16 << 30}

func headerOf(label string) []string {
	row := []string{label}
	for _, size := range containers {
		row = append(row, sizeText(size))
	}
	return row
}

// sharesOf returns a row that has bytes(size) as a percentage of each container.
func sharesOf(label string, bytes func(size int64) int64) []string {
	row := []string{label}
	for _, size := range containers {
		row = append(row, percent(bytes(size), size))
	}
	return row
}

// percent rounds to a tenth.
func percent(part, whole int64) string {
	return strconv.FormatFloat(math.Round(1000*float64(part)/float64(whole))/10, 'f', -1, 64) + " %"
}

func sizeText(bytes int64) string {
	units := []string{"bytes", "KiB", "MiB", "GiB", "TiB"}
	for bytes >= 1<<10 && bytes%(1<<10) == 0 {
		bytes >>= 10
		units = units[1:]
	}
	return fmt.Sprint(bytes, " ", units[0])
}

// leastWith returns the least size, in whole KiB, from which a condition holds, or else most.
func leastWith(most int64, holds func(bytes int64) bool) int64 {
	return int64(sort.Search(int(most>>10), func(kib int) bool { return holds(int64(kib) << 10) })) << 10
}

// budgetAt returns the budget of a process that has nothing but `used` bytes of entries.
func budgetAt(limit, used int64) Budget {
	return Process{Limit: limit, Live: used, Data: used}.Budget(used)
}

func memoryStageTable() table {
	const maxMemory = 1 << 30
	rows := table{append(headerOf("stage of the memory"), "`maxmemory`")}
	for s := Crowded; s < never; s++ {
		row := sharesOf("`"+s.String()+"`", func(limit int64) int64 { return budgetAt(limit, 0).Above(s) })
		last := "never"
		if above := (Budget{MaxMemory: maxMemory}).Above(s); above < math.MaxInt64 {
			last = percent(above, maxMemory)
		}
		rows = append(rows, append(row, last))
	}
	return rows
}

func containerTable() table {
	from := func(label string, holds func(limit, used int64) bool) []string {
		return sharesOf(label, func(limit int64) int64 {
			return leastWith(limit, func(used int64) bool { return holds(limit, used) })
		})
	}
	return table{
		headerOf("share of the container"),
		from("`full`, if all data is small objects", func(limit, used int64) bool {
			return Process{Limit: limit, Live: used, Scanned: used, Data: used}.Budget(used).Stage(used) >= Full
		}),
		from("[unsent replies](#slow-readers) endanger the process", func(limit, used int64) bool {
			return Replies.InMemory(budgetAt(limit, used).OutputStage(limit, 0)) == Stops
		}),
		sharesOf("upper end of the *free memory* in the next table", func(limit int64) int64 {
			return budgetAt(limit, 0).TemporaryBytes
		}),
		sharesOf("a [script](#scripts) that adds data is undone", func(limit int64) int64 {
			return budgetAt(limit, 0).ScriptDataBytes(false)
		}),
		sharesOf("a script that takes a job is undone", func(limit int64) int64 {
			return TakesJob.DataBytes(budgetAt(limit, 0))
		}),
		sharesOf("a script that finishes a job is undone", func(limit int64) int64 {
			return FinishesJob.DataBytes(budgetAt(limit, 0))
		}),
		from("a connection cannot [watch, track or subscribe to](#transactions-and-connections) more", func(limit, used int64) bool {
			return !ResultFits(limit, used, Registrations.SpareBytes(limit))
		}),
		from("a [large value](#large-values), a script or a transaction does not fit", func(limit, used int64) bool {
			return !ResultFits(limit, used, 0)
		}),
		from("a large write does not fit a follower", func(limit, used int64) bool {
			return !ReplicaFits(limit, used, 0)
		}),
		sharesOf("a [smaller node](#nodes-of-different-sizes) frees a shard", func(limit int64) int64 {
			above, _ := Brink(limit)
			return above
		}),
	}
}

func allowanceTable() table {
	const limit = 16 << 30
	b := budgetAt(limit, 0)
	free := b.TemporaryBytes
	stringBytes, heapBytes := b.ScriptBytes(0)
	unsent := leastWith(free, func(output int64) bool { return Replies.InMemory(b.OutputStage(output, output)) != Runs })
	return table{
		{"allowance", "size"},
		{"unsent replies, until clients must read first", percent(unsent, free) + " of the free memory"},
		{"the pause of a client, until it is stalled", fmt.Sprint(minStall.Milliseconds(),
			" ms, times the ratio of keys and values to all other memory if that exceeds 1")},
		{"a delivery that copies its entries", fmt.Sprint("up to ", percent(b.ReplyBytes(0)-b.ReplyBytes(free/2), free/2),
			" of the free memory, and at least ", sizeText(minReplyBytes))},
		{"a result that is built without a check", "less than " + sizeText(MinAskedBytes)},
		{"growth by the [workers of lists](#workers-of-lists)", sizeText(RecordBytes)},
		{"a script", percent(heapBytes, free) + " of the free memory"},
		{"each string of a script",
			percent(stringBytes, free) + " of the free memory, and at least " + sizeText(minScriptBytes)},
		{"the *room for errors* of workers",
			"what is unused below " + percent(b.ErrorBytes(0), b.DataBytes()) + " of `full`"},
	}
}

// filesAt returns the files of a node with one shard, just after a snapshot of `data` bytes.
func filesAt(data int64) Files {
	f := Files{Free: space - data}
	f.AddShard(data, data, 0)
	return f
}

func diskAt(data int64) Disk {
	f := filesAt(data)
	d := f.Disk()
	d.Guarded = true
	return d
}

// space is the size of the disk whose shares the page gives.
const space = 1 << 40

func diskStageTable() table {
	rows := table{{"stage of the disk", "snapshot"}}
	for s := Crowded; s < Critical; s++ {
		from := leastWith(space, func(data int64) bool { return diskAt(data).Stage() >= s })
		rows = append(rows, []string{"`" + s.String() + "`", percent(from, space)})
	}
	return rows
}

// partOf names a share of something.
func partOf(part, whole int64, name string) string {
	if part == whole {
		return name
	}
	return percent(part, whole) + " of " + name
}

func diskRuleTable() table {
	const unit = 1 << 30
	d := Disk{Guarded: true, Reserve: 2 * unit, DefaultReserve: 2 * unit, Snapshot: unit, Margin: unit}
	// freeFor returns the least free space with which a condition holds.
	freeFor := func(d Disk, holds func(Disk) bool) int64 {
		return leastWith(8*unit, func(free int64) bool {
			d.Free = free
			return holds(d)
		})
	}
	below := func(s Stage) func(Disk) bool { return func(d Disk) bool { return d.Stage() < s } }
	noSnapshot := Disk{Guarded: true, Reserve: unit, DefaultReserve: unit, Margin: unit}
	arrivals := freeFor(d, func(d Disk) bool { return d.TakesArrivals(0) })
	excessive := leastWith(space, func(data int64) bool {
		f := filesAt(data)
		return f.Excess() > 0
	})
	return table{
		{"threshold on disk", "size"},
		{"the margin", fmt.Sprint(percent(diskAt(space).Margin, space), " of the space, but at most ",
			sizeText(diskAt(0).Margin), " plus ", partOf(diskAt(unit).Margin-diskAt(0).Margin, unit, "the snapshots"))},
		{"a snapshot that is too large for the space", "over " + percent(excessive, space) + " of it"},
		{"`crowded`", "less than " + partOf(freeFor(d, below(Crowded)), d.Reserve, "the reserve") + " is free"},
		{"`tight`", "less than the reserve plus " + partOf(freeFor(d, below(Tight))-d.Reserve, d.Margin, "the margin") + " is free"},
		{"`full`", "less than " + partOf(freeFor(d, below(Full)), d.Reserve, "the reserve") + " is free"},
		{"`overfull`", fmt.Sprint("less than ", percent(freeFor(noSnapshot, below(Overfull)), unit),
			" of the reserve is free, or less than the next snapshot plus ",
			percent(freeFor(d, below(Overfull))-d.Snapshot, d.Margin), " of the margin")},
		{"due delayed entries wait on disk", percent(d.Reserve-arrivals, d.Margin) + " of the margin is used"},
		{"room for the workers of a single server [without bundles](#without-bundles)", fmt.Sprint(
			percent(Disk{Lenient: true, Reserve: unit, Margin: unit}.Floor(), unit), " of the margin, at most ",
			sizeText(maxLenientMargin), ", plus ", sizeText(jobLogBytes), " for each job in a list or a group")},
		{"files for which such a server keeps no reserve", "less than " + sizeText(minGuardedBytes)},
		{"finished entries that are too few to [delete early](storage.md#keep-on-a-crowded-disk)",
			"up to " + percent(1, slightShare) + " of the margin"},
		{"extra early deletion once the reserve was used", percent(1, surchargeShare) + " of what is added"},
		{"how long additions wait for room before the first `OOM`", fmt.Sprint(patience.Seconds(), " seconds")},
		{"other files on a *dedicated disk*", "up to " + percent(1, foreignShare) + " of it"},
	}
}
