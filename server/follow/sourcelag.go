package follow

import (
	"cmp"
	"math"
	"strings"
	"time"

	"github.com/streamd/streamd/server/origin"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// arrival records when the bytes of a source up to an offset had been received.
type arrival struct {
	offset int64
	at     time.Time
}

// measureLag returns the progress of a link, and how long the oldest received byte has been waiting
// to be stored. It is called at least once a second, so the result is accurate to a second. While
// the link is down, the wait counts from when the link was lost.
func (l *sourceLink) measureLag(now time.Time) (p origin.Progress, behind time.Duration) {
	const unknown = math.MaxInt64
	switch p = l.progress(); {
	case p.Stage != origin.Following:
		l.arrivals = append(l.arrivals[:0], arrival{unknown, l.lost})
	case len(l.arrivals) > 0 && l.arrivals[0].offset == unknown:
		l.arrivals[0].offset = p.Received
	case len(l.arrivals) == 0 || now.Sub(l.arrivals[len(l.arrivals)-1].at) >= time.Second/2:
		l.arrivals = append(l.arrivals, arrival{p.Received, now})
	}
	for len(l.arrivals) > 0 && l.arrivals[0].offset <= p.Stored {
		l.arrivals = l.arrivals[1:]
	}
	if len(l.arrivals) > 0 {
		behind = max(now.Sub(l.arrivals[0].at), 0)
	}
	return p, behind
}

// Tick notes how much each link has received. Call it once a second.
func (all *Sources) Tick(now time.Time) {
	for _, l := range all.links {
		l.measureLag(now)
	}
}

// DescribeLoading writes to st how much of a snapshot has arrived, if a shard is loading one.
func (all *Sources) DescribeLoading(sh *shard.Shard, st *session.LogStatus) {
	if l := all.links[sh]; l != nil && l.muted != nil {
		p := l.progress()
		st.Loading, st.LoadingSince, st.LoadingBytes, st.LoadedBytes = true, l.since.Unix(), p.Total, p.Loaded
	}
}

// Status returns what INFO and ROLE report about the source, or nil if there is no source. If
// several shards are led here, it describes the shard that is furthest behind, and adds up the
// items that all of them have left out.
func (all *Sources) Status() (out *session.Following) {
	var led []int
	var left, unusable int64
	var names []string
	for _, sh := range all.host.Shards() {
		if !sh.Machine.Follows() || LoadsFiles(sh.Machine) || sh.Machine.HandedBackTo() != "" {
			continue
		}
		s := sh.Machine.Source()
		name, port, _ := strings.Cut(s.Addr, " ")
		one := &session.Following{Host: name, Port: port, ID: s.ID, Loading: s.Partial, State: "connecting", HeardMS: -1}
		l := all.links[sh]
		if l == nil {
			out = cmp.Or(out, one)
			continue
		}
		l.describe(one)
		if len(led) == 0 || out.Up() && (!one.Up() || one.Offset < out.Offset) {
			out = one
		}
		skips := &l.sink.apply.Left
		led, left, unusable, names = append(led, sh.At), left+skips.Count, unusable+skips.Unusable, append(names, skips.Names...)
	}
	if out != nil {
		out.Shards, out.Left, out.Unusable, out.LeftNames = led, left, unusable, names
	}
	return out
}

// describe writes the progress of the link to out.
func (l *sourceLink) describe(out *session.Following) {
	now := l.all.now()
	p, behind := l.measureLag(now)
	out.Offset = l.sink.Stored().Offset
	out.Trouble, out.BehindMS, out.LoadedBytes, out.TotalBytes = l.trouble, behind.Milliseconds(), p.Loaded, p.Total
	switch p.Stage {
	case origin.Loading:
		out.State = "sync"
	case origin.Following:
		out.State, out.Offset, out.Received = "connected", p.Stored, p.Received
	}
	if !out.Up() {
		out.LostMS = now.Sub(l.lost).Milliseconds()
	}
	if !p.Heard.IsZero() {
		out.HeardMS = max(now.Sub(p.Heard).Milliseconds(), 0)
	}
}
