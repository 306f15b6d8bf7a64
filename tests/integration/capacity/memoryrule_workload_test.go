package capacity

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// memoryLoad is a drawn workload: producers fill a server, a bad deployment works on the backlog,
// and a good one follows.
type memoryLoad struct {
	Queues, Groups int
	MessageBytes   int
	Retention      string // options of the streams
	Flow           string // options of the groups
	Outcome        string // of each delivery in the bad deployment
	ErrorBytes     int

	Tokens, Delays, Schedule, Total, Trace bool
	LateGroups                             bool // the groups are created on the full server
	OnDisk                                 bool
	Saved                                  bool // the restart finds all data in a snapshot

	nodeLoad
}

func drawFrom[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func drawMemoryLoad(seed uint64) memoryLoad {
	r := rand.New(rand.NewPCG(seed, 6))
	return memoryLoad{
		Queues:       drawFrom(r, 1, 1, 30),
		Groups:       drawFrom(r, 1, 1, 1, 3, 20),
		MessageBytes: drawFrom(r, 10, 500, 2000, 20_000),
		Retention:    drawFrom(r, "DELETEACKED no", "DELETEACKED yes", "KEEP 1d"),
		Flow:         drawFrom(r, "", "", "KEYFIELD n KEYORDER yes", "KEYFIELD n KEYTURNS yes"),
		Outcome:      drawFrom(r, "FATAL", "FATAL", "FAIL", "FAIL", "timeout", "expiry", "ACK"),
		ErrorBytes:   drawFrom(r, 20, 2000),
		Tokens:       r.IntN(3) == 0,
		Delays:       r.IntN(4) == 0,
		Schedule:     r.IntN(4) == 0,
		Total:        r.IntN(4) == 0,
		Trace:        r.IntN(4) == 0,
		LateGroups:   r.IntN(4) == 0,
		OnDisk:       seed%2 == 0,
	}
}

// memoryRun plays a memoryLoad.
type memoryRun struct {
	memoryLoad
	*leaderClient
	limitBytes int
	// unfinished has, for each group, the numbers of the accepted messages that it has not finished.
	unfinished map[string]map[string]bool
}

func (m *memoryRun) run(format string, args ...any) resp.Value {
	return m.runTogether([][]string{strings.Fields(fmt.Sprintf(format, args...))})[0]
}

// mustRun is run for a command that has to work on a full server.
func (m *memoryRun) mustRun(format string, args ...any) {
	if reply := m.run(format, args...); reply.Err() != nil {
		m.T.Fatalf("%s: %s", fmt.Sprintf(format, args...), reply)
	}
}

// groups yields each queue with each of its groups.
func (m *memoryRun) groups(yield func(queue, group string) bool) {
	for i := range m.Queues * m.Groups {
		if !yield(backlogQueue(i/m.Groups), fmt.Sprint("g", i%m.Groups)) {
			return
		}
	}
}

func (m *memoryRun) batch() int { return min(m.limitBytes/200/m.MessageBytes+1, 500) }

func (m *memoryRun) createGroups() {
	for queue, group := range m.groups {
		m.mustRun("XGROUP CREATE %s %s 0 MKSTREAM", queue, group)
	}
}

// fill adds messages until the server refuses one, or has a large backlog.
func (m *memoryRun) fill() {
	m.mustRun("XPOLICY SET 2-usual MATCH queue:* VISIBILITY 1h BACKOFF 30m %s %s", m.Retention, m.Flow)
	if m.Trace {
		m.mustRun("XPOLICY SET trace MATCH * TRACE 1d")
	}
	if m.Schedule {
		m.mustRun("XSCHEDULE SET ticks often EVERY 10ms * text %s", strings.Repeat("t", m.limitBytes>>12))
	}
	if m.Total {
		m.mustRun("XTOTAL SET queue:0 sums WINDOW 4s EVERY 1s BY n TO sums")
	}
	if m.LateGroups {
		defer m.createGroups()
	} else {
		m.createGroups()
	}
	m.unfinished = map[string]map[string]bool{}
	for _, group := range m.groups {
		m.unfinished[group] = map[string]bool{}
	}
	maxCount := min(3*m.limitBytes/2/m.MessageBytes, m.limitBytes/400/m.Groups, 8*m.limitBytes/m.MessageBytes/m.Groups)
	text := strings.Repeat("m", m.MessageBytes)
	for n, refused := 0, false; n < maxCount && !refused; n += m.batch() {
		var adds [][]string
		for i := range m.batch() {
			adds = append(adds, m.addition(n+i, text))
		}
		for i, reply := range m.runTogether(adds) {
			if reply.Err() != nil {
				refused = true
				continue
			}
			for _, numbers := range m.unfinished {
				numbers[strconv.Itoa(n+i)] = true
			}
		}
	}
}

func (m *memoryRun) addition(n int, text string) []string {
	add := kit.Words("XADD", backlogQueue(n%m.Queues))
	if m.Tokens {
		add = append(add, "IDMP", fmt.Sprintf("%0200d", n), "token")
	}
	if m.Delays && n%3 == 0 {
		add = append(add, "DELAY", "300ms")
	}
	return append(add, "*", "n", strconv.Itoa(n), "text", text)
}

// work gives each delivery of a group an outcome, until the group delivers nothing.
func (m *memoryRun) work(queue, group, outcome string) {
	trace := "it failed\n" + strings.Repeat("e", m.ErrorBytes)
	for {
		reply := m.run("XREADGROUP GROUP %s w COUNT %d WITHRECEIPTS STREAMS %s >", group, m.batch(), queue)
		if len(reply.Elems) == 0 {
			return
		}
		entries := reply.Elems[0].Elems[1].Elems
		answer := kit.Words("XDELIVERY", queue, group, outcome, "IDS", strconv.Itoa(len(entries)))
		for _, e := range entries {
			answer = append(answer, string(e.Elems[0].Text), string(e.Elems[3].Text))
			if outcome == "ACK" {
				delete(m.unfinished[group], string(e.Elems[1].Elems[1].Text))
			}
		}
		switch outcome {
		case "ACK":
			m.runTogether([][]string{answer})
		case "FAIL", "FATAL":
			m.runTogether([][]string{append(answer, "ERROR", trace)})
		}
	}
}

// deployBadly lets the deliveries end as drawn.
func (m *memoryRun) deployBadly() {
	switch m.Outcome {
	case "timeout":
		m.mustRun("XPOLICY SET 1-bad MATCH queue:* VISIBILITY 10ms MAXDELIVER 1")
	case "expiry":
		m.mustRun("XPOLICY SET expired MATCH queue:* EXPIRED DLQ")
		m.mustRun("XPOLICY SET 1-bad MATCH queue:* TTL 1ms VISIBILITY 10ms")
	}
	for queue, group := range m.groups {
		m.work(queue, group, m.Outcome)
	}
}

// drainSome sends some letters and retries back, and lets good workers finish what they get. It
// returns the number of unfinished deliveries.
func (m *memoryRun) drainSome() (left int) {
	for queue, group := range m.groups {
		var ids []string
		for _, row := range m.run("XGROUP DUE %s %s COUNT 20000", queue, group).Elems {
			ids = append(ids, string(row.Elems[0].Text))
		}
		for some := range slices.Chunk(ids, 500) {
			m.mustRun("XNACK %s %s SILENT IDS %d %s RETRYCOUNT 0", queue, group, len(some), strings.Join(some, " "))
		}
		m.run("XREDRIVE {%s}:dead", queue)
		m.work(queue, group, "ACK")
	}
	for _, numbers := range m.unfinished {
		left += len(numbers)
	}
	return left
}
