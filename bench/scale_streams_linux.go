package bench

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

// restingStreams is how many streams the loads of this file make.
const restingStreams = 1_000_000

// streamsLoads look at all queues of a server that has very many streams at rest.
func streamsLoads() []costLoad {
	return []costLoad{
		{
			name:  "cost-streams",
			about: "a million streams without groups",
			http:  true,
			setup: addRestingStreams,
			run:   lookAtQueues,
		},
		{
			name:  "cost-queues",
			about: "a million queues under a policy: drained, unread or pending",
			http:  true,
			setup: addRestingQueues,
			run:   lookAtQueues,
		},
	}
}

func restingKey(i int) string { return "rest:" + strconv.Itoa(i) }

func addRestingStreams(r *costRun) error {
	return r.fill(r.many(restingStreams), '$', func(i int) []string { return []string{"XADD", restingKey(i), "*", "f", "v"} })
}

func addRestingQueues(r *costRun) error {
	r.p.ask('+', -1, "XPOLICY", "SET", "rest", "MATCH", "rest:*", "VISIBILITY", "1h", "MAXDELIVER", "5")
	for i := range r.many(restingStreams) {
		key := restingKey(i)
		r.p.ask('$', -1, "XADD", key, "*", "f", "v")
		r.p.ask('+', -1, "XGROUP", "CREATE", key, "g", "0")
		switch i % 3 {
		case 0:
			r.p.ask('*', 1, "XREADGROUP", "GROUP", "g", "c", "NOACK", "STREAMS", key, ">")
		case 1:
			r.p.ask('*', 1, "XREADGROUP", "GROUP", "g", "c", "STREAMS", key, ">")
		}
		if len(r.p.want) >= fillBatch {
			if err := r.p.flush(); err != nil {
				return err
			}
		}
	}
	return r.p.flush()
}

func lookAtQueues(r *costRun) error {
	most, n := partCost{took: 500 * time.Millisecond, waited: 20 * time.Millisecond}, r.many(restingStreams)
	scrape := func() error { return r.get("/metrics", fmt.Sprintf("\nstreamd_streams %g\n", float64(n))) }
	for _, part := range []struct {
		name string
		do   func() error
	}{
		{"first scrape", scrape},
		{"next scrape", scrape},
		{"XQUEUES COUNT 10", func() error {
			r.p.ask('*', int64(min(n, 10)), "XQUEUES", "COUNT", "10")
			return r.p.flush()
		}},
		{"page of dead letters", func() error { return r.get("/dead", "Dead letters") }},
	} {
		if _, err := r.timed(part.name, most, part.do); err != nil {
			return err
		}
	}
	if err := r.restart(); err != nil {
		return err
	}
	_, err := r.timed("scrape after the restart", most, scrape)
	return err
}

// get asks the server for a page, which must contain `want`.
func (r *costRun) get(path, want string) error {
	client := http.Client{Timeout: adminTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := client.Get("http://" + r.httpAddr + path)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(answer.Body)
	if err == nil && (answer.StatusCode != http.StatusOK || !bytes.Contains(body, []byte(want))) {
		err = fmt.Errorf("%s answers %s without %q: %s", path, answer.Status, want, excerpt(body))
	}
	return err
}
