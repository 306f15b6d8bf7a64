package console

import (
	"cmp"
	"errors"
	"slices"
	"strconv"

	"github.com/streamd/streamd/groups"
)

// groupView is the page of a consumer group.
type groupView struct {
	Key, Group string
	Exists     bool
	groupFigures
	Paused         bool
	Timeouts, Dead int64 // since the group was made
	Rates          *rates
	Times          *times

	Members        []consumer
	ConsumerPaging paging
	Held, Due      []pending
	Jobs           map[string]string // the names of the named jobs in Held and Due, by id
	MoreHeld       string            // address of the next page
	Keys           []waitingKey
	Options        []option
}

// consumer is a row of XINFO CONSUMERS.
type consumer struct {
	Name            string
	Pending, IdleMS int64
}

// pending is a row of XPENDING or XGROUP DUE.
type pending struct {
	ID, Consumer   string
	MS, Deliveries int64  // MS: since the delivery, or until the next one
	Error          string // first line of the error of a retry
}

// Waits reports whether a pending message is among the retries that the page shows.
func (p *groupView) Waits(id string) bool {
	return slices.ContainsFunc(p.Due, func(due pending) bool { return due.ID == id })
}

// waitingKey is a row of XGROUP KEYS.
type waitingKey struct {
	Name, Why         string
	None              bool // the row is that of the messages without a key
	Held, Waiting, MS int64
}

// waitWords say what the next message of a key waits for.
var waitWords = map[string]string{
	"held": "an acknowledgement", "retry": "the retry of a failed message", "rate": "RATE or KEYRATE",
	"consumer": "the active consumer (SINGLE)", "paused": "the end of the pause",
}

// flowOptions are the options with which keys can wait.
var flowOptions = []string{"KEYFIELD", "KEYORDER", "MAXPENDING", "RATE", "SINGLE"}

func groupPage(v *visit) any {
	key, name := v.param("key"), v.param("group")
	p := &groupView{Key: key, Group: name}
	all, _ := v.groupsOf(key)
	i := slices.IndexFunc(all, func(g groupFigures) bool { return g.Name == name })
	if i < 0 {
		if len(v.Problems) == 0 {
			v.problem(errors.New("there is no such group, or this user may not see it"))
		}
		return p
	}
	p.Exists, p.groupFigures, p.Rates, p.Options = true, all[i], v.ratesOf(key, name), v.optionsOf(key, name)
	p.Times = v.timesOf(key, name, p.Pending)
	counters := v.askIfAllowed(key, "XGROUP", "CFGGET", key, name)
	p.Paused = textOf(named(counters, "PAUSED")) == "yes"
	p.Timeouts = intOf(named(counters, "timeouts"))
	p.Dead = intOf(named(counters, "dead-letters"))
	for _, row := range v.askIfAllowed(key, "XINFO", "CONSUMERS", key, name).Elems {
		p.Members = append(p.Members, consumer{textOf(named(row, "name")), intOf(named(row, "pending")), intOf(named(row, "idle"))})
	}
	slices.SortStableFunc(p.Members, func(a, b consumer) int { return cmp.Compare(b.Pending, a.Pending) })
	p.Members, p.ConsumerPaging = pageOf(v, "consumers", p.Members)
	p.readPending(v)
	p.countFromDeliveries(v)
	p.Jobs = v.jobsOf(key, slices.Concat(p.Held, p.Due))
	if slices.ContainsFunc(p.Options, func(o option) bool { return o.Source != "default" && slices.Contains(flowOptions, o.Name) }) {
		for _, row := range v.askIfAllowed(key, "XGROUP", "KEYS", key, name, "COUNT", strconv.Itoa(pageRows)).Elems {
			why := textOf(at(row, 4))
			if why == "" { // the next worker gets a message of this key
				continue
			}
			p.Keys = append(p.Keys, waitingKey{
				textOf(at(row, 0)),
				cmp.Or(waitWords[why], why),
				at(row, 0).IsNull(),
				intOf(at(row, 1)),
				intOf(at(row, 2)),
				intOf(at(row, 3)),
			})
		}
	}
	return p
}

func (p *groupView) readPending(v *visit) {
	words := []string{"XPENDING", p.Key, p.Group, cmp.Or(v.param("from"), "-"), "+", strconv.Itoa(pageRows + 1)}
	if v.has("consumer") {
		words = append(words, v.param("consumer"))
	}
	for i, row := range v.askIfAllowed(p.Key, words...).Elems {
		if i == pageRows {
			p.MoreHeld = v.Here("from", textOf(at(row, 0)))
			break
		}
		p.Held = append(p.Held, pending{textOf(at(row, 0)), textOf(at(row, 1)), intOf(at(row, 2)), intOf(at(row, 3)), ""})
	}
	words = []string{"XGROUP", "DUE", p.Key, p.Group, "COUNT", strconv.Itoa(pageRows)}
	if v.upgraded() {
		words = append(words, "WITHERRORS")
	}
	for _, row := range v.askIfAllowed(p.Key, words...).Elems {
		p.Due = append(p.Due, pending{textOf(at(row, 0)), textOf(at(row, 1)), intOf(at(row, 3)), intOf(at(row, 2)), textOf(at(row, 4))})
	}
}

// countFromDeliveries replaces the idle times in p.Held, which heartbeats reset, by the ages of the
// receipts. XPENDING lists receipts for one consumer at a time.
func (p *groupView) countFromDeliveries(v *visit) {
	receipts := map[string][]byte{}    // by id
	asked := map[string]bool{"": true} // by consumer
	for i, held := range p.Held {
		if !asked[held.Consumer] && len(v.Problems) == 0 {
			asked[held.Consumer] = true
			rows := v.ask(p.Key, "XPENDING", p.Key, p.Group, held.ID, p.Held[len(p.Held)-1].ID,
				strconv.Itoa(pageRows), held.Consumer, "WITHRECEIPTS")
			for _, row := range rows.Elems {
				receipts[textOf(at(row, 0))] = at(row, 4).Text
			}
		}
		if r, ok := groups.ParseReceipt(receipts[held.ID]); ok {
			p.Held[i].MS = max(held.MS, v.NowMS()-r.AtMS)
		}
	}
}
