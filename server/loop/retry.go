package loop

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/session"
)

const (
	errUnreachable   resp.Error = "CLUSTERDOWN the leader of the shard cannot be reached from this node; nothing was done"
	errAhead         resp.Error = "ERR this was not done, and a write behind it may have been: the connection to the leader of the shard ended before that was answered"
	errManyUpstreams resp.Error = "TRYAGAIN too many connections to other nodes (cluster-forward-connections)"
	refusedPrefix               = "ERR the leader of the shard takes no commands of this node: "
	reasonInside                = "the connection to the leader of the shard ended inside of a reply"
	reasonWaited                = "the connection to the leader of the shard ended while this client waited there"
)

// Pauses before what was refused is offered again.
const (
	firstPause = 10 * time.Millisecond
	lastPause  = 160 * time.Millisecond
)

// broken tells what becomes of the steps of a forwarder whose upstream has ended. A write that was sent is in doubt. What was not sent, and what
// only reads, is offered again, unless it came before a write in doubt: then it gets an error after which nothing is sent again, or that write
// would be as well. A client that waited for something to take, as BRPOP and XREADGROUP do, is hung up on, as by a Redis that dies: libraries connect
// again and go on waiting, but many of their workers end at an error that they do not know. Under the lock.
func (r *forwarder) broken(why error) {
	x, s := r.upstream, r.c.s
	r.upstream = nil
	if x != nil && x.watching {
		s.Upstream.Watches, s.WatchDirty = false, true
	}
	if r.shown {
		r.c.Close(reasonInside, true)
		return
	}
	refusal := errUnreachable
	var refused refusedUpstream
	if errors.As(why, &refused) {
		refusal = resp.Error(refusedPrefix + refused.text).Safe()
		if resp.Error(refused.text).Code() == "TRYAGAIN" {
			refusal = resp.Error(refused.text).Safe()
		}
	}
	r.partial = nil
	doubt := -1
	for i := range r.steps[:r.next] {
		if st := &r.steps[i]; !st.isText() && st.refusal == nil && st.hop.Writes && x != nil && st.end <= x.gone() {
			doubt = i
		}
	}
	if doubt >= 0 && r.steps[doubt].hop.Blocks {
		r.c.Close(reasonWaited, true)
		return
	}
	for i := range r.steps {
		st := &r.steps[i]
		if st.isText() || st.refusal != nil && i > doubt {
			continue
		}
		sent := i < r.next && x != nil && st.end <= x.gone()
		switch {
		case st.refusal != nil:
			r.final(st, errAhead)
		case sent && st.hop.Writes:
			r.final(st, executor.ErrForwardDoubt)
			r.c.l.node.Stats.ForwardDoubts++
		case st.hop.Watched:
			r.final(st, nil)
		case i < doubt:
			r.final(st, errAhead)
		case sent && st.hop.Blocks && st.hop.Marks:
			r.final(st, resp.ErrUnblockedRole)
		case r.expired(st):
			r.final(st, refusal)
		default:
			st.refusal = []byte("-" + string(refusal) + "\r\n")
			if !sent {
				st.tries++
			}
		}
	}
	r.open, r.at = 0, r.next
	if r.flow(); len(r.steps) == 0 {
		r.done()
		return
	}
	r.again()
}

// again has all steps offered to the gate anew, in their order, after a pause if nothing is known that would make a difference. The gate
// may send them to another node, carry them out here, or refuse them. Under the lock.
func (r *forwarder) again() {
	tries, hint, u := 0, "", &r.c.s.Upstream
	for i := range r.steps {
		st := &r.steps[i]
		if st.hop.Names {
			r.final(st, nil)
		}
		if st.refusal != nil {
			tries = max(tries, st.tries)
			if h := r.c.l.hint(st.refusal); h != "" && h != r.node {
				hint = h
			}
		}
		r.steps[i].refusal = nil
		u.Watches = u.Watches && !r.steps[i].hop.First
	}
	text := bytes.Clone(r.text)
	for i := range r.retries {
		if st := &r.retries[i]; !st.isText() {
			st.from, st.to = st.from+len(text), st.to+len(text)
		}
	}
	r.retryText = append(text, r.retryText...)
	r.retries = append(slices.Clone(r.steps), r.retries...)
	r.steps, r.at, r.next, r.held, r.wanted = nil, 0, 0, 0, time.Time{}
	r.forget()
	u.Pending, u.Fence, u.Blocked, u.Hint = 0, false, false, hint
	if r.upstream != nil && (!r.upstream.watching || !u.Watches) {
		r.leave()
	}
	r.c.parked = false
	wait := time.Duration(0)
	if hint == "" || tries > 3 {
		wait = min(firstPause<<min(tries, 8), lastPause)
	}
	now := time.Now()
	r.retryAt = now.Add(wait)
	r.c.l.delayed = append(r.c.l.delayed, r)
	r.c.l.poller.alarm(now, wait)
}

// hint is the node that a MOVED names, "" if it is this one or none that is known.
func (l *Loop) hint(line []byte) string {
	words := bytes.Fields(line)
	t := l.node.Topology.Load()
	if t == nil || len(words) != 3 || string(words[0]) != "-MOVED" {
		return ""
	}
	for i := range t.Nodes {
		n := &t.Nodes[i]
		if i != t.Self && (l.names(n, n.Port, words[2]) || l.names(n, n.TLSPort, words[2])) {
			return n.ID
		}
	}
	return ""
}

// names tells whether an address that a MOVED gave is that of a node.
func (l *Loop) names(n *session.ClusterNode, port int, address []byte) bool {
	return string(address) == l.node.Endpoint(n)+":"+strconv.Itoa(port)
}

// retryOne is one for what is offered again.
func (c *conn) retryOne() (cost int, more bool) {
	r := c.forwarder
	if time.Now().Before(r.retryAt) {
		return 0, false
	}
	st := &r.retries[0]
	if st.isText() { // it goes on waiting for what it waits for, behind what was written since
		r.setAside()
		r.steps = append(r.steps, *st)
		r.held += len(st.text)
		c.Flush()
		r.offered()
		if more = c.s.Upstream.Pending > 0; !more {
			c.look() // what follows may be carried out here, and be long or wait: the text has to be on its way by then
		}
		return len(st.text), more
	}
	args, n, err := c.retryParser.Parse(r.retryText[st.from:st.to], c.l.settings.Limits(true))
	if err != nil || n == 0 || len(args) == 0 {
		c.Close("a command cannot be sent again", true) // a limit was lowered meanwhile
		return 0, false
	}
	if st.hop.Blocks && !st.asked.IsZero() {
		shorten(args, time.Since(st.asked))
	}
	// Of a transaction only what EXEC answers is wanted.
	c.s.SkipNext = (st.hop.Silent || st.commands > 1) && !c.s.ReplyOff
	before := c.s.W.Len()
	out := c.l.executor.Execute(c.s, args)
	cost = n + c.s.W.Len() - before
	switch {
	case out == executor.Again:
		c.parked = true
		return 0, false
	case out == executor.Forward:
		if !st.hop.Marks {
			st.asked = time.Time{} // args has the rest of the timeout
		}
		r.retrying = st
		c.forward(args)
		r.retrying, more = nil, true
	default:
		c.Flush()
		more = out == executor.Done
	}
	if st.from, st.commands = st.from+n, st.commands-1; st.commands == 0 {
		r.offered()
	}
	switch {
	case out == executor.Parked:
		c.parked = true
		c.keepRequest(args, n)
	case out == executor.Closing:
		c.Close("", false)
	}
	return cost, more
}

// offered ends with the first step of retries.
func (r *forwarder) offered() {
	if r.retries = r.retries[1:]; len(r.retries) == 0 {
		r.retries, r.retryText = nil, nil
	}
}

// shorten takes the time that a blocking command has waited already from its timeout.
func shorten(args [][]byte, waited time.Duration) {
	for i := 1; i+1 < len(args); i++ {
		switch {
		case resp.Is(args[i], "GROUP"):
			i += 2 // which may have any name
			continue
		case resp.Is(args[i], "STREAMS"):
			return
		case !resp.Is(args[i], "BLOCK"):
			continue
		}
		if ms, ok := resp.ParseInt(args[i+1]); ok && ms > 0 {
			args[i+1] = strconv.AppendInt(nil, max(ms-waited.Milliseconds(), 1), 10)
		}
		return
	}
}
