package executor_test

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/internal/journal"
)

var update = flag.Bool("update", false, "rewrite testdata/admission.txt")

// admissionRows has work of each class. A row's commands run one by one, in a transaction, and in a
// script. # stands for a new word.
var admissionRows = []string{
	"GET k",
	"SUBSCRIBE #",
	"XADD s * f v",
	"LPUSH jobs #",
	"HSET h # v",
	"XREDRIVE dead",
	"XACKADD s g c 1-1 t * f v",
	"XACK s g 1-1; XADD t * f #",
	"XGROUP CREATECONSUMER s g #",
	"XGROUP CREATE # g 0 MKSTREAM",
	"RPOPLPUSH jobs active",
	"XREADGROUP GROUP g c COUNT 1 NOACK STREAMS s >",
	"XREADGROUP GROUP busy c COUNT 1 STREAMS s >",
	"PERSIST k",
	"XACK s g 1-1",
	"RPOP jobs",
	"DEL lock; SET # v",
	"RPOP jobs; SET # v",
	"RPOPLPUSH jobs active; SET # v",
	"ZREM delayed 1; LPUSH jobs 1; RPOPLPUSH jobs active; SET # v",
	"LREM active 1 1; SET # v",
	"DEL lock; SET # v; RPOPLPUSH jobs active",
}

// wokenRows has commands that wait for the key "woken", by the key that then gets this name.
var wokenRows = [][2]string{{"BLPOP woken 0", "one"}, {"BRPOPLPUSH woken active 0", "two"}}

// admissionColumn is a server at a limit.
type admissionColumn struct {
	name    string
	newRig  func(*testing.T) *rig
	confine func(*rig)
}

func admissionColumns() []admissionColumn {
	single := func(t *testing.T) *rig { return newRig(t) }
	withLists := func(t *testing.T) *rig {
		r := newRig(t)
		r.client("a").repeat(1, "RPUSH", "backlog", strings.Repeat("x", 200<<10))
		return r
	}
	return []admissionColumn{
		{"maxmemory", single, func(r *rig) { r.talk("a: CONFIG SET maxmemory 1\na< +OK") }},
		{"81%", single, func(r *rig) { r.fillContainer(81) }},
		{"81%,lists", withLists, func(r *rig) { r.fillContainer(81) }},
		{"83%", single, func(r *rig) { r.fillContainer(83) }},
		{"85%", single, func(r *rig) { r.fillContainer(85) }},
		{"87%", single, func(r *rig) { r.fillContainer(87) }},
		{"91%", single, func(r *rig) { r.fillContainer(91) }},
		{"disk:full", newLeaderWithDisk, func(r *rig) { r.leaveFree(100 << 20) }},
		{"overfull", newLeaderWithDisk, func(r *rig) { r.leaveFree(10 << 20) }},
		{"critical", single, (*rig).fillLog},
	}
}

// containerBytes dwarfs the heap of the tests.
const containerBytes = 100 << 30

// fillContainer lets the data seem to take a percentage of a container.
func (r *rig) fillContainer(percent int64) {
	r.memory = containerBytes
	r.locked(func() { r.ex.Memory().CountBundles(containerBytes / 100 * percent) })
	runtime.GC()
	r.tick(1100)
}

type groupWithLog struct{ *group }

func (groupWithLog) LogBytes() int64 { return 1 << 30 }

func newLeaderWithDisk(t *testing.T) *rig {
	store, err := bundles.Open(crashfs.New(), "data", bundles.Options{})
	if err != nil {
		t.Fatal(err)
	}
	r, _ := newReplicaOn(t, store, func(g *group) journal.Group { return groupWithLog{g} })
	r.ex.Replica(0).Lead(true)
	r.leader(0)
	return r
}

func (r *rig) leaveFree(bytes int64) {
	r.freeBytes = bytes
	r.tick(1100)
}

// fillLog writes until the log has only its last room.
func (r *rig) fillLog() {
	r.round()
	r.fs.SetSpace(6 << 20)
	for r.client("a").repeat(1, "SET", "k", strings.Repeat("x", 32<<10)) == "+OK" {
		r.round()
	}
}

// answers returns the label and the cell of each line of the table.
func (col admissionColumn) answers(t *testing.T) (lines, cells []string) {
	r := col.newRig(t)
	a := r.client("a")
	a.repeat(1100, "XADD", "s", "*", "f", "v")
	a.repeat(50, "RPUSH", "jobs", "#")
	r.talk("a: RPUSH one 1\na: RPUSH two 2\na: XGROUP CREATE s g 0\na: XGROUP CREATE s busy 0")
	r.talk("a: XREADGROUP GROUP busy c COUNT 1000 STREAMS s >\na: XADD dead MAXLEN 0 * f v")
	a.heard()
	for _, row := range wokenRows {
		r.say(row[1], row[0])
	}
	col.confine(r)
	for _, row := range admissionRows {
		for _, caller := range []string{"plain", "transaction", "script"} {
			if strings.Contains(row, ";") && caller == "plain" || strings.HasPrefix(row, "SUBSCRIBE") && caller == "script" {
				continue
			}
			name := fmt.Sprint(strings.Repeat("w", 200), len(cells))
			lines = append(lines, caller+"\t"+row)
			cells = append(cells, cellOf(t, r.client(name).sendAs(caller, strings.ReplaceAll(row, "#", name))))
		}
	}
	for _, row := range wokenRows {
		woke := a.repeat(1, "RENAME", row[1], "woken")
		lines = append(lines, "woken\t"+row[0])
		cells = append(cells, cellOf(t, woke+" "+r.client(row[1]).heard()))
	}
	return lines, cells
}

// sendAs sends commands that are separated by semicolons, and returns the last reply.
func (f *fake) sendAs(caller, commands string) string {
	switch caller {
	case "script":
		calls := strings.NewReplacer("; ", "') redis.call('", " ", "', '").Replace(commands)
		return f.repeat(1, "EVAL", "redis.call('"+calls+"')", "0")
	case "transaction":
		f.send([]byte("MULTI\r\n" + strings.ReplaceAll(commands, "; ", "\r\n") + "\r\n"))
		f.heard()
		return f.repeat(1, "EXEC")
	}
	return f.repeat(1, strings.Fields(commands)...)
}

func cellOf(t *testing.T, reply string) string {
	switch {
	case reply == "" || strings.Contains(reply, "-ERR"):
		t.Errorf("a row got %q", reply)
	case strings.HasPrefix(reply, "-OOM the script was undone"):
		return "undone"
	case strings.HasPrefix(reply, "-"), strings.Contains(reply, "-OOM"):
		return "-"
	}
	return "runs"
}

// TestAdmissionTable pins what each class of work gets at each limit, so that a change of the rules
// shows as a change of that table.
func TestAdmissionTable(t *testing.T) {
	const golden = "testdata/admission.txt"
	var labels []string
	rows := map[int]string{}
	for _, col := range admissionColumns() {
		var cells []string
		labels, cells = col.answers(t)
		for i, cell := range append([]string{col.name}, cells...) {
			rows[i] += cell + "\t"
		}
	}
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 1, ' ', 0)
	for i, label := range append([]string{"caller\twork"}, labels...) {
		_, _ = fmt.Fprintln(w, rows[i]+label)
	}
	_ = w.Flush()
	if *update {
		if err := os.WriteFile(golden, []byte(table.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(golden); err != nil || string(want) != table.String() {
		t.Errorf("%s differs (%v); -update rewrites it:\n%s", golden, err, &table)
	}
}
