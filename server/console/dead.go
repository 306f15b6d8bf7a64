package console

import (
	"cmp"
	"net/url"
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
	Errors []errorCount // the most frequent first; nil if no letter has an error
	Rarer  int64        // causes that are not in Errors
}

// errorCount counts the dead letters whose errors have one cause.
type errorCount struct {
	Line  string // "": they have no error
	Count int64
}

// shownErrors returns how many errors a page with so many dead-letter streams shows for each
// origin.
func (v *visit) shownErrors(streams int) int {
	const few = 5
	switch {
	case !v.upgraded():
		return 0
	case v.has("reason") && streams == 1:
		return pageRows
	}
	return min(few, max(pageRows/streams, 1))
}

func deadPage(v *visit) any {
	options := choosers(v.form())
	p, keys := &deadView{Narrowed: options != nil}, []string{v.param("key")}
	if v.ErrorParam() == "cause" && !v.has("cause") {
		options = append(options, "BYCAUSE")
	}
	if !v.has("key") {
		keys, p.Cut = v.deadStreams()
	}
	p.One = len(keys) == 1
	if p.One {
		p.Key = keys[0]
	}
	for _, key := range keys {
		if !p.count(v, key, options, len(keys)) {
			continue
		}
		from := "+"
		if p.One {
			from = v.start()
		}
		f := v.follow(key, from, options, len(keys), v.share(tallyTime, len(keys)))
		p.Letters = append(p.Letters, f.Messages...)
		if p.One {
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
func (p *deadView) count(v *visit, key string, options []string, streams int) bool {
	length := intOf(v.askIfAllowed(key, "XLEN", key))
	t, reused := v.console.tallies.reuse(v, append([]string{"XSEARCH", key, "+"}, options...), func() (deadSummary, time.Duration) {
		t := v.tally(key, options, v.shownErrors(streams), v.share(tallyTime, streams))
		t.length = length
		return t, t.cost * time.Duration(streams)
	})
	p.Origins = append(p.Origins, t.origins...)
	n, all := total(t.origins), t.Next == ""
	if !p.Narrowed {
		n = max(n+length-t.length, 0)
	}
	if !all {
		p.Unfinished = append(p.Unfinished, key)
		if p.Narrowed || !v.may("XLEN", key) {
			p.Partly = true
		} else {
			n = length
		}
	}
	p.Total += n
	return n > 0 || !all || reused && length != t.length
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

// deadSummary has the dead letters of one stream by their origin.
type deadSummary struct {
	origins []*origin
	length  int64 // length of the stream before the count
	walkProgress
}

// tally counts the dead letters that match by their origin, and by up to `shown` errors of each.
func (v *visit) tally(key string, options []string, shown int, deadline time.Time) (t deadSummary) {
	options = append(slices.Clone(options), "TALLY")
	if shown > 0 {
		options = append(options, "WITHERRORS")
	}
	counts := map[letter]map[string]int64{}
	t.walkProgress = v.walk(key, "+", deadline, func() []string { return options }, func(rows []resp.Value) bool {
		for _, row := range rows {
			if at(row, 0).IsNull() {
				continue
			}
			l, line := letter{Stream: textOf(at(row, 0)), Group: textOf(at(row, 1)), Reason: textOf(at(row, 2))}, ""
			if counts[l] == nil {
				counts[l], t.origins = map[string]int64{}, append(t.origins, &origin{Key: key, letter: l})
			}
			if shown > 0 {
				line = textOf(at(row, 4))
			}
			counts[l][line] += intOf(at(row, 3))
		}
		return true
	})
	for _, o := range t.origins {
		o.Partly = t.Next != ""
		o.setCounts(counts[o.letter], shown)
	}
	return t
}

// setCounts takes the numbers of letters by the cause of their error, and keeps the highest.
func (o *origin) setCounts(counts map[string]int64, shown int) {
	var all []errorCount
	for line, n := range counts {
		all, o.Count = append(all, errorCount{line, n}), o.Count+n
	}
	if counts[""] == o.Count {
		return
	}
	slices.SortFunc(all, func(a, b errorCount) int { return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Line, b.Line)) })
	o.Errors = slices.Clone(all[:min(len(all), shown)])
	o.Rarer = int64(len(all) - len(o.Errors))
}

// Chosen returns the parameters that narrow the page, for its search form.
func (v *visit) Chosen() url.Values { return v.parameters([]string{"key"}, originParams) }

// countLetters counts the dead letters that "Send back all" would take.
func (v *visit) countLetters(f form) int64 {
	t := v.tally(f.key(), choosers(f), 0, v.began.Add(countTime))
	if len(v.Problems) > 0 {
		return 0
	}
	return total(t.origins)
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
	for _, name := range originParams {
		if v.has(name) {
			pairs = append(pairs, name, v.param(name))
		}
	}
	return v.Button("send-back-all", pairs...)
}
