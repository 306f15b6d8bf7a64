package console

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
)

// laterView is the page Later. It shows one stream, or all.
type laterView struct {
	Key       string
	One       bool
	Streams   []*queue // streams with delayed messages
	Cut       bool     // there are more
	Delayed   []*message
	Further   string // address of the next page
	Schedules []schedule
	Paging    paging
}

// schedule is a row of XSCHEDULE LIST.
type schedule struct {
	Key, Name, Rule, Zone  string
	NextMS, LastMS, Missed int64
	Job                    string // the name of the named job that it adds
}

func laterPage(v *visit) any {
	p, keys := &laterView{Key: v.param("key"), One: v.has("key")}, []string{v.param("key")}
	if !p.One {
		keys = p.findStreams(v)
	}
	for _, key := range keys {
		for _, row := range v.askIfAllowed(key, "XSCHEDULE", "LIST", key).Elems {
			p.Schedules = append(p.Schedules, schedule{
				key, textOf(at(row, 0)), textOf(at(row, 1)), textOf(at(row, 2)),
				intOf(at(row, 3)), intOf(at(row, 4)), intOf(at(row, 6)), "",
			})
		}
		count := max(pageRows/len(keys), 1)
		for i, row := range v.ask(key, "XDELAYED", key, "FROM", cmp.Or(v.param("from"), "0-0"),
			"COUNT", strconv.Itoa(count+1), "CUT", strconv.Itoa(listBytes)).Elems {
			if i == count && p.One {
				p.Further = v.Here("from", textOf(at(row, 0)))
			} else if i < count && textOf(at(row, 3)) == "" { // not the next run of a schedule
				p.Delayed = append(p.Delayed, readMessage(key, row))
			}
		}
	}
	slices.SortStableFunc(p.Delayed, func(a, b *message) int { return cmp.Compare(idTime(a.ID), idTime(b.ID)) })
	slices.SortStableFunc(p.Schedules, func(a, b schedule) int { return cmp.Compare(a.NextMS, b.NextMS) })
	p.Schedules, p.Paging = pageOf(v, "page", p.Schedules)
	for i, s := range p.Schedules {
		p.Schedules[i].Job = v.scheduledJob(s.Key, s.Name)
	}
	return p
}

// findStreams finds the streams with the most delayed messages, and returns their keys.
func (p *laterView) findStreams(v *visit) (keys []string) {
	list := v.queues(namePattern(v.typed("q")), pageRows+1, "DELAYED")
	slices.SortStableFunc(list, func(a, b *queue) int { return cmp.Compare(b.Delayed, a.Delayed) })
	p.Cut = len(list) > pageRows
	for _, q := range list[:min(len(list), pageRows)] {
		if !slices.Contains(keys, q.Key) {
			keys, p.Streams = append(keys, q.Key), append(p.Streams, q)
		}
	}
	return keys
}

// scheduleView is the page on which a schedule is changed.
type scheduleView struct {
	Key, Name string
	Words     string // its options and fields, as in XSCHEDULE SET; "" if it cannot be changed here
}

func schedulePage(v *visit) any {
	v.noRefresh = true
	p := &scheduleView{Key: v.param("key"), Name: v.param("name")}
	reply := v.ask(p.Key, "XSCHEDULE", "GET", p.Key, p.Name)
	var words []string
	for _, word := range reply.Elems {
		words = append(words, textOf(word))
	}
	switch line := commandLine(words); {
	case reply.IsNull():
		v.problem(errors.New("there is no such schedule"))
	case len(line) > valueBytes:
		v.problem(errors.New("the message of this schedule is too large to be changed here: use XSCHEDULE SET"))
	default:
		p.Words = line
	}
	return p
}
