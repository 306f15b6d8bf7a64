package kit

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// StartStandaloneTrio starts three nodes with a standalone-port, and waits until all vote.
func StartStandaloneTrio(t *testing.T, path string, args ...string) *Trio {
	t.Helper()
	c := StartEach(t, path, func() []string {
		return append([]string{"--standalone-port", FreePort(t), "--http-port", FreePort(t)}, args...)
	})
	c.AwaitVoters()
	return c
}

// StandaloneAddr returns the address of a server's standalone-port.
func (p *Process) StandaloneAddr() string {
	return net.JoinHostPort("127.0.0.1", p.Args[slices.Index(p.Args, "--standalone-port")+1])
}

// AwaitVoters is Whole for any number of shards.
func (c *Trio) AwaitVoters() {
	c.T.Helper()
	args := c.Nodes[0].Args
	at := slices.Index(args, "--cluster-shards")
	if at < 0 {
		c.Whole()
		return
	}
	c.Spread(Must[int](c.T)(strconv.Atoi(args[at+1])))
}

// balancerRules are those of docs/one-address.md.
const balancerRules = `defaults
  mode tcp
  timeout connect 1s
  timeout client 24d
  timeout server 24d
  option redispatch 1
  option tcpka
listen streamd
  bind %s
  balance roundrobin
  option httpchk GET /livez
  default-server inter 1s fall 2 rise 1 on-marked-down shutdown-sessions
`

// relayRules are the head of its second part.
const relayRules = `backend relays
  option tcp-check
  tcp-check send PING\r\n
  tcp-check expect rstring ^[-+]
  default-server inter 1s fall 2 rise 1
`

// Balance starts HAProxy before the standalone ports of the nodes, and returns its address.
func (c *Trio) Balance() string { return c.balance("check") }

// BalanceUnchecked is Balance without the health checks, which MONITOR and CLIENT LIST would show.
func (c *Trio) BalanceUnchecked() string { return c.balance("no-check") }

func (c *Trio) balance(check string) string {
	t := c.T
	t.Helper()
	addr, file := FreeAddr(t), filepath.Join(t.TempDir(), "haproxy.cfg")
	text := fmt.Appendf(nil, balancerRules, addr)
	text = fmt.Appendf(text, "  acl all_live nbsrv(streamd) eq %d\n", len(c.Nodes))
	text = fmt.Appendf(text, "  acl some_fail nbsrv(relays) lt %d\n", len(c.Nodes))
	relays := []byte(relayRules)
	for i, p := range c.Nodes {
		httpPort := p.Args[slices.Index(p.Args, "--http-port")+1]
		text = fmt.Appendf(text, "  server %c %s %s port %s\n", 'a'+i, p.StandaloneAddr(), check, httpPort)
		text = fmt.Appendf(text, "  use-server %c if all_live some_fail { srv_is_up(relays/%[1]c) }\n", 'a'+i)
		relays = fmt.Appendf(relays, "  server %c %s %s\n", 'a'+i, p.StandaloneAddr(), check)
	}
	text = append(text, relays...)
	Equal(t, "error", os.WriteFile(file, text, 0o600), nil)
	cmd := exec.Command(suite.Tool(t, "haproxy"), "-db", "-n", "400", "-f", file)
	cmd.SysProcAttr = EndsWithTest(syscall.SysProcAttr{})
	proxy := suite.Start(t, cmd)
	t.Cleanup(func() {
		proxy.Kill()
		if t.Failed() {
			t.Log(proxy.Log)
		}
	})
	Until(t, "HAProxy listens", func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
	return addr
}
