package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine/streams"
)

// queue is a row of XQUEUES.
type queue struct {
	Key, Group       string
	Grouped, Paused  bool
	Unread, Held     int64
	Retry, Delayed   int64
	Dead, Consumers  int64
	OldestMS         int64
	FinishedBytes    int64 // of the stream
	SkippedBytes     int64 // of the stream
	Trouble, Warning string
	Troubles         string // all of them with commas, if there are several
	DLQ              string // "" if the group has made no dead letters
	Rates            *rates // nil: not known

	Sum *partitionSum // nil: the row is one stream
}

// troubleWords say what each of streams.Troubles and each warning means.
var troubleWords = map[string]string{
	"paused": "paused", "late": "falling behind", "no-consumers": "no consumers",
	"dead-letters": "dead letters", "dead-letters-waiting": "dead letters have no room",
	"on-hold":     "on hold after a panic",
	"filters-all": "filters all out", "no-retries": "never retries", "no-group": "no worker has started",
}

// AllTroubles returns the queue's troubles, the worst first.
func (q *queue) AllTroubles() []string { return streams.MergeTroubles(q.Trouble, q.Troubles) }

// Has reports whether the queue has a trouble.
func (q *queue) Has(trouble string) bool { return slices.Contains(q.AllTroubles(), trouble) }

// InWords returns a trouble or a warning in words.
func (*queue) InWords(name string) string { return cmp.Or(troubleWords[name], name) }

// severity is 0 if all is well. A warning or an unknown trouble counts like the least trouble.
func (q *queue) severity() int {
	return max(slices.Index(streams.Troubles[:], q.Trouble), min(len(q.Trouble)+len(q.Warning), 1))
}

func (q *queue) left() int64 {
	if !q.Grouped {
		return 0
	}
	return q.Unread + q.Held + q.Retry + q.Dead
}

// byTrouble orders queues as XQUEUES … TROUBLE does.
func byTrouble(a, b *queue) int {
	return cmp.Or(
		cmp.Compare(b.severity(), a.severity()),
		cmp.Compare(b.left(), a.left()), cmp.Compare(b.Delayed, a.Delayed), cmp.Compare(a.Key, b.Key), cmp.Compare(a.Group, b.Group))
}

// queues returns the first `count` queues of each node. order is TROUBLE or DELAYED.
func (v *visit) queues(pattern string, count int, order string) []*queue {
	return v.askQueues("MATCH", pattern, "COUNT", strconv.Itoa(min(count, command.MostQueues)), order)
}

// askQueues sends XQUEUES to all leaders.
func (v *visit) askQueues(options ...string) (list []*queue) {
	for _, row := range v.askLeaders(append([]string{"XQUEUES"}, options...)...) {
		number := func(name string) int64 { return intOf(named(row, name)) }
		text := func(name string) string { return textOf(named(row, name)) }
		list = append(list, &queue{
			Key:           text("key"),
			Group:         text("group"),
			Grouped:       !named(row, "group").IsNull(),
			Paused:        text("paused") == "yes",
			Unread:        number("unread"),
			Held:          number("held"),
			Retry:         number("retry"),
			Delayed:       number("delayed"),
			Dead:          number("dead-letters"),
			Consumers:     number("consumers"),
			OldestMS:      number("oldest-ms"),
			Trouble:       text("trouble"),
			Troubles:      text("troubles"),
			DLQ:           text("dlq"),
			Warning:       text("warning"),
			FinishedBytes: number("finished-bytes"),
			SkippedBytes:  number("skipped-bytes"),
		})
	}
	slices.SortFunc(list, byTrouble)
	return slices.CompactFunc(list, func(a, b *queue) bool { return *a == *b }) // two nodes may answer for a shard that changes its leader
}

// namePattern returns the pattern for what a user has typed: a pattern if it has a star, else a
// part of a name.
func namePattern(typed string) string {
	if typed == "" || strings.Contains(typed, "*") {
		return cmp.Or(typed, "*")
	}
	return "*" + exactly(typed) + "*"
}

// exactly returns the pattern that matches only a name.
func exactly(name string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(name)
}

// queuesView is the page Queues.
type queuesView struct {
	Queues    []*queue
	Paging    paging
	Cut       bool  // more queues exist than can be listed
	Troubled  int64 // queues with trouble, up to this page
	More      bool  // further queues may have trouble
	Databases []string
}

func queuesPage(v *visit) any {
	list, cut := v.summedQueues(namePattern(v.typed("q")), (int(v.number("page"))+1)*pageRows+1)
	list = list[:min(len(list), command.MostQueues)]
	p := &queuesView{Databases: v.databases()}
	v.noteFindings()
	p.Queues, p.Paging = pageOf(v, "page", list)
	p.Cut = p.Paging.Last == command.MostQueues || cut && p.Paging.Behind == ""
	for _, q := range list[:p.Paging.Last] {
		p.More = q.severity() > 0
		if p.More {
			p.Troubled++
		}
	}
	p.More = p.More && (p.Cut || p.Paging.Behind != "")
	v.addRates(p.Queues)
	return p
}

// databases returns the databases that have keys, if there is another one than that of the visit.
// It also notes a server that is not ready as a problem.
func (v *visit) databases() (list []string) {
	if !v.may("INFO") {
		return nil
	}
	info := readInfo(v.here("INFO", "keyspace", "health"))
	if why := info["not_ready_because"]; why != "" {
		v.Problems = append(v.Problems, "This server is not ready: "+why)
	}
	for name := range info {
		if db, ok := strings.CutPrefix(name, "db"); ok && db != v.DB {
			list = append(list, db)
		}
	}
	if len(list) == 0 {
		return nil
	}
	list = append(list, v.DB)
	slices.SortFunc(list, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
	return list
}
