//go:build linux

package torture

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/tests/suite"
)

// fabric is a network of this test alone: hosts at a bridge, which drops what it is told to drop.
type fabric struct {
	name   string
	hub    *host
	client *host
	hosts  []*host
}

// host is a network namespace with one address. Its processes reach the other hosts of the fabric and nothing else.
type host struct {
	space string // the namespace
	port  string // of the bridge that it is at
	ip    string
	fd    int
}

var fabrics atomic.Int64

// newFabric makes one of n hosts besides the client's, which is removed with the test.
func newFabric(t testing.TB, n int) *fabric {
	t.Helper()
	f := &fabric{name: fmt.Sprintf("%s%d-%d", prefix, os.Getpid(), fabrics.Add(1))}
	t.Cleanup(f.remove)
	f.hub = f.add(t, "hub", "")
	if _, err := run("link add name hub type bridge\nlink set hub up\n", "ip", "-n", f.hub.space, "-batch", "-"); err != nil {
		t.Fatal(err)
	}
	f.client = f.add(t, "c", "10.77.0.100")
	for i := 1; i <= n; i++ {
		f.hosts = append(f.hosts, f.add(t, fmt.Sprint(i), fmt.Sprintf("10.77.0.%d", i)))
	}
	if err := f.rules(nil); err != nil {
		suite.Missing(t, fmt.Sprintf("nft cannot filter here: %v", err))
	}
	return f
}

func (f *fabric) add(t testing.TB, name, ip string) *host {
	t.Helper()
	h := &host{space: f.name + "-" + name, port: "p" + name, ip: ip}
	if _, err := run("", "ip", "netns", "add", h.space); err != nil {
		suite.Missing(t, fmt.Sprintf("network namespaces cannot be made here: %v", err))
	}
	fd, err := unix.Open(filepath.Join("/run/netns", h.space), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(fd) })
	h.fd = fd
	if ip == "" {
		return h
	}
	_, err = run("", "ip", "link", "add", h.port, "netns", f.hub.space, "type", "veth", "peer", "name", "eth0", "netns", h.space)
	if err == nil {
		_, err = run(fmt.Sprintf("link set %s master hub\nlink set %s up\n", h.port, h.port), "ip", "-n", f.hub.space, "-batch", "-")
	}
	if err == nil {
		_, err = run(fmt.Sprintf("link set lo up\naddr add %s/24 dev eth0\nlink set eth0 up\n", ip), "ip", "-n", h.space, "-batch", "-")
	}
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// remove deletes the namespaces, and with them the interfaces.
func (f *fabric) remove() {
	spaces, _ := filepath.Glob("/run/netns/" + f.name + "-*")
	for _, path := range spaces {
		_, _ = run("", "ip", "netns", "del", filepath.Base(path))
	}
}

// inside calls fn on a thread that is in the host's namespace: sockets and processes that it makes are the host's.
func (h *host) inside(fn func() error) error {
	runtime.LockOSThread()
	home, err := unix.Open("/proc/thread-self/ns/net", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(home) }()
	if err := unix.Setns(h.fd, unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter namespace %s: %w", h.space, err)
	}
	err = fn()
	if back := unix.Setns(home, unix.CLONE_NEWNET); back != nil {
		return fmt.Errorf("leave namespace %s: %w", h.space, back) // the thread stays locked, so it ends with its goroutine
	}
	runtime.UnlockOSThread()
	return err
}

// dial connects from the host.
func (h *host) dial(ctx context.Context, addr string) (c net.Conn, err error) {
	d := net.Dialer{Timeout: time.Second, KeepAlive: -1}
	inside := h.inside(func() error {
		c, err = d.DialContext(ctx, "tcp", addr)
		return nil
	})
	if inside != nil {
		return nil, inside
	}
	return c, err
}

// rule is what the bridge does with frames on their way from one host to another.
type rule struct {
	from, to *host
	verdict  string // "drop", or that after a condition
}

// cut keeps everything from getting from a to b.
func cut(a, b *host) rule { return rule{a, b, "drop"} }

// rules replaces all rules of the bridge at one instant.
func (f *fabric) rules(list []rule) error {
	var b strings.Builder
	b.WriteString("table bridge torture\ndelete table bridge torture\ntable bridge torture {\nchain between {\ntype filter hook forward priority 0;\n")
	for _, r := range list {
		fmt.Fprintf(&b, "iifname %q oifname %q %s;\n", r.from.port, r.to.port, r.verdict)
	}
	b.WriteString("}\n}\n")
	return f.hub.nft(b.String())
}

// reset makes every connection of h with other hosts of the fabric break at its next packet, for a moment.
func (f *fabric) reset(h *host, d time.Duration) error {
	text := "table inet torture\ndelete table inet torture\n"
	var others []string
	for _, o := range f.hosts {
		if o != h {
			others = append(others, o.ip)
		}
	}
	err := h.nft(text + fmt.Sprintf("table inet torture {\nchain in {\ntype filter hook input priority 0;\n"+
		"ip saddr { %s } meta l4proto tcp reject with tcp reset;\n}\n}\n", strings.Join(others, ", ")))
	wait(d)
	if end := h.nft(text); err == nil {
		err = end
	}
	return err
}

func (h *host) nft(text string) error {
	return h.inside(func() error {
		_, err := run(text, "nft", "-f", "-")
		return err
	})
}
