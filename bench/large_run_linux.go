package bench

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"slices"
	"time"
)

// scene describes the data to fill a server with, and the large tasks that a client then runs on
// that data, in order.
type scene struct {
	own   bool // the tasks use commands that only streamd has
	fill  func(r *largeRun) error
	tasks []task
}

// task is a large operation that one client runs while other clients want to be served.
type task struct {
	name  string
	most  time.Duration // longest time that other clients may wait
	do    func(r *largeRun) error
	start bool // the task is to stop the server and start it again; do is nil
}

// largeRun is a server for one measurement, with a connection to it.
type largeRun struct {
	*runner
	server *Server
	quick  bool
	p      *pipe
	due    time.Time // when the delayed entries of a scene fall due; zero if it has none
}

// serve runs do with a new server, which do may stop and start again on its data.
func (r *largeRun) serve(on *runner, l Launch, do func() error) (err error) {
	r.runner, r.quick, on.target = on, on.Quick, l.Program.Name
	r.release()
	if l.Dir, err = r.host.DataDir(); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(l.Dir) }() // the host's Close removes the rest
	defer r.stop()
	if err = r.start(l); err == nil {
		r.tell("fill")
		err = do()
	}
	if r.server != nil {
		err = errors.Join(err, r.server.Alive())
		r.server.Kill() // its data is not needed
	}
	return err
}

// many returns n, or about a thousandth of it in a quick run.
func (r *largeRun) many(n int) int {
	if r.quick {
		return min(n, 20+n/1000)
	}
	return n
}

// large measures all selected tasks, on each program that supports them.
func (o ScaleOptions) large(on *runner, report *ScaleReport) error {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(largeProcs))
	for _, s := range scenes() {
		s.tasks = slices.DeleteFunc(s.tasks, func(t task) bool { return !o.wants(t.name) })
		for _, program := range on.programs {
			if len(s.tasks) == 0 || s.own && program != o.Own {
				continue
			}
			var r largeRun
			on.row = s.tasks[0].name
			if err := r.serve(on, Launch{Program: program, Durability: EverySec}, func() error { return r.play(s, report) }); err != nil {
				return fmt.Errorf("%s: %s: %w", program.Name, r.row, err)
			}
		}
	}
	return nil
}

// largeProcs is the GOMAXPROCS of this process. It is high enough that the measuring goroutine need
// not wait for the goroutines that generate load.
const largeProcs = 8

func (r *largeRun) play(s scene, report *ScaleReport) error {
	if err := s.fill(r); err != nil {
		return err
	}
	for _, t := range s.tasks {
		r.row = t.name
		r.tell(phaseMeasure)
		row, err := r.task(t)
		if err != nil {
			return err
		}
		report.Large = append(report.Large, row)
	}
	return nil
}

func (r *largeRun) start(l Launch) (err error) {
	if r.server, err = r.host.Start(r.ctx, l); err == nil {
		r.p, err = dialPipe(r.server.Addr)
	}
	return err
}

func (r *largeRun) stop() {
	if r.p != nil {
		_ = r.p.conn.Close()
	}
	if r.server != nil {
		r.server.Stop()
	}
}

// task measures one task.
func (r *largeRun) task(t task) (row LargeRow, err error) {
	if err := asked(r.server, (*admin).idle); err != nil {
		return row, err
	}
	row = LargeRow{Name: t.name, Server: r.server.Program.Name, Most: t.most}
	if row.Before, err = usage(r.server.PID).rss(); err != nil {
		return row, err
	}
	if t.start {
		r.stop()
		if err := r.start(r.server.Launch); err != nil {
			return row, err
		}
		row.Took = r.server.Ready
		if row.CPU, row.Peak, err = usage(r.server.PID).cost(); err != nil {
			return row, err
		}
	}
	c, err := r.measure(func() (err error) {
		began := time.Now().Add(max(time.Until(r.due), 0)) // the server has nothing to do until then
		if t.do != nil {
			var refused refusedTask
			if err = t.do(r); errors.As(err, &refused) {
				row.Refused, err = string(refused), nil
			}
			row.Took = time.Since(began)
		}
		pause(r.ctx, r.after())
		return err
	})
	row.Waited, row.CPU, row.Peak = c.waited, row.CPU+c.cpu, max(row.Peak, c.peakBytes)
	return row, err
}

// after returns how long to keep measuring other clients' waits after a task. Servers clean up
// during that time.
func (r *largeRun) after() time.Duration {
	if r.quick {
		return 20 * time.Millisecond
	}
	return 2 * time.Second
}

// refusedTask is a server's error reply to a task.
type refusedTask string

func (e refusedTask) Error() string { return string(e) }

// waits measures how long other clients wait. It sends an INCR every millisecond.
type waits struct {
	conn    net.Conn
	stop    chan struct{}
	done    chan error
	longest time.Duration
}

func watchWaits(addr string) (*waits, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	w := &waits{conn: conn, stop: make(chan struct{}), done: make(chan error, 1)}
	go func() { w.done <- w.run() }()
	return w, nil
}

func (w *waits) run() error {
	const every = time.Millisecond
	answer, due := make([]byte, 64), time.Now()
	for {
		select {
		case <-w.stop:
			return nil
		default:
		}
		// If the previous reply has delayed a request, its wait counts from when it was due. If
		// this process woke up late, the wait counts from when the request is sent.
		begin := due
		if left := time.Until(due); left > 0 {
			time.Sleep(left)
			begin = time.Now()
		}
		_ = w.conn.SetDeadline(time.Now().Add(adminTimeout))
		if _, err := w.conn.Write([]byte("INCR scale:waits\r\n")); err != nil {
			return err
		}
		n, err := w.conn.Read(answer)
		if err != nil {
			return err
		}
		if answer[0] != ':' || answer[n-1] != '\n' {
			return fmt.Errorf("got %q for an INCR", answer[:n])
		}
		w.longest = max(w.longest, time.Since(begin))
		due = due.Add(every)
		if late := time.Since(due); late > 0 {
			due = due.Add(late.Truncate(every))
		}
	}
}

// end returns the longest wait.
func (w *waits) end() (time.Duration, error) {
	close(w.stop)
	err := <-w.done
	_ = w.conn.Close()
	return w.longest, err
}

// readTo reads replies up to and including the reply to ECHO mark. It returns the number of bytes
// read.
func readTo(conn io.Reader, mark string) (total int64, err error) {
	buf, tail, end := make([]byte, 1<<20), []byte(nil), []byte(mark+"\r\n")
	for !bytes.HasSuffix(tail, end) {
		got, err := conn.Read(buf)
		if err != nil {
			return total, err
		}
		total += int64(got)
		tail = append(tail, buf[max(0, got-len(end)):got]...)
		tail = tail[max(0, len(tail)-len(end)):]
	}
	return total, nil
}

// resetPeak resets the process's peak resident memory to its current resident memory.
func (u usage) resetPeak() error {
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", int(u)), []byte("5"), 0)
}

// peak returns the largest resident memory in bytes.
func (u usage) peak() (int64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", int(u)))
	return numberAfter(string(text), "\nVmHWM:") << 10, err
}

// cost returns the process's CPU time and its peak of resident memory.
func (u usage) cost() (time.Duration, int64, error) {
	cpu, failed := u.cpu()
	peak, err := u.peak()
	return cpu, peak, cmp.Or(failed, err)
}
