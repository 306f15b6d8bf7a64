package bench

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/streamd/streamd/resp"
)

// scenes returns all scenes. Each has a server of its own.
func scenes() []scene {
	const ms = time.Millisecond
	return []scene{
		{fill: fillNothing, tasks: []task{
			{name: "nothing: the waits that the machine itself causes", do: func(*largeRun) error { return nil }},
		}},
		{fill: fillHundred, tasks: []task{
			{name: "ask 100,000 times for 100 entries, and read after 3 s", most: 20 * ms, do: askAhead},
		}},
		{fill: fillNothing, tasks: []task{
			{name: "publish 5,000 messages of 1 KB to 1,000 clients that do not read", most: 50 * ms, do: publishUnread},
		}},
		{fill: fillNothing, tasks: []task{
			{name: "SET of 500 MB", most: 35 * ms, do: sendLarge("+", "SET", "large")},
			{name: "GET of it", most: 35 * ms, do: readLarge("GET large")},
			{name: "XADD of 500 MB", most: 35 * ms, do: sendLarge("$", "XADD", "large:stream", "*", "field")},
			{name: "XRANGE of it", most: 35 * ms, do: readLarge("XRANGE large:stream - +")},
			{name: "DEL of both", most: 20 * ms, do: one("DEL", "large", "large:stream")},
		}},
		{fill: fillEntries, tasks: []task{
			{name: "XRANGE of 10 million entries", most: 20 * ms, do: readEntries},
			{name: "DUMP of a stream of 30 million entries", most: 20 * ms, do: one("DUMP", "large")},
			{name: "DEL of it", most: 20 * ms, do: one("DEL", "large")},
		}},
		{fill: fillStreams, tasks: []task{
			{name: "BGSAVE of 3 million small streams", most: 20 * ms, do: save},
		}},
		{
			own:  true,
			fill: fillStreams,
			tasks: []task{
				{
					name: "XPOLICY SET for 3 million streams",
					most: 10 * ms,
					do:   one("XPOLICY", "SET", "all", "MATCH", "large:*", "MAXLEN", "1000", "VISIBILITY", "30s"),
				},
				{name: "XPOLICY DEL for them", most: 10 * ms, do: one("XPOLICY", "DEL", "all")},
			},
		},
		{fill: fillKeys, tasks: []task{
			{name: "start with 10 million small keys", start: true},
			{name: "BGREWRITEAOF of them", most: 20 * ms, do: rewriteLog},
			{name: "start with a log that was rewritten", start: true},
			{name: "FLUSHALL of them", most: 20 * ms, do: one("FLUSHALL")},
		}},
		{
			fill: fillSorted,
			tasks: []task{
				{
					name: "ZUNIONSTORE of 5 million elements and as many",
					most: 20 * ms,
					do:   one("ZUNIONSTORE", "large:union", "2", "large:0", "large:1"),
				},
				{name: "ZINTERSTORE of them", most: 20 * ms, do: one("ZINTERSTORE", "large:inter", "2", "large:0", "large:1")},
				{name: "SORT of 5 million, LIMIT 0 10", most: 20 * ms, do: one("SORT", "large:0", "ALPHA", "LIMIT", "0", "10")},
			},
		},
		{fill: fillGroups, tasks: []task{
			{name: "XINFO STREAM FULL of 100,000 groups", most: 20 * ms, do: readLarge("XINFO STREAM large FULL")},
		}},
		{
			own:  true,
			fill: fillGroups,
			tasks: []task{
				{
					name: "XCFGSET of a stream with 100,000 groups",
					most: 20 * ms,
					do:   one("XCFGSET", "large", "GROUPIDLE", "3d", "DELETEACKED", "yes"),
				},
				{name: "XGROUP CFGSET of one of them, 1,000 times", most: 20 * ms, do: setGroups},
			},
		},
		{own: true, fill: fillPending, tasks: []task{
			{name: "start with 5 million pending entries", start: true, most: 20 * ms},
			{name: "all of them wait for a retry, XGROUP DUE", most: 20 * ms, do: retryAll},
		}},
		{own: true, fill: fillDelayed, tasks: []task{
			{name: "a million delayed entries of a stream are due at once", most: 20 * ms, do: awaitDelayed},
		}},
	}
}

// fill sends n commands, and checks that each reply has the given type.
func (r *largeRun) fill(n int, kind byte, command func(i int) []string) error {
	for i := range n {
		r.p.ask(kind, -1, command(i)...)
		if len(r.p.want) == fillBatch || i == n-1 || len(r.p.out) > backlogBatch {
			if err := r.p.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

func fillNothing(*largeRun) error { return nil }

// fillHundred makes a stream of 100 entries.
func fillHundred(r *largeRun) error { return r.entries(100) }

func (r *largeRun) entries(n int) error {
	return r.fill(n, '$', func(i int) []string {
		return []string{"XADD", "large", strconv.Itoa(i+1) + "-1", "f", strconv.Itoa(1e7 + i%9e7)}
	})
}

func fillEntries(r *largeRun) error { return r.entries(r.many(30_000_000)) }

// fillStreams makes streams of one entry each.
func fillStreams(r *largeRun) error {
	return r.fill(r.many(3_000_000), '$', func(i int) []string {
		return []string{"XADD", "large:" + strconv.Itoa(i), "1-1", "f", strconv.Itoa(1e7 + i%9e7)}
	})
}

func fillKeys(r *largeRun) error {
	return r.fill(r.many(10_000_000), '+', func(i int) []string {
		return []string{"SET", "large:" + strconv.Itoa(i), "value:" + strconv.Itoa(i)}
	})
}

// fillSorted makes two sorted sets that have half of their elements in common.
func fillSorted(r *largeRun) error {
	n := r.many(5_000_000)
	const batch = 100
	for set := range 2 {
		key := "large:" + strconv.Itoa(set)
		err := r.fill((n+batch-1)/batch, ':', func(i int) []string {
			words := []string{"ZADD", key}
			for j := i * batch; j < min((i+1)*batch, n); j++ {
				words = append(words, strconv.Itoa(j*7919%n), "element:"+strconv.Itoa(j+set*n/2))
			}
			return words
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// fillGroups makes a stream with groups, each with a pending entry.
func fillGroups(r *largeRun) error {
	if err := r.entries(100); err != nil {
		return err
	}
	n := r.many(100_000)
	if err := r.fill(n, '+', func(i int) []string { return []string{"XGROUP", "CREATE", "large", crowdGroup(int64(i)), "0"} }); err != nil {
		return err
	}
	return r.fill(n, '*', func(i int) []string {
		return []string{"XREADGROUP", "GROUP", crowdGroup(int64(i)), "c", "COUNT", "1", "STREAMS", "large", ">"}
	})
}

// fillPending makes a group that has delivered all entries.
func fillPending(r *largeRun) error {
	n := r.many(5_000_000)
	if err := r.entries(n); err != nil {
		return err
	}
	r.p.ask('+', -1, "XGROUP", "CREATE", "large", "g", "0")
	const batch = 1000
	return r.fill((n+batch-1)/batch, '*', func(int) []string {
		return []string{"XREADGROUP", "GROUP", "g", "c", "COUNT", strconv.Itoa(batch), "STREAMS", "large", ">"}
	})
}

// dueAfter is enough time to add all entries of fillDelayed.
const dueAfter = 15 * time.Second

// fillDelayed adds entries that are due at the same time.
func fillDelayed(r *largeRun) error {
	after := dueAfter
	if r.quick {
		after /= 50
	}
	r.due = time.Now().Add(after).Truncate(time.Millisecond)
	at := strconv.FormatInt(r.due.UnixMilli(), 10)
	return r.fill(r.many(1_000_000), '$', func(i int) []string {
		return []string{"XADD", "large", "AT", at, "*", "f", strconv.Itoa(1e7 + i%9e7)}
	})
}

// awaitDelayed waits until all delayed entries were appended.
func awaitDelayed(r *largeRun) error {
	a, err := dialAdmin(r.server.Target)
	if err != nil {
		return err
	}
	defer a.close()
	for {
		n, err := a.number("XLEN", "large")
		if err != nil || n == int64(r.many(1_000_000)) {
			return err
		}
		select {
		case <-r.ctx.Done():
			return r.ctx.Err()
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// one returns a task that sends one command and waits for its reply, which may be an error.
func one(words ...string) func(*largeRun) error {
	return func(r *largeRun) error { return r.one(words...) }
}

func (r *largeRun) one(words ...string) error {
	_ = r.p.conn.SetDeadline(time.Now().Add(adminTimeout))
	if _, err := r.p.conn.Write(resp.AppendRequest(nil, words...)); err != nil {
		return err
	}
	kind, _, line, err := r.p.skip()
	if err == nil && kind == '-' {
		return refusedTask(line)
	}
	return err
}

// askAhead writes many requests before it reads a reply.
func askAhead(r *largeRun) error {
	const asked = 100_000
	wrote := make(chan error, 1)
	conn, err := net.Dial("tcp", r.server.Addr)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	go func() {
		request := slices.Repeat([]byte("XRANGE large - + COUNT 100\r\n"), 1000)
		for range r.many(asked) / 1000 {
			if _, err := conn.Write(request); err != nil {
				wrote <- err
				return
			}
		}
		_, err := conn.Write([]byte("ECHO " + largeMark + "\r\n"))
		wrote <- err
	}()
	select {
	case <-r.ctx.Done():
		return r.ctx.Err()
	case <-time.After(3 * time.Second):
	}
	_, err = readTo(conn, largeMark)
	if err != nil {
		return err
	}
	return <-wrote
}

// largeMark is the reply at which readTo ends.
const largeMark = "the-end-of-a-large-reply"

// readLarge sends a request and reads its large reply.
func readLarge(request string) func(*largeRun) error {
	return func(r *largeRun) error {
		conn, err := net.Dial("tcp", r.server.Addr)
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		if _, err := fmt.Fprintf(conn, "%s\r\nECHO %s\r\n", request, largeMark); err != nil {
			return err
		}
		_, err = readTo(conn, largeMark)
		return err
	}
}

func readEntries(r *largeRun) error {
	return readLarge("XRANGE large - " + crowdID(int64(r.many(10_000_000))))(r)
}

// sendLarge sends a command whose last argument is large.
func sendLarge(kind string, words ...string) func(*largeRun) error {
	return func(r *largeRun) error {
		size := r.many(500_000_000)
		head := fmt.Appendf(nil, "*%d\r\n", len(words)+1)
		for _, word := range words {
			head = fmt.Appendf(head, "$%d\r\n%s\r\n", len(word), word)
		}
		if _, err := r.p.conn.Write(fmt.Appendf(head, "$%d\r\n", size)); err != nil {
			return err
		}
		part := slices.Repeat([]byte("a part of it, "), 10_000)
		for left := size; left > 0; {
			n, err := r.p.conn.Write(part[:min(left, len(part))])
			if err != nil {
				return err
			}
			left -= n
		}
		if _, err := io.WriteString(r.p.conn, "\r\n"); err != nil {
			return err
		}
		got, _, line, err := r.p.skip()
		if err == nil && got != kind[0] {
			return refusedTask(line)
		}
		return err
	}
}

// publishUnread publishes to clients that do not read.
func publishUnread(r *largeRun) error {
	clients := make([]net.Conn, 0, 1000)
	defer func() {
		for _, c := range clients {
			_ = c.Close()
		}
	}()
	for range r.many(1000) {
		c, err := net.Dial("tcp", r.server.Addr)
		if err != nil {
			return err
		}
		clients = append(clients, c)
		if _, err := io.WriteString(c, "SUBSCRIBE large\r\n"); err != nil {
			return err
		}
		if _, err := io.ReadFull(c, make([]byte, len("*3\r\n$9\r\nsubscribe\r\n$5\r\nlarge\r\n:1\r\n"))); err != nil {
			return err
		}
	}
	message := string(slices.Repeat([]byte("message "), 128))
	return r.fill(r.many(5000), ':', func(int) []string { return []string{"PUBLISH", "large", message} })
}

// save writes a snapshot and waits until it is complete.
func save(r *largeRun) error { return r.snapshot("BGSAVE") }

func rewriteLog(r *largeRun) error { return r.snapshot("BGREWRITEAOF") }

func (r *largeRun) snapshot(command string) error {
	a, err := dialAdmin(r.server.Target)
	if err != nil {
		return err
	}
	defer a.close()
	if _, err := a.do(command); err != nil {
		return err
	}
	return a.idle()
}

// setGroups changes an option of a group again and again.
func setGroups(r *largeRun) error {
	return r.fill(r.many(1000), '+', func(i int) []string {
		return []string{"XGROUP", "CFGSET", "large", "g0", "VISIBILITY", strconv.Itoa(i+30) + "s"}
	})
}

// retryAll makes all pending entries fall due at once, and lists them.
func retryAll(r *largeRun) error {
	if err := r.one("XGROUP", "CFGSET", "large", "g", "VISIBILITY", "1ms"); err != nil {
		return err
	}
	return readLarge("XGROUP DUE large g")(r)
}
