package combinations

import (
	"fmt"
	"slices"
)

// drain stops the producers, and lets workers do what the manual asks of them until no group has a
// message left. Time passes only while they can do nothing.
func (r *run) drain() {
	r.eachQueue(r.stopProducers)
	if r.corrected {
		r.comeToRest()
	}
	pauses := []int64{100, 1000, 1000, 10_000, hourMS, 100 * hourMS, 1000, 1000}
	for round, idle := 0, 0; r.unfinished() != ""; round++ {
		if idle == len(pauses) || round > 2000 {
			fail("a queue does not run empty", "%s", r.unfinished())
		}
		acked := false
		r.eachQueue(func(key string, q *queue) {
			for _, g := range q.groups {
				acked = r.work(key, q, g) || acked
			}
		})
		if acked {
			idle = 0
		} else {
			r.do(step{kind: stall, n: pauses[idle]})
			idle++
		}
	}
}

// comeToRest demands that the server stops adding entries when no client adds any.
func (r *run) comeToRest() {
	added := func() (n int64) {
		for _, q := range r.view {
			n += q.config.counter("entries-added")
		}
		return n
	}
	for range 20 {
		before := added()
		r.do(step{kind: stall, n: 2000})
		if added() == before {
			return
		}
		if r.view.size() > 50*maxMessages {
			break
		}
	}
	fail("streams feed each other for ever", "they have got %d entries", added())
}

func (r *run) eachQueue(visit func(key string, q *queue)) {
	for _, at := range sortedDBKeys(r.view) {
		if at.db != r.db {
			r.do(step{kind: use, n: int64(at.db)})
		}
		if q := r.view[at]; q != nil {
			visit(at.key, q)
		}
	}
}

func (r *run) stopProducers(key string, _ *queue) {
	for _, row := range r.client.read("XSCHEDULE", "LIST", key).Elems {
		r.do(send("XSCHEDULE", "DEL", key, text(row.Elems[0])))
	}
	if r.corrected {
		return // else totals may feed each other
	}
	for _, row := range r.client.read("XTOTAL", "LIST", key).Elems {
		r.do(send("XTOTAL", "DEL", key, text(member(row, "name"))))
	}
}

// work lets the consumers of a group finish what they hold, and read once. It reports whether they
// have acknowledged anything.
func (r *run) work(key string, q *queue, g *group) bool {
	done, owes, blocked := g.ghosts, false, false
	for _, m := range q.messages {
		switch d := m.owed[g.name]; d.state {
		case "":
			continue
		case delivered:
			done = append(done, m.id.String())
		case nacked, retry:
			// Without VISIBILITY, an entry waits for a claim if it has failed or was given back.
			if !g.config.has("VISIBILITY") && (d.dueMS > 0 || slices.Contains(r.nacked, m.id) || !r.corrected) {
				r.do(send("XCLAIM", key, g.name, "w", "0", m.id.String()))
			}
		case stuck:
			blocked = true
		}
		owes = true
	}
	if !owes {
		return false
	}
	if blocked {
		r.do(send("XGROUP", "CFGSET", key, g.name, "DLQ", "{*}:last"+itoa(r.node.ageMS)))
	}
	// One message at a time would take minutes, because each step reads them all.
	for _, limit := range []string{"RATE", "KEYRATE", "MAXPENDING", "KEYPENDING", "KEYORDER"} {
		if g.config.has(limit) && r.view.size() > 3*maxMessages {
			r.do(send("XGROUP", "CFGSET", key, g.name, limit, "default"))
		}
	}
	if g.config.has("PAUSED") {
		r.do(send("XGROUP", "CFGSET", key, g.name, "PAUSED", "no"))
	}
	for _, part := range r.do(send("XREADGROUP", "GROUP", g.name, "w", "STREAMS", key, ">")).Elems {
		for _, entry := range part.Elems[1].Elems {
			done = append(done, text(entry.Elems[0]))
		}
	}
	return len(done) > 0 && number(r.do(send(append([]string{"XACK", key, g.name}, done...)...))) > 0
}

// unfinished describes a message that a group is not done with, "" if there is none.
func (r *run) unfinished() string {
	for _, at := range sortedDBKeys(r.view) {
		for _, m := range r.view[at].messages {
			for _, g := range r.view[at].groups {
				if state := m.owed[g.name].state; state != "" && state != unclear {
					return fmt.Sprintf("%v is %s in group %s of %v", m, state, g.name, at)
				}
			}
		}
	}
	return ""
}
