package bench

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// flags returns the arguments of the process that runs Serve: see `streamd bench floor`.
func (f Floor) flags() []string {
	return []string{
		"bench", "floor", "--port", strconv.Itoa(f.Port), "--request", strconv.Itoa(f.Request),
		"--reply", strconv.Itoa(f.Reply), "--log", f.Log,
		"--always=" + strconv.FormatBool(f.Always),
	}
}

// floorServer is a running minimal server. Only one thread uses it.
type floorServer struct {
	Floor
	epoll, listener, log int
	have                 map[int]int // bytes of an incomplete request, by connection
	in, out              []byte
	owed                 []int // connections to answer; replies[i] is the reply count for owed[i]
	replies              []int
	logged               int // bytes to log in this round
}

// Serve runs the server until its process ends.
func (f Floor) Serve() error {
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(f.Port)))
	if err != nil {
		return err
	}
	defer func() { _ = l.Close() }()
	socket, err := l.(*net.TCPListener).File()
	if err != nil {
		return err
	}
	defer func() { _ = socket.Close() }() // keeps the garbage collector from closing the socket
	s := floorServer{
		Floor:    f,
		listener: int(socket.Fd()),
		log:      -1,
		have:     map[int]int{},
		in:       make([]byte, readRoom),
		out:      make([]byte, readRoom),
	}
	if f.Log != "" {
		file, err := os.OpenFile(f.Log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }()
		s.log = int(file.Fd())
		if !f.Always {
			go func() {
				for range time.Tick(time.Second) {
					_ = unix.Fdatasync(s.log)
				}
			}()
		}
	}
	if s.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return err
	}
	runtime.LockOSThread()
	return errors.Join(s.watch(s.listener), s.run())
}

func (s *floorServer) watch(fd int) error {
	return unix.EpollCtl(s.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(fd)})
}

// run does the work of any server's loop: wait, read, write the log, sync it, reply.
func (s *floorServer) run() error {
	events := make([]unix.EpollEvent, maxEvents)
	for {
		n, err := rawWait(s.epoll, events, -1)
		if err != nil && err != unix.EINTR {
			return err
		}
		s.owed, s.replies, s.logged = s.owed[:0], s.replies[:0], 0
		for _, ev := range events[:max(n, 0)] {
			if err := s.ready(int(ev.Fd)); err != nil {
				return err
			}
		}
		if err := s.keep(); err != nil {
			return err
		}
		for i, fd := range s.owed {
			s.send(fd, s.replies[i]*s.Reply)
		}
	}
}

func (s *floorServer) ready(fd int) error {
	if fd == s.listener {
		conn, _, err := unix.Accept4(fd, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
		if err != nil {
			return err
		}
		_ = unix.SetsockoptInt(conn, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1) // as every server does
		return s.watch(conn)
	}
	n, err := rawRead(fd, s.in)
	if err == unix.EAGAIN || err == unix.EINTR {
		return nil
	}
	if n <= 0 {
		delete(s.have, fd)
		return unix.Close(fd)
	}
	have := s.have[fd] + n
	s.have[fd] = have % s.Request
	if whole := have / s.Request; whole > 0 {
		s.owed, s.replies = append(s.owed, fd), append(s.replies, whole)
		s.logged += whole * s.Request
	}
	return nil
}

// keep writes as many bytes to the log as the requests of this round had.
func (s *floorServer) keep() error {
	if s.log < 0 || s.logged == 0 {
		return nil
	}
	for s.logged > len(s.in) {
		s.in = append(s.in, s.in...)
	}
	if _, err := rawWrite(s.log, s.in[:s.logged]); err != nil {
		return err
	}
	if s.Always {
		return unix.Fdatasync(s.log)
	}
	return nil
}

// send sends replies. It waits for a slow client, because every client eventually reads the replies
// that it has requested.
func (s *floorServer) send(fd, bytes int) {
	for bytes > 0 {
		n, err := rawWrite(fd, s.out[:min(bytes, len(s.out))])
		if err == unix.EAGAIN {
			polls := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}
			_, _ = unix.Poll(polls, -1)
			continue
		}
		if err != nil && err != unix.EINTR {
			return // the client has gone, which the next read reports
		}
		bytes -= max(n, 0)
	}
}

// floor measures the floor of the row.
func (r *runner) floor(row Row, x exchange) (result Result, err error) {
	server, err := r.host.Start(r.ctx, Launch{
		Program: Program{Name: "floor", Path: r.Own.Path},
		foreign: func(port int, dir string) []string {
			f := Floor{Port: port, Request: x.Request, Reply: x.Reply, Always: row.Durability == Always}
			if row.writes() {
				f.Log = filepath.Join(dir, "log")
			}
			return f.flags()
		},
	})
	if err != nil {
		return result, err
	}
	defer server.Stop()
	t := server.Target
	spec, err := Complete(row.Spec)
	if err != nil {
		return result, err
	}
	m := newMeter(t, spec, nil)
	scripts := make([]script, spec.Conns)
	for i := range scripts {
		scripts[i] = &floorConn{
			meter:  m,
			batch:  make([]byte, spec.Pipeline*x.Request),
			expect: spec.Pipeline * x.Reply,
			ops:    int64(spec.Pipeline),
		}
	}
	e, err := newEngine(t, m, scripts, spec.Stall)
	if err != nil {
		return result, err
	}
	defer e.close()
	err = e.run(r.ctx)
	result = Result{Spec: spec, Target: t.Name}
	m.fill(&result)
	return result, err
}
