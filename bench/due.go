package bench

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// dueLoads returns the loads that measure timed changes, which a server makes without a command.
// Only streamd supports these loads.
func dueLoads() []Load {
	return []Load{
		{
			Name:    "due",
			make:    newDue,
			Summary: "make many entries due at once, and measure the latency of another client",
			Details: `The entries are in one stream. From that instant on, until all are served, a connection appends to
another stream at a fixed rate. Latency is that of these XADDs, and an op is one of them.`,
			Entries: "entries that fall due",
			Kinds:   dueNames(),
			Uses:    []string{"kind", "rate", "shape", "entries"},
			Default: defaults(func(s *Spec) { s.Kind, s.Rate, s.Entries = "delay", 1000, 1_000_000 }),
		},
	}
}

// dueKind is a way to make entries fall due at one instant.
type dueKind struct {
	name string
	// add adds the entries to the stream key(0), and returns the time at which they are due.
	add func(*due) (time.Time, error)
	// left counts the entries that are due but not handled yet.
	left func(a *admin, entries int64) (int64, error)
}

var dueKinds = []dueKind{
	{"delay", (*due).addDelayed, func(a *admin, entries int64) (int64, error) {
		n, err := a.number("XLEN", key(0))
		return entries - n, err
	}},
	{"retry", (*due).addPending, countInFlight},
	{"age", (*due).addOld, present},
	{"ttl", (*due).addExpiring, present},
}

// present counts the entries of the stream.
func present(a *admin, _ int64) (int64, error) { return a.number("XLEN", key(0)) }

// dueNames returns the names of the kinds.
func dueNames() (names []string) {
	for _, k := range dueKinds {
		names = append(names, k.name)
	}
	return names
}

// due is the load "due".
type due struct {
	job
	kind dueKind
	at   time.Time // time at which all entries fall due
	sent int64
	// served receives nil when all entries were handled, or an error if that cannot be found out.
	served chan error
	// time from `at` until all entries were handled; valid once served has received
	took time.Duration
}

func newDue(j *job) (work, error) {
	i := slices.IndexFunc(dueKinds, func(k dueKind) bool { return k.name == j.spec.Kind })
	if i < 0 {
		return nil, fmt.Errorf("unknown kind %q: use one of %s", j.spec.Kind, strings.Join(dueNames(), ", "))
	}
	if j.spec.Rate < 1 {
		return nil, errors.New("rate: must be at least 1 per second")
	}
	return &due{job: *j, kind: dueKinds[i], served: make(chan error, 1)}, nil
}

// dueLead is the time between the end of the preparation and the instant at which the entries fall
// due.
const dueLead = 2 * time.Second

func (d *due) prepare() (err error) {
	if d.at, err = d.kind.add(d); err != nil {
		return err
	}
	lead := time.Until(d.at)
	if lead < 0 {
		return errors.New("the entries fell due before all were added: the server is too slow for so many")
	}
	d.meter.warm, d.meter.measure = int64(lead), 0
	a, err := dialAdmin(d.target)
	if err != nil {
		return err
	}
	go func() {
		defer a.close()
		d.served <- d.watch(a)
	}()
	return nil
}

// watch returns when all entries were handled. It uses its own connection, because commands on the
// stream of these entries may have to wait.
func (d *due) watch(a *admin) error {
	const every = 10 * time.Millisecond
	for time.Sleep(time.Until(d.at)); ; time.Sleep(every) {
		if left, err := d.kind.left(a, d.spec.Entries); err != nil || left == 0 {
			d.took = time.Since(d.at)
			return err
		}
	}
}

// afterAdding returns a time by which all entries are surely added.
func (d *due) afterAdding() time.Time {
	const perSecond = 50_000 // lowest expected speed
	return time.Now().Add(dueLead + time.Duration(d.spec.Entries)*time.Second/perSecond)
}

// addExpiring adds entries for a group that reads none. Their TTLs end at the same time, but for
// the few milliseconds that a request is on its way.
func (d *due) addExpiring() (time.Time, error) {
	at, m, s := d.afterAdding(), newMaker(d.spec.Shape), d.spec
	if _, err := d.admin.do("XGROUP", "CREATE", key(0), groupName, "0", "MKSTREAM"); err != nil {
		return at, err
	}
	return at, d.admin.addMany(s.Entries, func(dst []byte) []byte {
		s.TTL = time.Until(at)
		return appendAdd(dst, s, key(0), "*", m.append(nil))
	})
}

// addDelayed adds entries with the same AT.
func (d *due) addDelayed() (time.Time, error) {
	at := d.afterAdding()
	m, s := newMaker(d.spec.Shape), d.spec
	return at, d.admin.addMany(s.Entries, func(dst []byte) []byte {
		dst = appendArray(dst, 5+2*s.Shape.Fields)
		for _, word := range []string{"XADD", key(0), "AT", strconv.FormatInt(at.UnixMilli(), 10), "*"} {
			dst = appendBulk(dst, word)
		}
		return m.append(dst)
	})
}

// addPending delivers all entries to a consumer, and then sets VISIBILITY. The entries fall due
// when that timeout expires.
func (d *due) addPending() (time.Time, error) {
	m := newMaker(d.spec.Shape)
	if err := d.admin.addMany(d.spec.Entries,
		func(dst []byte) []byte { return appendAdd(dst, d.spec, key(0), "*", m.append(nil)) }); err != nil {
		return d.at, err
	}
	if err := (&fill{xadd: &xadd{job: d.job}}).deliver(key(0), groupName, d.spec.Entries); err != nil {
		return d.at, err
	}
	at := time.Now().Add(dueLead)
	_, err := d.admin.do("XGROUP", "CFGSET", key(0), groupName, "VISIBILITY", strconv.FormatInt(dueLead.Milliseconds(), 10)+"ms")
	return at, err
}

// countInFlight counts the deliveries that have not failed yet.
func countInFlight(a *admin, entries int64) (int64, error) {
	v, err := a.do("XGROUP", "CFGGET", key(0), groupName)
	n, _ := field(v, "timeouts").Int()
	return entries - n, err
}

// addOld adds entries whose ids have the same time, and sets MAXAGE.
func (d *due) addOld() (time.Time, error) {
	m, ms, seq := newMaker(d.spec.Shape), strconv.FormatInt(time.Now().UnixMilli(), 10)+"-", int64(0)
	began := time.Now()
	err := d.admin.addMany(d.spec.Entries, func(dst []byte) []byte {
		seq++
		return appendAdd(dst, d.spec, key(0), ms+strconv.FormatInt(seq, 10), m.append(nil))
	})
	if err != nil {
		return d.at, err
	}
	age := time.Since(began) + dueLead
	_, err = d.admin.do("XCFGSET", key(0), "MAXAGE", strconv.FormatInt(age.Milliseconds(), 10)+"ms")
	return began.Add(age), err
}

func (d *due) scripts() []script {
	return []script{&dueProbe{load: d, request: appendAdd(nil, d.spec, key(1), "*", newMaker(d.spec.Shape).append(nil))}}
}

func (d *due) unfinished() string { return "" }

func (d *due) verify(r *Result) error {
	r.DueSeconds = d.took.Seconds()
	return d.admin.verifyAdded(key(1), d.sent)
}

// dueProbe appends to another stream at a fixed rate, and checks now and then whether all entries
// were handled.
type dueProbe struct {
	link
	load    *due
	request []byte
	buf     []byte
	start   int64
	left    int   // replies that are still missing
	heard   int64 // replies received
	added   growing
}

func (p *dueProbe) attach(e *engine, c *conn) {
	p.link.attach(e, c)
	c.open = true
}

func (p *dueProbe) due(n int64) int64 { return p.start + int64(float64(n)*1e9/p.load.spec.Rate) }

func (p *dueProbe) next(now int64) []byte {
	d := p.load
	if d.meter.stopping {
		return nil
	}
	if p.start == 0 {
		p.start = now
	}
	p.buf = p.buf[:0]
	for p.due(d.sent) <= now {
		p.buf = append(p.buf, p.request...)
		d.sent++
		p.left++
	}
	p.engine.alarm(p.conn, p.due(d.sent))
	return p.buf
}

func (p *dueProbe) hear(now int64, b []byte) (used int, answered bool, err error) {
	d := p.load
	used, ids, err := p.added.hear(b, p.left)
	for range ids {
		d.meter.record(now - p.due(p.heard))
		p.heard++
		d.meter.ops++
	}
	p.left -= ids
	if err != nil || d.meter.stopping {
		return used, p.left == 0, err
	}
	select {
	case err = <-d.served:
		if err == nil {
			err = d.meter.finish(now)
		}
	default:
	}
	return used, p.left == 0, err
}
