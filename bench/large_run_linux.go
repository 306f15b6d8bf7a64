package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"strconv"
	"strings"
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

// largeRun runs the tasks of a scene on one server.
type largeRun struct {
	ctx    context.Context
	host   *Host
	server *Server
	quick  bool
	p      *pipe
	tell   func(string)
	due    time.Time // when the delayed entries of the scene fall due; zero if it has none
}

// many returns n, or about a thousandth of it in a quick run.
func (r *largeRun) many(n int) int {
	if r.quick {
		return min(n, 20+n/1000)
	}
	return n
}

// large measures all selected tasks, on each program that supports them.
func (o ScaleOptions) large(ctx context.Context, host *Host, report *ScaleReport) error {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(largeProcs))
	for _, s := range scenes() {
		last := -1
		for i, t := range s.tasks {
			if o.Only == nil || o.Only(t.name) {
				last = i
			}
		}
		if last < 0 {
			continue
		}
		for _, program := range append([]Program{o.Own}, o.Others...) {
			if s.own && program != o.Own {
				continue
			}
			if err := o.scene(ctx, host, s.tasks[:last+1], s.fill, program, report); err != nil {
				return err
			}
		}
	}
	return nil
}

// largeProcs is the GOMAXPROCS of this process. It is high enough that the measuring goroutine need
// not wait for the goroutines that generate load.
const largeProcs = 8

func (o ScaleOptions) scene(ctx context.Context, host *Host, tasks []task, fill func(*largeRun) error, program Program, report *ScaleReport) error {
	r := &largeRun{ctx: ctx, host: host, quick: o.Quick}
	r.tell = func(what string) {
		if o.Progress != nil {
			o.Progress(Progress{Target: program.Name, Phase: what})
		}
	}
	dir, err := host.DataDir()
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // the host's Close removes the rest
	if err := r.launch(Launch{Program: program, Durability: EverySec, Dir: dir}); err != nil {
		return err
	}
	defer func() { r.close() }()
	r.tell("fill")
	if err := fill(r); err != nil {
		return errors.Join(ctx.Err(), err)
	}
	for _, t := range tasks {
		if o.Only != nil && !o.Only(t.name) {
			continue
		}
		r.tell(t.name)
		row, err := r.task(t)
		if err != nil {
			return fmt.Errorf("%s: %s: %w", program.Name, t.name, errors.Join(ctx.Err(), err, r.server.Alive()))
		}
		report.Large = append(report.Large, row)
	}
	return nil
}

func (r *largeRun) launch(l Launch) (err error) {
	if r.server, err = r.host.Start(r.ctx, l); err == nil {
		r.p, err = dialPipe(r.server.Addr)
	}
	return err
}

func (r *largeRun) close() {
	if r.p != nil {
		_ = r.p.conn.Close()
	}
	if r.server != nil {
		r.server.Stop()
	}
}

// task measures one task.
func (r *largeRun) task(t task) (row LargeRow, err error) {
	a, err := dialAdmin(r.server.Target)
	if err != nil {
		return row, err
	}
	err = a.idle()
	a.close()
	if err != nil {
		return row, err
	}
	row = LargeRow{Name: t.name, Server: r.server.Program.Name, Most: t.most}
	if row.Before, err = usage(r.server.PID).rss(); err != nil {
		return row, err
	}
	if t.start {
		l := r.server.Launch
		r.close()
		if err := r.launch(l); err != nil {
			return row, err
		}
		row.Took = r.server.Ready
	} else if err := usage(r.server.PID).resetPeak(); err != nil {
		return row, err
	}
	stop := context.AfterFunc(r.ctx, r.server.Stop) // ends every wait for a reply
	defer stop()
	before := time.Duration(0)
	if !t.start {
		if before, err = usage(r.server.PID).cpu(); err != nil {
			return row, err
		}
	}
	w, err := watchWaits(r.server.Addr)
	if err != nil {
		return row, err
	}
	began := time.Now()
	if r.due.After(began) {
		began = r.due // the server has nothing to do until then
	}
	if t.do != nil {
		var refused refusedTask
		if err := t.do(r); errors.As(err, &refused) {
			row.Refused = string(refused)
		} else if err != nil {
			_, _ = w.end()
			return row, err
		}
		row.Took = time.Since(began)
	}
	time.Sleep(r.after())
	if row.Waited, err = w.end(); err != nil {
		return row, err
	}
	after, err := usage(r.server.PID).cpu()
	if err != nil {
		return row, err
	}
	row.CPU = after - before
	row.Peak, err = usage(r.server.PID).peak()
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
	if err != nil {
		return 0, err
	}
	_, after, _ := strings.Cut(string(text), "\nVmHWM:")
	fields := strings.Fields(after)
	if len(fields) == 0 {
		return 0, fmt.Errorf("process %d has no VmHWM", int(u))
	}
	kib, err := strconv.ParseInt(fields[0], 10, 64)
	return kib << 10, err
}
