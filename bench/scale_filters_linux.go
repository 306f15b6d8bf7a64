package bench

import (
	"bufio"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
)

// filteredKey is the stream of the loads of this file.
const filteredKey = "filtered"

// filterBars are the limits for each part of these loads.
var filterBars = partCost{waited: 20 * time.Millisecond}

// filterCostLoads have many filters, or costly ones.
func filterCostLoads() []costLoad {
	return []costLoad{
		{name: "cost-filter-groups", about: "1,000 groups that filter on a tag", run: routeByTag},
		{name: "cost-filter-readers", about: "2,000 clients in XREAD BLOCK with a filter", run: wakeByTag},
		{name: "cost-filter-json", about: "100 groups that filter on a path into 100 KB of JSON", run: routeByPath},
		{name: "cost-filter-powers", about: "a filter with ten divisions by 9**600, over 3,000 entries", run: filterByPowers},
	}
}

func tagName(i int) string { return "t" + strconv.Itoa(i) }

// createTagGroups makes n groups. Each wants the entries that have its name at a path.
func createTagGroups(r *costRun, n int, path string) error {
	return r.fill(n, '+', func(i int) []string {
		return []string{"XGROUP", "CREATE", filteredKey, tagName(i), "$", "MKSTREAM", "FILTER", path + ` == "` + tagName(i) + `"`}
	})
}

// timeFilteredAdds measures one pipeline of n entries with one field.
func timeFilteredAdds(r *costRun, part string, n int, name string, value func(i int) string) error {
	for i := range n {
		r.p.ask('$', -1, "XADD", filteredKey, "*", name, value(i))
	}
	_, err := r.timed(part, filterBars, r.p.flush)
	return err
}

// whileBlocked runs do while n clients wait in a read. The first `served` of them must get entries.
func whileBlocked(r *costRun, n, served int, read func(i int) []string, do func() error) error {
	var readers []*pipe
	defer func() {
		for _, p := range readers {
			_ = p.conn.Close()
		}
	}()
	for i := range n {
		p, err := dialPipe(r.server.Addr)
		if err != nil {
			return err
		}
		p.r = bufio.NewReader(p.conn) // a smaller buffer
		readers = append(readers, p)
		p.ask('+', -1, "PING") // answered at the end of the round in which the read begins to wait
		p.out = resp.AppendRequest(p.out, read(i)...)
		if err := p.flush(); err != nil {
			return err
		}
	}
	if err := do(); err != nil {
		return err
	}
	for _, p := range readers[:min(served, n)] {
		p.want = append(p.want, expectation{'*', 1})
		if err := p.flush(); err != nil {
			return err
		}
	}
	return nil
}

func routeByTag(r *costRun) error {
	groups, adds := r.many(1000), r.largeRun.many(2000)
	if err := createTagGroups(r, groups, ".t"); err != nil {
		return err
	}
	tag := func(i int) string { return tagName(i % groups) }
	read := func(i int) []string {
		return []string{"XREADGROUP", "GROUP", tagName(i), "c", "BLOCK", "0", "STREAMS", filteredKey, ">"}
	}
	err := whileBlocked(r, min(groups, maxBlocked), adds, read, func() error {
		return timeFilteredAdds(r, "2,000 XADDs, readers wait", adds, "t", tag)
	})
	if err != nil {
		return err
	}
	if err := timeFilteredAdds(r, "2,000 XADDs", adds, "t", tag); err != nil {
		return err
	}
	return r.restart()
}

// maxBlocked keeps the readers of a load below the default of maxclients.
const maxBlocked = 9000

func wakeByTag(r *costRun) error {
	readers, adds := min(r.many(2000), maxBlocked), r.largeRun.many(500)
	for _, filter := range []string{".k==", ".k+0=="} { // the second has no tag
		read := func(i int) []string {
			return []string{"XREAD", "BLOCK", "0", "FILTER", filter + strconv.Itoa(i), "STREAMS", filteredKey, "$"}
		}
		err := whileBlocked(r, readers, adds, read, func() error {
			return timeFilteredAdds(r, "500 XADDs for "+filter+"I", adds, "k", strconv.Itoa)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func routeByPath(r *costRun) error {
	groups := r.many(100)
	if err := createTagGroups(r, groups, ".data.t"); err != nil {
		return err
	}
	items := strings.Repeat(`{"sku":"a17","n":2},`, 5000)
	return timeFilteredAdds(r, "100 XADDs", r.largeRun.many(100), "data", func(i int) string {
		return `{"items":[` + items + `{}],"t":"` + tagName(i%groups) + `"}`
	})
}

func filterByPowers(r *costRun) error {
	err := r.fill(r.many(3000), '$', func(i int) []string { return []string{"XADD", filteredKey, "*", "a", strconv.Itoa(i + 1)} })
	if err != nil {
		return err
	}
	filter := strings.Repeat(".a/9**600>1 or ", 10) + ".z"
	r.p.ask('$', -1, "XADD", filteredKey, "*", "z", "1")
	r.p.ask('*', 1, "XRANGE", filteredKey, "-", "+", "FILTER", filter)
	if _, err := r.timed("XRANGE", filterBars, r.p.flush); err != nil {
		return err
	}
	r.p.ask('+', -1, "XGROUP", "CREATE", filteredKey, "g", "0", "FILTER", filter)
	r.p.ask('*', 1, "XREADGROUP", "GROUP", "g", "c", "STREAMS", filteredKey, ">")
	_, err = r.timed("a new group", filterBars, r.p.flush)
	return err
}
