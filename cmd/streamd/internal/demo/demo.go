// Package demo runs a cluster of three child processes.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/clusterctl"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
)

const (
	demoPeerOffset = 10000
	demoHTTPOffset = 1000
	// demoStandaloneOffset is no round number, which the --port of a second demo is likely to add.
	demoStandaloneOffset = 650
	// demoUp bounds the wait for the cluster, demoDown that for a node to end before it is killed.
	demoUp   = time.Minute
	demoDown = 15 * time.Second
	// demoPoll is the pause between two questions whether the cluster is up.
	demoPoll = 100 * time.Millisecond
	// demoRevive is how long a node that ended stays away.
	demoRevive = time.Second
	// demoLogTail is how much of a node's log is shown when it fails.
	demoLogTail = 1000
)

// Cluster is a cluster of child processes.
type Cluster struct {
	Dir          string
	Port, Shards int
	Attributes   *syscall.SysProcAttr // of the processes

	program string
	made    atomic.Bool // there is a cluster, of this run or an earlier one

	mu  sync.Mutex // guards Out
	Out io.Writer
}

func (d *Cluster) say(format string, values ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, _ = fmt.Fprintf(d.Out, format+"\n", values...)
}

func demoNames() []string { return []string{"a", "b", "c"} }

// demoNode is one of the processes.
type demoNode struct {
	name, addr string
	data       string // directory
	logFile    string
	args       []string
	demo       *Cluster
	away       atomic.Bool // it has ended by itself, and is not started again as long as it has data

	standalonePort int
	hasStandalone  atomic.Bool // standalonePort was free at the node's last start

	mu  sync.Mutex // guards cmd: the goroutine that revives it and the one that ends it
	cmd *exec.Cmd
}

// Run starts the nodes and ends them at a signal.
func (d *Cluster) Run(signals <-chan os.Signal) (err error) {
	if d.Port < 1 || d.Port+2+demoPeerOffset > 65535 {
		return cli.Usagef("--port must be between 1 and %d", 65535-demoPeerOffset-2)
	}
	if d.program, err = os.Executable(); err != nil {
		return err
	}
	if err := d.free(); err != nil {
		return err
	}
	if err := d.prepare(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	nodes := d.nodes()
	d.made.Store(slices.ContainsFunc(nodes, (*demoNode).hasData))
	failed := make(chan error, len(nodes))
	var running sync.WaitGroup
	for _, n := range nodes {
		running.Go(func() {
			if err := n.keep(ctx); err != nil {
				failed <- err
			}
		})
	}
	up := make(chan error, 1)
	go func() { up <- d.await(ctx, nodes) }()
	for waiting := true; waiting; {
		select {
		case err = <-up:
			up, waiting = nil, err == nil
		case err = <-failed:
			waiting = false
		case <-signals:
			waiting = false
		}
	}
	cancel()
	running.Wait()
	if err == nil {
		d.say("all nodes have ended; the data is in %s", d.Dir)
	}
	return err
}

// free finds out whether all ports can be had: nodes of another demo would answer in place of these.
func (d *Cluster) free() error {
	for i := range demoNames() {
		for _, port := range []int{d.Port + i, d.Port + i + demoHTTPOffset, d.Port + i + demoPeerOffset} {
			if err := tryPort(port); err != nil {
				return err
			}
		}
	}
	return nil
}

// tryPort returns an error if a node could not listen at a port.
func tryPort(port int) error {
	listener, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if err != nil {
		return err
	}
	return listener.Close()
}

func (d *Cluster) certs() string { return filepath.Join(d.Dir, "certs") }

// prepare makes the directories and, the first time, the certificates.
func (d *Cluster) prepare() error {
	for _, name := range demoNames() {
		if err := os.MkdirAll(filepath.Join(d.Dir, name), 0o700); err != nil {
			return err
		}
		file := filepath.Join(d.certs(), name+".crt")
		if _, err := os.Lstat(file); err == nil {
			continue
		}
		if err := (&clusterctl.Certs{Nodes: []string{name}}).Make(d.certs(), "demo", time.Now()); err != nil {
			return err
		}
	}
	return nil
}

func (d *Cluster) nodes() []*demoNode {
	var nodes []*demoNode
	var peers []string
	for i, name := range demoNames() {
		peers = append(peers, fmt.Sprintf("%s=127.0.0.1:%d", name, d.Port+i+demoPeerOffset))
	}
	for i, name := range demoNames() {
		port := strconv.Itoa(d.Port + i)
		args := append([]string{
			"--cluster", "--cluster-name", name, "--peers", strings.Join(peers, ","), "--bind", "127.0.0.1", "--port", port,
			"--cluster-port", strconv.Itoa(d.Port + i + demoPeerOffset), "--http-port", strconv.Itoa(d.Port + i + demoHTTPOffset), "--dir", filepath.Join(d.Dir, name, "data"),
			"--shards", strconv.Itoa(d.Shards),
		}, clusterctl.CertFlags(d.certs(), name)...)
		nodes = append(nodes, &demoNode{
			name: name, addr: net.JoinHostPort("127.0.0.1", port), data: filepath.Join(d.Dir, name, "data"),
			logFile: filepath.Join(d.Dir, name, "log"), args: args, demo: d,
			standalonePort: d.Port + i + demoStandaloneOffset,
		})
	}
	return nodes
}

// keep has the node run until ctx ends, and starts it again when it was ended from outside. A node that gives up by itself is an error
// before there is a cluster; later, when it was removed from the cluster for example, it stays away until its data is removed.
func (n *demoNode) keep(ctx context.Context) error {
	// The kernel ends the process when the thread that started it ends, which a locked one does with this goroutine.
	runtime.LockOSThread()
	for {
		if err := n.start(); err != nil {
			return err
		}
		stop := context.AfterFunc(ctx, n.end)
		_ = n.cmd.Wait() // how it ended is in its ProcessState too
		stop()
		if ctx.Err() != nil {
			return nil
		}
		if status, _ := n.cmd.ProcessState.Sys().(syscall.WaitStatus); status.Exited() && status.ExitStatus() != 0 {
			err := fmt.Errorf("node %s has ended by itself (%s); its log, %s, ends with\n%s", n.name, n.cmd.ProcessState, n.logFile, tail(n.logFile))
			if !n.demo.made.Load() || !n.hasData() {
				return err
			}
			n.demo.say("%v\nRemove %s to have it begin anew.", err, n.data)
			n.away.Store(true)
			for n.hasData() && pause(ctx, demoRevive) {
			}
			n.away.Store(false)
		} else {
			n.demo.say("node %s was ended (%s); it is started again", n.name, n.cmd.ProcessState)
		}
		if !pause(ctx, demoRevive) {
			return nil
		}
	}
}

func (n *demoNode) hasData() bool {
	_, err := os.Stat(n.data)
	return err == nil
}

// pause tells whether ctx goes on after a while.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func (n *demoNode) start() error {
	log, err := os.OpenFile(n.logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the process has its own
	cmd := exec.Command(n.demo.program, n.args...)
	err = tryPort(n.standalonePort)
	n.hasStandalone.Store(err == nil)
	if err == nil {
		cmd.Args = append(cmd.Args, "--standalone-port", strconv.Itoa(n.standalonePort))
	} else {
		n.demo.say("node %s runs without standalone-port: %v", n.name, err)
	}
	cmd.Stdout, cmd.Stderr = log, log
	for _, variable := range os.Environ() {
		if !strings.HasPrefix(variable, "STREAMD_") { // they are settings, of one server
			cmd.Env = append(cmd.Env, variable)
		}
	}
	cmd.SysProcAttr = n.demo.Attributes
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cmd = cmd
	return cmd.Start()
}

// end asks the process to end, and kills it if it does not.
func (n *demoNode) end() {
	n.mu.Lock()
	process := n.cmd.Process
	n.mu.Unlock()
	_ = process.Signal(syscall.SIGTERM) // it may have ended already
	time.AfterFunc(demoDown, func() { _ = process.Kill() })
}

func (n *demoNode) pid() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cmd.Process.Pid
}

// await tells the user when all nodes that have not given up say that the cluster is up.
func (d *Cluster) await(ctx context.Context, nodes []*demoNode) error {
	ctx, cancel := context.WithTimeout(ctx, demoUp)
	defer cancel()
	for {
		left := slices.DeleteFunc(slices.Clone(nodes), func(n *demoNode) bool { return n.away.Load() })
		if len(left) == 0 {
			return errors.New("all nodes have ended by themselves")
		}
		late := slices.IndexFunc(left, func(n *demoNode) bool { return !clusterUp(ctx, n.addr, len(left)) })
		if late < 0 {
			d.made.Store(true)
			d.banner(left)
			return nil
		}
		if n := left[late]; !pause(ctx, demoPoll) {
			return fmt.Errorf("node %s has not said for %s that the cluster is up; its log, %s, ends with\n%s", n.name, demoUp, n.logFile, tail(n.logFile))
		}
	}
}

// clusterUp asks one node. It knows of more nodes than are left if one that gave up was not removed from the cluster.
func clusterUp(ctx context.Context, addr string, left int) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	s, err := clusterctl.Status(connect.Endpoint{}.Conn(ctx, addr)) // cancel closes it
	return err == nil && s.State == "ok" && len(s.Nodes) >= left
}

func (d *Cluster) banner(nodes []*demoNode) {
	lines := append([]string{"the cluster is up"}, standaloneLines(nodes)...)
	for _, n := range nodes {
		lines = append(lines, fmt.Sprintf("  %s  %s  process %d  log %s", n.name, n.addr, n.pid(), n.logFile))
	}
	_, port, _ := net.SplitHostPort(nodes[0].addr)
	first, _ := strconv.Atoi(port)
	d.say("%s\nconsole  http://127.0.0.1:%d/\ntry\n  redis-cli -c -p %s XADD orders '*' item book\n  streamd cluster status --addr %s\n  curl http://127.0.0.1:%d/metrics\n  kill -9 %d\nCtrl-C ends all of them",
		strings.Join(lines, "\n"), first+demoHTTPOffset, port, nodes[0].addr, first+demoHTTPOffset, nodes[0].pid())
}

// standaloneLines returns the part of the banner about standalone-port. Its example uses the last
// node, because the banner suggests killing the first.
func standaloneLines(nodes []*demoNode) []string {
	var addrs []string
	port := ""
	for _, n := range nodes {
		if n.hasStandalone.Load() {
			port = strconv.Itoa(n.standalonePort)
			addrs = append(addrs, net.JoinHostPort("127.0.0.1", port))
		}
	}
	if addrs == nil {
		return nil
	}
	return []string{
		"any client sees one Redis at " + strings.Join(addrs, " or "),
		"  redis-cli -p " + port + " XADD orders '*' item book",
		"nodes, for cluster clients",
	}
}

// tail is the end of a log file.
func tail(file string) string {
	b, err := os.ReadFile(file)
	if err != nil {
		return err.Error()
	}
	if len(b) > demoLogTail {
		b = b[len(b)-demoLogTail:]
		if at := strings.IndexByte(string(b), '\n'); at >= 0 {
			b = b[at+1:]
		}
	}
	return strings.TrimRight(string(b), "\n")
}
