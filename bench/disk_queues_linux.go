package bench

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
)

// queueLoad fills streams in turn with orders, which have the ids 1-0, 2-0 … and a key in the field
// k. The orders of a key follow each other. Then it measures something on the first stream, q0.
type queueLoad struct {
	name, about           string
	settings              string // for CONFIG SET
	streams, keys, orders int
	then                  func(*queueRun)
}

const (
	autoIn256  = "maxmemory 256mb stream-memory auto"
	mostlyCold = "stream-memory 64mb"
)

var coldLoads = []queueLoad{
	{"queues-1000", "4 GiB over 1,000 streams in turn", autoIn256, 1000, 1, 4 * ordersInGiB, nil},
	{"queues-10000", "4 GiB over 10,000 streams in turn", autoIn256, 10_000, 1, 4 * ordersInGiB, nil},
	{"keys", "KEYORDER over 3 million keys", "maxmemory 100mb stream-memory auto", 1, 3e6, 3e6, (*queueRun).indexKeys},
	{"turns", "KEYTURNS: 2,000 tenants with 700 jobs each", "stream-memory 256mb", 1, 2000, 1.4e6, (*queueRun).takeTurns},
	{"claim", "XAUTOCLAIM over 1,500 scattered pending entries", mostlyCold, 1, 1, 1.2e6, (*queueRun).claimNothing},
	{"trim", "XTRIM ACKED of 600 MB with 150 pending entries", mostlyCold, 1, 1, 1.2e6, (*queueRun).trimAcked},
	{"reserve", "the default disk reserve, and workers at the reserve", mostlyCold, 1, 1, 4e5, (*queueRun).workAtReserve},
	{"damage", "a start without bundles after a clean stop", mostlyCold, 1, 1, 4e5, (*queueRun).startDamaged},
	{"dump", "DUMP of 700 MB", "maxmemory 200mb stream-memory auto", 1, 1, 1.4e6, (*queueRun).dump},
	{"purge", "XPURGE after XDEL of an old entry", mostlyCold + " stream-compression no", 1, 1, 4e5, (*queueRun).purge},
}

// queueRun is a round of a queueLoad. After the first error its methods do nothing.
type queueRun struct {
	*diskRun
	load queueLoad
	err  error
}

func (l queueLoad) run(on *diskRun) error {
	l.orders = max(on.inGiB(float64(l.orders)/ordersInGiB), 2000)
	r := &queueRun{diskRun: on, load: l}
	r.do("CONFIG SET " + l.settings)
	if l.then == nil {
		r.part("fill", partCost{peakBytes: 512 << 20}, r.fill)
	} else {
		r.fill()
		if r.err == nil {
			l.then(r)
		}
	}
	return r.err
}

// do sends a command, and returns its reply.
func (r *queueRun) do(command string) resp.Value {
	reply := r.try(command)
	if err := reply.Err(); err != nil {
		r.err = fmt.Errorf("%.60s: %w", command, err)
	}
	return reply
}

// try is do for a command that may be refused.
func (r *queueRun) try(command string) (reply resp.Value) {
	if r.err == nil {
		r.err = asked(r.server, func(a *admin) (err error) {
			a.setDeadline()
			reply, err = a.client.Do(strings.Fields(command)...)
			return err
		})
	}
	return reply
}

func (r *queueRun) flush() {
	if r.err == nil {
		r.err = r.p.flush()
	}
}

func (r *queueRun) info(section, name string) (n float64) {
	if r.err == nil {
		n, r.err = infoOf(r.server, section, name)
	}
	return n
}

// part measures a part of the load as timed does, and also notes the reads of bundles.
func (r *queueRun) part(name string, bars partCost, do func()) (cost partCost) {
	before := r.info("disk", "disk_reads")
	if r.err == nil {
		cost, r.err = r.timed(name, bars, func() error { do(); return r.err })
		r.note(name+": disk_reads", "reads", r.info("disk", "disk_reads")-before, ScaleBar{})
	}
	return cost
}

// fill adds the orders. It skips one of the sample orders; otherwise each of many streams would get
// the same few again and again.
func (r *queueRun) fill() {
	r.tell("fill")
	for i, l := 0, &r.load; i < l.orders && r.err == nil; i++ {
		key := int64(i) * int64(l.keys) / int64(l.orders)
		r.p.ask('$', -1, "XADD", "q"+strconv.Itoa(i%l.streams), strconv.Itoa(i/l.streams+1),
			"k", strconv.FormatInt(key, 10), "data", orders()[i%(len(orders())-1)])
		if i%orderBatch == 0 {
			r.flush()
		}
	}
	r.flush()
}

// read delivers up to 1,000 orders, and returns their ids.
func (r *queueRun) read() (ids []string) {
	for _, stream := range r.do("XREADGROUP GROUP g c COUNT 1000 STREAMS q0 >").Elems {
		for _, entry := range stream.Elems[1].Elems {
			ids = append(ids, string(entry.Elems[0].Text))
		}
	}
	return ids
}

// drain acknowledges n orders, and returns the time of the slowest read.
func (r *queueRun) drain(n int) (slowest time.Duration) {
	for progress := time.Now(); n > 0 && r.err == nil; {
		began := time.Now()
		ids := r.read()
		slowest = max(slowest, time.Since(began))
		if ids != nil {
			r.do("XACK q0 g " + strings.Join(ids, " "))
			n, progress = n-len(ids), began
		} else if !pause(r.ctx, wholeEvery) || time.Since(progress) > adminTimeout {
			r.err = fmt.Errorf("%d orders are not delivered", n)
		}
	}
	return slowest
}

// createGroup creates the group g, and waits until the server has indexed what it wants to.
func (r *queueRun) createGroup(options string) {
	r.do("XGROUP CREATE q0 g 0 KEYFIELD k " + options)
	for was, now := -1.0, 0.0; now != was && pause(r.ctx, r.after()); {
		was, now = now, r.info("memory", "used_memory")+r.info("disk", "disk_reads")
	}
}

func (r *queueRun) indexKeys() {
	r.createGroup("KEYORDER yes")
	r.note("used_memory", "MiB", r.info("memory", "used_memory")/(1<<20), ScaleBar{Most: 100})
	r.do("XADD other * f v")
	r.part("drain", partCost{}, func() { r.drain(r.load.orders) })
}

func (r *queueRun) takeTurns() {
	var slowest time.Duration
	work := func() { r.createGroup("KEYTURNS yes"); slowest = r.drain(r.load.orders) }
	cold := r.part("drain", partCost{}, work)
	r.note("slowest COUNT 1000", "ms", inMS(slowest), ScaleBar{Most: 200})
	r.do("FLUSHALL")
	r.do("CONFIG SET stream-memory 0")
	r.fill()
	memory := r.part("drain in memory", partCost{}, work)
	r.note("CPU, to all in memory", "ratio", ratio(inMS(cold.cpu), inMS(memory.cpu)), ScaleBar{Most: 5})
}

// scatter makes a group that has finished all orders but n.
func (r *queueRun) scatter(n int) {
	r.do("XGROUP CREATE q0 g $")
	for i := range n {
		r.p.ask('*', 1, "XCLAIM", "q0", "g", "c", "0", strconv.Itoa(1+i*(r.load.orders/n)), "FORCE", "JUSTID")
	}
	r.flush()
}

func (r *queueRun) claimNothing() {
	r.scatter(1500)
	r.part("poll", partCost{}, func() { r.do("XAUTOCLAIM q0 g other 3600000 0 COUNT 1500") })
}

func (r *queueRun) trimAcked() {
	r.scatter(150)
	r.part("trim", partCost{waited: 20 * time.Millisecond}, func() { r.do("XTRIM q0 MAXLEN 0 ACKED") })
}

func (r *queueRun) workAtReserve() {
	free := r.info("disk", "disk_free_bytes")
	r.note("default reserve, to the free space", "ratio", ratio(r.info("disk", "disk_reserve_bytes"), free), ScaleBar{Most: 0.5})
	r.do(fmt.Sprintf("CONFIG SET stream-disk-reserve %.0f", 2*free))
	r.do("XGROUP CREATE q0 g 0")
	// This is no timed part, because the server refuses the INCRs of a bystander at the reserve.
	for ids := r.read(); ids != nil; ids = r.read() {
		for _, id := range ids {
			r.p.ask('$', -1, "XACKADD", "q0", "g", "c", id, "results", "*", "of", id)
		}
		r.flush()
	}
	results, _ := r.do("XLEN results").Int()
	r.note("results of XACKADD", "entries", float64(results), ScaleBar{Least: float64(r.load.orders)})
}

func (r *queueRun) startDamaged() {
	r.do("XGROUP CREATE q0 g 0")
	r.drain(r.load.orders / 2)
	r.do("XADD other * f v")
	if r.err != nil {
		return
	}
	l, began := r.server.Launch, time.Now()
	r.server.Stop()
	r.note("stop", "ms", inMS(time.Since(began)), ScaleBar{})
	r.stop()
	r.err = errors.Join(os.RemoveAll(filepath.Join(l.Dir, "bundles")), r.start(l))
	r.note("another stream has", "entries", float64(len(r.do("XRANGE other - +").Elems)), ScaleBar{Least: 1})
}

func (r *queueRun) dump() {
	r.part("DUMP", partCost{took: 100 * time.Millisecond, peakBytes: 400 << 20}, func() { r.try("DUMP q0") })
}

func (r *queueRun) purge() {
	const secret = "not-for-the-disk"
	r.do("DEL q0")
	r.do("XADD q0 0-1 data " + secret)
	r.fill()
	r.do("XDEL q0 0-1")
	r.part("XPURGE", partCost{}, func() { r.do("XPURGE") })
	r.err = errors.Join(r.err, eachFile(r.server.Dir, func(f *os.File) error {
		content, err := io.ReadAll(f)
		if bytes.Contains(content, []byte(secret)) {
			return fmt.Errorf("%s still has the deleted entry", f.Name())
		}
		return err
	}))
}
