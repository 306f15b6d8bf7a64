package bench

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
)

// keyField is the field that has the key of an entry.
const keyField = "key"

// keyLoads returns the loads for the options about order, turns, limits and rates.
func keyLoads() []Load {
	return []Load{
		{
			Name:    "keys",
			make:    newKeys,
			Summary: `take entries with a field "key" through a queue, for options such as KEYORDER, KEYTURNS and RATE`,
			Details: `Like cycle, but each connection appends as many entries as it got, and its read may block. Run it
with and without --options, such as "KEYFIELD key KEYORDER yes"; with KEYORDER the order of each key
is checked. An op is an acknowledged entry. Latency is that of a turn. With --rate, a further
connection appends entries of new keys, and latency is from when such an entry is due until a
consumer has it. Bytes for an entry are the growth of used_memory when the group is created over the
backlog.`,
			Entries: "entries of the backlog; with a backlog, half of all entries have the same key",
			Uses:    []string{"conns", "turn", "shape", "keys", "entries", "rate", "options"},
			Default: defaults(func(s *Spec) { s.Conns, s.Turn, s.Keys = 50, 16, 10_000 }),
		},
	}
}

// keys is the load "keys".
type keys struct {
	job
	template *template
	tally    tally
	issued   int64
	quiet    map[int64]int64 // when each entry of a new key was due, by its number
	last     []entryID       // with KEYORDER: the last delivered entry of each key
	disorder error
	grown    int64 // growth of used_memory for the backlog
}

func newKeys(j *job) (work, error) {
	t, err := newTemplate(j.spec, key(0))
	if err != nil {
		return nil, err
	}
	k := &keys{job: *j, template: t, tally: tally{group: groupName}, quiet: map[int64]int64{}}
	t.keyOf = k.keyOf
	if strings.Contains(strings.ToUpper(strings.Join(strings.Fields(j.spec.Options), " ")), "KEYORDER YES") {
		k.last = make([]entryID, j.spec.Keys)
	}
	return k, nil
}

// keyOf returns the key of entry n. Keys are scattered, and the same in every run.
func (k *keys) keyOf(n int64) int64 {
	if _, isQuiet := k.quiet[n]; isQuiet {
		return k.spec.Keys + n
	}
	if k.spec.Entries > 0 && n%2 == 0 {
		return 0
	}
	return int64(uint64(n) * 0x9E3779B97F4A7C15 >> 32 % uint64(k.spec.Keys))
}

func (k *keys) appendNext(dst []byte) []byte {
	k.issued++
	return k.template.appendAdd(dst, k.issued-1)
}

func (k *keys) prepare() error {
	if err := k.admin.addMany(k.spec.Entries, k.appendNext); err != nil {
		return err
	}
	before, err := k.usedMemory()
	if err != nil {
		return err
	}
	if _, err := k.admin.do("XGROUP", "CREATE", key(0), groupName, "0", "MKSTREAM"); err != nil || k.spec.Entries == 0 {
		return err
	}
	for was := int64(-1); k.grown != was; { // the server reads the keys of the backlog meanwhile
		time.Sleep(2 * settleEvery)
		used, err := k.usedMemory()
		if err != nil {
			return err
		}
		was, k.grown = k.grown, max(k.grown, used-before)
	}
	return nil
}

func (k *keys) usedMemory() (int64, error) {
	v, err := k.admin.do("INFO", "memory")
	if err != nil {
		return 0, err
	}
	_, text, _ := strings.Cut(string(v.Text), "used_memory:")
	text, _, _ = strings.Cut(text, "\r")
	return strconv.ParseInt(text, 10, 64)
}

func (k *keys) scripts() (scripts []script) {
	for i := range k.spec.Conns {
		scripts = append(scripts, &keysConn{
			load: k, adds: k.spec.Turn, reading: newReading(k.template, key(0), &k.tally, &k.issued),
			request: resp.AppendRequest(nil, "XREADGROUP", "GROUP", groupName, "c"+strconv.Itoa(i), "COUNT", strconv.Itoa(k.spec.Turn),
				"BLOCK", strconv.Itoa(blockMS), "STREAMS", key(0), ">"),
		})
	}
	if k.spec.Rate > 0 {
		scripts = append(scripts, &quietConn{load: k})
	}
	return scripts
}

func (k *keys) unfinished() string { return "" }

// got notes the delivery of entry n, which has the given id.
func (k *keys) got(n, now int64, id entryID) {
	if due, isQuiet := k.quiet[n]; isQuiet {
		k.meter.record(now - due)
	} else if k.last != nil {
		last := &k.last[k.keyOf(n)]
		if !last.less(id) && k.disorder == nil {
			k.disorder = fmt.Errorf("entry %v was delivered after %v, which has the same key", id, *last)
		}
		*last = id
	}
}

func (k *keys) verify(r *Result) error {
	r.BytesPerEntry = ratio(float64(k.grown), float64(k.spec.Entries))
	if k.disorder != nil {
		return k.disorder
	}
	v, err := k.admin.do("XINFO", "GROUPS", key(0))
	if err != nil || len(v.Elems) != 1 {
		return fmt.Errorf("XINFO GROUPS: %s %w", v, err)
	}
	if lag, _ := field(v.Elems[0], "lag").Int(); lag != k.issued-k.tally.count {
		return fmt.Errorf("%d of %d entries were delivered, but the lag is %d", k.tally.count, k.issued, lag)
	}
	return k.admin.settled(key(0), groupName)
}

// keysConn is one worker.
type keysConn struct {
	link
	*reading
	load    *keys
	step    step
	request []byte // XREADGROUP
	buf     []byte
	want    []byte // reply of XACK
	seen    int    // bytes of that reply that were seen, or replies of XADD
	adds    int    // entries that the next turn appends
	added   growing
	begun   int64
}

func (c *keysConn) next(now int64) []byte {
	c.seen, c.buf = 0, c.buf[:0]
	switch {
	case c.step == stepAck:
		c.buf, c.want, c.adds = c.appendAck(c.buf, c.want[:0])
	case c.load.meter.stopping:
	case c.step == stepRead:
		c.buf = append(c.buf, c.request...)
	default:
		c.begun = now
		for range c.adds {
			c.buf = c.load.appendNext(c.buf)
		}
	}
	return c.buf
}

func (c *keysConn) hear(now int64, b []byte) (used int, answered bool, err error) {
	k := c.load
	switch c.step {
	case stepAdd:
		var n int
		used, n, err = c.added.hear(b, c.adds-c.seen)
		c.seen += n
		if c.seen == c.adds {
			c.step, answered = stepRead, true
		}
	case stepRead:
		used, answered, err = c.reading.hear(b, func(n int64) { k.got(n, now, c.last) })
		if answered && c.got > 0 {
			c.step = stepAck
		}
	case stepAck:
		at := c.seen
		c.seen, err = agree(b, c.want, at)
		used = c.seen - at
		answered = c.seen == len(c.want)
		if answered {
			c.step, k.meter.ops = stepAdd, k.meter.ops+int64(c.adds)
			if k.spec.Rate == 0 {
				k.meter.record(now - c.begun)
			}
		}
	}
	return used, answered, err
}

// quietConn appends entries of new keys at a fixed rate.
type quietConn struct {
	link
	load  *keys
	buf   []byte
	due   int64 // when the next entry is due; 0 before the first
	left  int   // replies that are still missing
	added growing
}

func (c *quietConn) attach(e *engine, conn *conn) {
	c.link.attach(e, conn)
	conn.open = true
}

func (c *quietConn) next(now int64) []byte {
	k := c.load
	if k.meter.stopping {
		return nil
	}
	if c.due == 0 {
		c.due = now
	}
	for c.buf = c.buf[:0]; c.due <= now; c.due += max(int64(1e9/k.spec.Rate), 1) {
		k.quiet[k.issued] = c.due
		c.buf = k.appendNext(c.buf)
		c.left++
	}
	c.engine.alarm(c.conn, c.due)
	return c.buf
}

func (c *quietConn) hear(_ int64, b []byte) (used int, answered bool, err error) {
	used, n, err := c.added.hear(b, c.left)
	c.left -= n
	return used, c.left == 0, err
}
