//go:build linux

package packaging

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

// user is the user of the image's process.
const user = "65532:65532"

// network is a bridge of this machine, with containers.
type network struct {
	t      *testing.T
	bridge string
	prefix string // first part of the addresses, for example "10.78.3."
	names  map[string]string
	next   int
	moving sync.Mutex // guards container.ip, which clients read while a container gets a new address
	open   bool       // containers have a default route, without which 0.1.0 finds no address
}

var networks struct {
	sync.Mutex
	made int
}

func newNetwork(t *testing.T) *network {
	t.Helper()
	networks.Lock()
	networks.made++
	number := networks.made
	networks.Unlock()
	n := &network{
		t: t, bridge: fmt.Sprintf("sdp%d-%d", os.Getpid(), number), prefix: fmt.Sprintf("10.78.%d.", number),
		names: map[string]string{}, next: 10,
	}
	n.ip("link", "add", n.bridge, "type", "bridge")
	t.Cleanup(func() { _ = exec.Command("ip", "link", "del", n.bridge).Run() })
	n.ip("addr", "add", n.prefix+"1/24", "dev", n.bridge)
	n.ip("link", "set", n.bridge, "up")
	return n
}

func (n *network) ip(words ...string) {
	n.t.Helper()
	if out, err := exec.Command("ip", words...).CombinedOutput(); err != nil {
		missing(n.t, fmt.Sprintf("ip %s: %v: %s", strings.Join(words, " "), err, out))
	}
}

// container is a process with its own directory and address. It can resolve the names of the other
// containers, and sees nothing else of this machine.
type container struct {
	n     *network
	name  string
	space string // network namespace
	ip    string
	root  string
	env   map[string]string
	image *image

	cmd *suite.Process
}

// add makes a container with an empty volume /data.
func (n *network) add(name string, env map[string]string) *container {
	n.t.Helper()
	dir, err := scratch()
	if err != nil {
		n.t.Fatal(err)
	}
	c := &container{n: n, name: name, root: filepath.Join(dir, n.bridge+"-"+name), env: env}
	for _, path := range []string{"data", "etc", "certs", "proc"} {
		if err := os.MkdirAll(filepath.Join(c.root, path), 0o755); err != nil {
			n.t.Fatal(err)
		}
	}
	if out, err := exec.Command("chown", user, filepath.Join(c.root, "data")).CombinedOutput(); err != nil {
		n.t.Fatalf("%v: %s", err, out)
	}
	c.connect()
	n.t.Cleanup(func() {
		var health []byte
		if n.t.Failed() && c.cmd != nil {
			health, _ = c.command(c.image.health...).CombinedOutput()
		}
		c.kill() // the container must end before its log is read
		if n.t.Failed() && c.cmd != nil {
			n.t.Logf("%s says %sand has logged\n%s", c.name, health, c.cmd.Log)
		}
	})
	return c
}

// connect gives the container a new address.
func (c *container) connect() {
	c.n.t.Helper()
	c.n.next++
	c.n.moving.Lock()
	c.ip = c.n.prefix + fmt.Sprint(c.n.next)
	c.n.moving.Unlock()
	c.space = fmt.Sprintf("%s-%d", c.n.bridge, c.n.next)
	port := fmt.Sprintf("v%s.%d", strings.TrimPrefix(c.n.bridge, "sdp"), c.n.next)
	c.n.ip("netns", "add", c.space)
	space := c.space
	c.n.t.Cleanup(func() { _ = exec.Command("ip", "netns", "del", space).Run() })
	c.n.ip("link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", c.space)
	c.n.ip("link", "set", port, "master", c.n.bridge, "up")
	c.n.ip("-n", c.space, "addr", "add", c.ip+"/24", "dev", "eth0")
	c.n.ip("-n", c.space, "link", "set", "eth0", "up")
	c.n.ip("-n", c.space, "link", "set", "lo", "up")
	if c.n.open {
		c.n.ip("-n", c.space, "route", "add", "default", "via", c.n.prefix+"1")
	}
}

// address returns the address of a port of the container. It is safe from any goroutine.
func (c *container) address(port string) string {
	c.n.moving.Lock()
	defer c.n.moving.Unlock()
	return net.JoinHostPort(c.ip, port)
}

// call defines a name for this container in all others, as DNS would.
func (c *container) call(name string) { c.n.names[name] = c.ip }

// command returns a command that runs in the container.
func (c *container) command(words ...string) *exec.Cmd {
	c.n.t.Helper()
	hosts := "127.0.0.1 localhost\n"
	for name, ip := range c.n.names {
		hosts += ip + " " + name + "\n"
	}
	for _, other := range c.n.roots() {
		if err := os.WriteFile(filepath.Join(other, "etc", "hosts"), []byte(hosts), 0o644); err != nil {
			c.n.t.Fatal(err)
		}
	}
	proc := filepath.Join(c.root, "proc")
	line := []string{"netns", "exec", c.space, "sh", "-c", `mount -t proc proc "$0" && exec env -i "$@"`, proc} // a private mount
	for _, from := range []map[string]string{c.image.env, c.env} {
		for name, value := range from {
			line = append(line, name+"="+value)
		}
	}
	line = append(line, "/usr/sbin/chroot", "--userspec="+user, c.root)
	return exec.Command("ip", append(line, words...)...)
}

func (n *network) roots() []string {
	dir, err := scratch()
	if err != nil {
		n.t.Fatal(err)
	}
	all, _ := filepath.Glob(filepath.Join(dir, n.bridge+"-*"))
	return all
}

// start runs the container's image.
func (c *container) start(im *image) {
	c.n.t.Helper()
	c.image = im
	program := filepath.Join(c.root, "streamd")
	_ = os.Remove(program)
	if err := os.Link(im.program, program); err != nil {
		c.n.t.Fatal(err)
	}
	c.cmd = suite.Start(c.n.t, c.command(im.entrypoint...))
}

// stop stops the container as a container engine does, and returns its log.
func (c *container) stop() string {
	c.n.t.Helper()
	if code := c.cmd.Stop(syscall.SIGTERM); code != 0 {
		c.n.t.Errorf("%s ended with exit code %d:\n%s", c.name, code, c.cmd.Log)
	}
	return c.cmd.Log.String()
}

func (c *container) kill() {
	if c.cmd != nil {
		c.cmd.Kill()
	}
}

// healthy runs the image's health check.
func (c *container) healthy() bool {
	out, err := c.command(c.image.health...).CombinedOutput()
	if err != nil && !slices.Contains([]int{1, 4}, exitCode(err)) {
		c.n.t.Errorf("health check of %s: %v: %s", c.name, err, out)
	}
	return err == nil
}

func exitCode(err error) int {
	if ended, ok := err.(*exec.ExitError); ok {
		return ended.ExitCode()
	}
	return -1
}

// probe sends an HTTP request, as a kubelet does from outside.
func (c *container) probe(path, port string) (status int, body string) {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	reply, err := client.Get("http://" + c.ip + ":" + port + path)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = reply.Body.Close() }()
	text, _ := io.ReadAll(reply.Body) // only the status matters
	return reply.StatusCode, string(text)
}
