package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

// Scale measures what operations cost a server of ours as what it holds grows a hundredfold.
func Scale(ctx context.Context, o ScaleOptions) (ScaleReport, error) {
	var m Measured
	report := ScaleReport{Program: o.Own, Quick: o.Quick, Rounds: o.rounds(), Size: cmp.Or(o.Size, 1)}
	err := o.plan().run(ctx, o.Others, &m, func(r *runner) error {
		return inOrder(
			func() error { return o.grow(r, &report) },
			func() error { return o.large(r, &report) },
			func() error { return o.costs(r, costLoads(), &report.Loads) })
	})
	report.Began, report.Took, report.Machine = m.Began, m.Took, m.Machine
	return report, err
}

func (o ScaleOptions) plan() Plan {
	return Plan{Own: o.Own, Quick: o.Quick, Dir: o.Dir, Progress: func(row string, p Progress) {
		if p.Target = row + ": " + p.Target; o.Progress != nil {
			o.Progress(p)
		}
	}}
}

// grow measures the selected dimensions.
func (o ScaleOptions) grow(r *runner, report *ScaleReport) error {
	for _, d := range dimensions() {
		if !o.wants(d.name) {
			continue
		}
		table := ScaleDimension{Name: d.name, Sizes: make([]int64, len(sizes()))}
		for at, times := range sizes() {
			m, w := scaleRun{table: &table, at: at}, shrunk(d.at(times), o.Quick)
			table.Sizes[at], r.row = d.size(w), d.name+": "+grouped(d.size(w))
			if err := m.run(r, w); err != nil {
				return fmt.Errorf("%s: %w", r.row, err)
			}
		}
		report.Dimensions = append(report.Dimensions, table)
	}
	return nil
}

// shrunk is w, or for a quick run something small of the same form.
func shrunk(w world, quick bool) world {
	if !quick {
		return w
	}
	small := func(n int64) int64 { return min(n, 20+n/1000) }
	return world{small(w.streams), small(w.entries), small(w.groups), small(w.pending), small(w.idle), w.options}
}

// scaleRun measures one size of one dimension, on a server of its own.
type scaleRun struct {
	largeRun
	table *ScaleDimension
	at    int    // which size
	only  string // name of the one operation to measure; "": all figures
}

func (m *scaleRun) run(on *runner, w world) error {
	return m.serve(on, Launch{Program: on.Own, Durability: Off}, func() error {
		c, err := newCrowd(w, m.p)
		if err != nil {
			return err
		}
		if err := m.operations(c); err != nil || m.only != "" {
			return err
		}
		if err := m.busy(m.ctx, w.idle); err != nil {
			return err
		}
		return asked(m.server, m.runtime)
	})
}

// operations measures all operations while the idle connections are there.
func (m *scaleRun) operations(c *crowd) error {
	idle, err := m.open(c.idle)
	defer func() {
		for _, conn := range idle {
			conn.Close()
		}
	}()
	if err != nil {
		return err
	}
	for _, op := range operations() {
		if op.name == ackName && !c.ackable() || m.only != "" && op.name != m.only {
			continue
		}
		m.tell(op.name)
		if err := m.operation(op, c); err != nil {
			return fmt.Errorf("%s: %w", op.name, err)
		}
	}
	return nil
}

// busy measures XADD on as many connections as were idle before, all at once; 0: nothing.
func (m *scaleRun) busy(ctx context.Context, conns int64) error {
	if conns == 0 {
		return nil
	}
	m.tell("as many busy connections")
	spec := Spec{Load: "xadd", Conns: int(conns), Pipeline: 1}
	if m.quick {
		spec.Warm, spec.Measure = 20*time.Millisecond, 50*time.Millisecond
	}
	r, err := Run(ctx, m.server.Target, spec, nil)
	m.table.put("XADD on as many busy connections", cpuUnit, m.at, r.CPUMicros)
	m.table.put("XADD on as many busy connections", "ops/s", m.at, r.OpsPerSec)
	return err
}

// open opens connections that say nothing.
func (m *scaleRun) open(n int64) (conns []net.Conn, err error) {
	for range n {
		conn, err := net.Dial("tcp", m.server.Addr)
		if err != nil {
			return conns, err
		}
		conns = append(conns, conn)
	}
	return conns, nil
}

// operation measures the server's CPU for one operation, as the median of slices of time.
func (m *scaleRun) operation(op operation, c *crowd) error {
	var cpus []float64
	length := scaleSlice
	if m.quick {
		length /= 20
	}
	for slice := range scaleSlices + 1 {
		before, err := usage(m.server.PID).cpu()
		if err != nil {
			return err
		}
		begin, n := time.Now(), 0
		for time.Since(begin) < length && (op.name != ackName || c.acked < c.pending-scaleBatch) {
			for range scaleBatch {
				op.do(c)
			}
			if err := c.p.flush(); err != nil {
				return err
			}
			n += scaleBatch
		}
		after, err := usage(m.server.PID).cpu()
		if err != nil {
			return err
		}
		if slice > 0 && n > 0 { // the first one warms the caches
			cpus = append(cpus, float64((after-before).Nanoseconds())/1e3/float64(n))
		}
	}
	if len(cpus) == 0 {
		return errors.New("nothing was measured")
	}
	m.table.put(op.name, cpuUnit, m.at, median(cpus))
	return nil
}

// runtime reads what the garbage collector did since the server started, and what the server holds.
func (m *scaleRun) runtime(a *admin) error {
	fields, err := a.info("runtime")
	if err != nil {
		return err
	}
	cpu, err := usage(m.server.PID).cpu()
	if err != nil {
		return err
	}
	rss, err := usage(m.server.PID).rss()
	if err != nil {
		return err
	}
	m.table.put("garbage collection, of all CPU", "%", m.at, 100*infoNumber(fields, "gc_cpu_seconds")/cpu.Seconds())
	m.table.put("longest pause for it", "µs", m.at, infoNumber(fields, "gc_pause_usec_max"))
	m.table.put("resident memory", "MiB", m.at, float64(rss)/(1<<20))
	return nil
}
