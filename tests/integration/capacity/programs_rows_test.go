package capacity

import (
	"fmt"
	"strings"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// programRow is a fixed program with a name.
type programRow struct {
	name string
	clientProgram
}

func newProgramRow(name string, containerMiB int, steps ...programStep) programRow {
	return programRow{name, clientProgram{containerMiB: containerMiB, steps: steps}}
}

func (row programRow) withDisk() programRow {
	row.onDisk = true
	return row
}

func scriptOf(parts ...repeated) scriptStep { return scriptStep{parts: parts} }

// keysThenDel deletes keys by a pattern, as cache libraries do.
var keysThenDel = repeated{lua: `local keys = redis.call('KEYS', 'k:*')
	for i = 1, #keys, 5000 do redis.call('DEL', unpack(keys, i, math.min(i + 4999, #keys))) end`}

var expiryThatDeletes = timerKind{name: "expiry", options: "TTL 4s EXPIRED DLQ DELETEACKED yes", add: "XADD t:<n> * f <noise>"}

// slowerSchedules lets a small machine keep up with as many schedules as a shard accepts.
var slowerSchedules = timerKind{
	name:    "slower schedule",
	options: "DELETEACKED yes",
	add:     "XADD t:<n> * f v",
	start:   "XSCHEDULE SET t:<n> often EVERY 3s * f <noise>",
}

// jobsWithResults has scripts that take jobs, and store results until they are refused.
func jobsWithResults(resultBytes, results, jobs int) []programStep {
	store := repeated{command: "HSET job:<n> result <text>", text: textOf(resultBytes), times: results}
	return []programStep{
		repeated{command: "RPUSH jobs <n>", times: jobs},
		scriptStep{parts: []repeated{{command: "LPOP jobs"}, store}, rounds: jobs},
		saveStep{},
	}
}

// saveStep is a SAVE that waits for an automatic snapshot.
type saveStep struct{}

func (saveStep) String() string { return "SAVE" }

func (saveStep) play(r *programRun) error {
	for {
		reply, err := r.main.Do("SAVE")
		if err != nil {
			return err
		}
		if !strings.Contains(reply.String(), "already in progress") {
			return r.note(reply)
		}
		kit.Pause(r.t.Context(), 100*time.Millisecond)
	}
}

// inputRows returns the piles of input with other sizes, because each size has its own buffers.
func inputRows() (rows []programRow) {
	for _, kind := range pileKinds {
		if !kind.waits || !kind.unfinished && kind.opening == "" {
			continue
		}
		for _, size := range []int{60_000, 100_000, 300_000, 5_000_000} {
			kind.textBytes = []int{size}
			rows = append(rows, programRow{fmt.Sprint(kind.name, "_", size), kind.program()})
		}
	}
	return rows
}

// programRows returns programs at the edge of a container. Most of them get 0.7.0 killed.
func programRows() []programRow {
	kilobyte := textOf(1000)
	dropOldest := repeated{command: "ZREMRANGEBYRANK k 0 0"}
	window := repeated{command: "ZADD k [<n> <n><text>]", text: kilobyte, times: 400, width: 100}
	return []programRow{
		newProgramRow("keys_then_del", 256,
			repeated{command: "MSET [k:<n> <text>]", text: textOf(60), times: 600, width: 1000},
			scriptOf(keysThenDel)),
		newProgramRow("undo_of_small_keys", 128,
			repeated{command: "MSET [k:<n> <text>]", text: textOf(20), times: 1073, width: 1000},
			scriptOf(repeated{command: "EXPIRE k:<n> 9999", times: 500_000})),
		newProgramRow("letters_that_have_waited", 128,
			timersStep{timerKind: expiryThatDeletes, streams: 500, messages: 16, messageBytes: 20_000}),
		newProgramRow("all_schedules", 256,
			timersStep{timerKind: slowerSchedules, streams: 10_000, messages: 8, messageBytes: 4000}),
		newProgramRow("all_schedules_on_disk", 128,
			timersStep{timerKind: slowerSchedules, streams: 10_000, messages: 1, messageBytes: 4000}).withDisk(),
		newProgramRow("remove_then_add_once", 128,
			window,
			scriptOf(dropOldest, repeated{command: window.command, text: kilobyte, first: 1e6, times: 150_000})),
		newProgramRow("remove_then_add_often", 128,
			window,
			scriptStep{
				parts:  []repeated{dropOldest, {command: window.command, text: kilobyte, first: 1e6, times: 50}},
				rounds: 3000,
			}),
		newProgramRow("jobs_with_large_results", 128, jobsWithResults(6000, 10, 3000)...),
		newProgramRow("jobs_with_small_results", 128, jobsWithResults(100, 300, 4000)...),
		newProgramRow("jobs_in_a_tiny_container", 64, jobsWithResults(6000, 10, 3000)...),
		newProgramRow("multi_of_gets", 128,
			repeated{command: "MSET [k:<n> <text>]", text: kilobyte, times: 500, width: 100},
			transactionStep{parts: []repeated{{command: "GET k:<n>", times: 50_000}}, counted: true}),
		newProgramRow("script_xrange", 128,
			repeated{command: "XADD k * f <noise>", text: textOf(4000), times: 50_000},
			scriptOf(repeated{command: "XRANGE k - +"})).withDisk(),
		newProgramRow("script_xdelayed", 128,
			repeated{command: "XADD k DELAY 10h * f <noise>", text: textOf(4000), times: 50_000},
			scriptOf(repeated{command: "XDELAYED k COUNT 1000000"})).withDisk(),
		newProgramRow("spop", 128,
			repeated{command: "SADD k [member:<n>]", times: 1000, width: 1000},
			repeated{command: "SPOP k 100000"}),
		newProgramRow("eval_texts", 128,
			repeated{command: "SCRIPT LOAD return(1)"},
			repeated{command: "EVAL return#'<n><text>' 0", text: textOf(200_000), times: 700}),
		newProgramRow("script_load", 128,
			repeated{command: "SCRIPT LOAD return#'<n><text>'", text: textOf(200_000), times: 700}),
		newProgramRow("watched_keys", 128,
			repeated{command: "WATCH [k:<n>]", times: 3000, width: 1000}),
		newProgramRow("blocked_on_short_keys", 128,
			waitersStep{clients: 6, part: repeated{command: "BLPOP [k:<n>] 0", width: 100_000}}),
	}
}
