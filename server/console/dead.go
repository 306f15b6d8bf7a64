package console

import (
	"cmp"
	"slices"
	"time"

	"github.com/streamd/streamd/resp"
)

const (
	// tallyTime is how long the page counts dead letters. It shows "at least" if that is too short.
	tallyTime = 60 * time.Millisecond
	// countTime is how long the question before "Send back all" counts them.
	countTime = 20 * time.Second
)

// deadView is the page Dead letters. It shows one dead-letter stream, or all.
type deadView struct {
	Key        string
	One        bool // the page is about the stream Key
	Narrowed   bool // by a search, or by an origin
	Origins    []*origin
	Paging     paging
	Total      int64
	Partly     bool     // Total is a lower bound
	Cut        bool     // there are more dead-letter streams
	Unfinished []string // streams that were too long to be counted by origin
	Letters    []*message
	Progress   progress
}

// origin counts the dead letters of a stream that have the same stream, group and reason.
type origin struct {
	Key string
	letter
	Count  int64
	Partly bool
}

func deadPage(v *visit) any {
	options := choosers(form(v.request.Form))
	p, keys := &deadView{Narrowed: options != nil}, []string{v.param("key")}
	if !v.has("key") {
		keys, p.Cut = v.deadStreams()
	}
	if p.One = len(keys) == 1; p.One {
		p.Key = keys[0]
	}
	for _, key := range keys {
		if !p.count(v, key, options, v.share(tallyTime, len(keys))) {
			continue
		}
		from := "+"
		if p.One {
			from = v.start()
		}
		f := v.search(key, from, options, max(pageRows/len(keys), 1), v.share(tallyTime, len(keys)))
		if p.Letters = append(p.Letters, f.Messages...); p.One {
			p.Progress = v.progressOf(f, intOf(v.askIfAllowed(key, "XLEN", key)), p.Narrowed)
		}
	}
	p.Letters = slices.DeleteFunc(p.Letters, func(m *message) bool { return m.Letter == nil })
	slices.SortStableFunc(p.Letters, func(a, b *message) int { return cmp.Compare(idTime(b.ID), idTime(a.ID)) })
	slices.SortStableFunc(p.Origins, func(a, b *origin) int { return cmp.Compare(b.Count, a.Count) })
	p.Partly = p.Partly || p.Cut
	p.Origins, p.Paging = pageOf(v, "page", p.Origins)
	return p
}

// count adds the dead letters of a stream to the figures of the page. It reports whether the stream
// may have some that match.
func (p *deadView) count(v *visit, key string, options []string, deadline time.Time) bool {
	origins, all := v.tally(key, options, deadline)
	p.Origins = append(p.Origins, origins...)
	n := total(origins)
	if !all {
		p.Unfinished = append(p.Unfinished, key)
		if p.Narrowed || !v.may("XLEN", key) {
			p.Partly = true
		} else {
			n = intOf(v.ask(key, "XLEN", key))
		}
	}
	p.Total += n
	return n > 0 || !all
}

func total(origins []*origin) (n int64) {
	for _, o := range origins {
		n += o.Count
	}
	return n
}

// share returns the deadline for one of n parts of some work.
func (v *visit) share(whole time.Duration, n int) time.Time {
	return v.console.now().Add(whole / time.Duration(n))
}

// deadStreams returns the streams to which groups have moved dead letters, and those with the usual
// name, whose group may be gone. cut reports that there are more than a page can show.
func (v *visit) deadStreams() (keys []string, cut bool) {
	pattern := "*"
	if v.has("stream") {
		pattern = exactly(v.param("stream"))
	}
	add := func(key string) {
		if !slices.Contains(keys, key) && v.may("XSEARCH", key, "+") {
			keys = append(keys, key)
		}
	}
	for _, q := range v.queues(pattern, pageRows+1, "TROUBLE") {
		if q.Dead > 0 {
			add(q.DLQ)
		}
	}
	if len(keys) <= pageRows && !v.has("stream") {
		for _, q := range v.queues("*{*}*:dead", pageRows+1, "TROUBLE") {
			if q.Unread > 0 || q.Grouped {
				add(q.Key)
			}
		}
	}
	return keys[:min(len(keys), pageRows)], len(keys) > pageRows
}

// tally counts the dead letters that match by their origin. all reports whether it got to the end.
func (v *visit) tally(key string, options []string, deadline time.Time) (list []*origin, all bool) {
	known := map[letter]*origin{}
	_, next := v.walk(key, "+", deadline, func() []string { return append(slices.Clone(options), "TALLY") }, func(rows []resp.Value) bool {
		for _, row := range rows {
			if at(row, 0).IsNull() {
				continue
			}
			l := letter{Stream: textOf(at(row, 0)), Group: textOf(at(row, 1)), Reason: textOf(at(row, 2))}
			if known[l] == nil {
				known[l] = &origin{Key: key, letter: l}
				list = append(list, known[l])
			}
			known[l].Count += intOf(at(row, 3))
		}
		return true
	})
	for _, o := range list {
		o.Partly = next != ""
	}
	return list, next == ""
}

// countLetters counts the dead letters that "Send back all" would take.
func (v *visit) countLetters(f form) int64 {
	origins, _ := v.tally(f.key(), choosers(f), v.began.Add(countTime))
	if len(v.Problems) > 0 {
		return 0
	}
	return total(origins)
}

// SendBack returns the button that sends back dead letters of key, nil if the user may not write to
// the stream that they came from.
func (v *visit) SendBack(action, key, stream string, pairs ...string) *button {
	if !v.may("XREDRIVE", key, "TO", stream) {
		return nil
	}
	return v.Button(action, append(pairs, "key", key)...)
}

// SendBackMatches returns the button that sends back all dead letters that the page is about.
func (v *visit) SendBackMatches(key string) *button {
	pairs := []string{"key", key, "search", v.typed("q")}
	for _, name := range []string{"stream", "group", "reason"} {
		if v.has(name) {
			pairs = append(pairs, name, v.param(name))
		}
	}
	return v.Button("send-back-all", pairs...)
}
