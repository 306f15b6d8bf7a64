package clients

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/goredis"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// secureUser makes a user who may only use streams of jobs.
var secureUser = []string{
	"ACL", "SETUSER", "worker", "on", ">secret", "~jobs:*", "+@stream",
	"+@connection", "+command", "+info", "+cluster|slots", "+cluster|info",
	"+cluster|shards", "+cluster|nodes", "+acl|whoami",
}

// secureClients returns programs that do the same work with different libraries, over TLS and as
// the user of secureUser.
func secureClients(t *testing.T, certs *kit.Certificates) map[string][]string {
	clients := map[string][]string{}
	if exec.Command(kit.DebianPython, "-c", "import redis").Run() == nil {
		clients["redis-py"] = []string{kit.DebianPython, "../python/secure.py", certs.Path("ca.crt"), "jobs:redis-py"}
	}
	if node := kit.NeedNodeClients(t); node != "" {
		for _, library := range []string{"ioredis", "node-redis"} {
			clients[library] = []string{node, "../node/secure.js", library, certs.Path("ca.crt"), "jobs:" + library}
		}
	}
	return clients
}

// TestSecureClients: common libraries can connect with TLS and a restricted user to a server that
// requires no client certificate.
func TestSecureClients(t *testing.T) {
	t.Parallel()
	certs := kit.NewCertificates(t)
	addr := kit.FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	p := kit.StartStreamd(t, kit.Binary, append(certs.Flags(port), "--tls-auth-clients", "no")...)
	p.Client().Want("+OK", secureUser...)
	cli := kit.Tool(t, "redis-cli")
	got := kit.RunTool(t, "", cli, "-p", port, "--tls", "--cacert", certs.Path("ca.crt"),
		"--user", "worker", "--pass", "secret", "--no-auth-warning", "XADD", "jobs:cli", "1-1", "a", "b")
	kit.Equal(t, "redis-cli", got, "1-1\n")
	playSecure(t, certs, []string{addr}, nil, goredis.Client(p, 3, func(o *redis.Options) {
		o.Network, o.Addr, o.Username, o.Password, o.TLSConfig = "tcp", addr, "worker", "secret", certs.Client("")
	}))
}

// TestSecureClientsCluster: common libraries can use three nodes that only have TLS ports, while
// their leader is killed.
func TestSecureClientsCluster(t *testing.T) {
	suite.Long(t, "it starts programs in other languages")
	t.Parallel()
	certs := kit.NewCertificates(t)
	c := &kit.Trio{T: t}
	first := kit.FreeAddr(t)
	var addrs []string
	for i := range 3 {
		peer, begin := first, []string{"--cluster-bootstrap", "yes"}
		if i > 0 {
			peer, begin = kit.FreeAddr(t), []string{"--cluster-join", first}
		}
		addr := kit.FreeAddr(t)
		_, port, _ := net.SplitHostPort(addr)
		_, peerPort, _ := net.SplitHostPort(peer)
		p := kit.StartStreamd(t, kit.Binary, append(append(certs.Flags(port),
			"--tls-auth-clients", "no", "--cluster-enabled", "yes", "--cluster-insecure-peers", "yes",
			"--cluster-port", peerPort), begin...)...)
		p.Addr = addr
		c.Nodes, addrs = append(c.Nodes, p), append(addrs, addr)
	}
	c.Whole()
	c.Leader().Client().Want("+OK", secureUser...)
	playSecure(t, certs, addrs, func() { c.Leader().Kill() }, goredis.Cluster(c, func(o *redis.ClusterOptions) {
		o.Username, o.Password, o.TLSConfig = "worker", "secret", certs.Client("")
	}))
}

// playSecure runs all clients at the same time. It calls between when all have done half of their
// work.
func playSecure(t *testing.T, certs *kit.Certificates, addrs []string, between func(), goRedis redis.UniversalClient) {
	var half, all sync.WaitGroup
	goOn := make(chan struct{})
	for name, words := range secureClients(t, certs) {
		half.Add(1)
		all.Go(func() {
			if err := runSecure(t, append(words, addrs...), &half, goOn); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
	half.Add(1)
	all.Go(func() {
		if err := goRedisSecure(t, goRedis, &half, goOn); err != nil {
			t.Errorf("go-redis: %v", err)
		}
	})
	half.Wait()
	if between != nil {
		between()
	}
	close(goOn)
	all.Wait()
}

// runSecure runs a program that prints "half", waits for a line, and prints "done".
func runSecure(t *testing.T, words []string, half *sync.WaitGroup, goOn <-chan struct{}) error {
	once := sync.OnceFunc(half.Done)
	defer once()
	ctx, cancel := context.WithTimeout(t.Context(), kit.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	var complaints strings.Builder
	cmd.Stderr = &complaints
	if err := cmd.Start(); err != nil {
		return err
	}
	lines := bufio.NewScanner(out)
	said := ""
	for lines.Scan() {
		said += lines.Text() + "\n"
		if lines.Text() == "half" {
			once()
			<-goOn
			_, _ = io.WriteString(in, "\n") // if the program has ended, Wait below reports it
		}
	}
	if err := cmd.Wait(); err != nil || said != "half\ndone\n" {
		return fmt.Errorf("%v, said %q\n%s", err, said, complaints.String())
	}
	return nil
}

// goRedisSecure does with go-redis what the programs in other languages do.
func goRedisSecure(t *testing.T, client redis.UniversalClient, half *sync.WaitGroup, goOn <-chan struct{}) error {
	once := sync.OnceFunc(half.Done)
	defer once()
	const stream, many = "jobs:go-redis", 40
	ctx, cancel := context.WithTimeout(t.Context(), kit.Patience)
	defer cancel()
	if err := client.Set(ctx, "others", "x", 0).Err(); err == nil || !strings.HasPrefix(err.Error(), "NOPERM") {
		return fmt.Errorf("SET: %v", err)
	}
	for n := range many {
		if n == many/2 {
			once()
			<-goOn
		}
		for {
			err := client.XAdd(ctx, &redis.XAddArgs{Stream: stream, Values: []any{"n", strconv.Itoa(n)}}).Err()
			if err == nil {
				break
			}
			if ctx.Err() != nil {
				return errors.Join(ctx.Err(), err)
			}
			<-time.After(20 * time.Millisecond)
		}
	}
	if n, err := client.XLen(ctx, stream).Result(); err != nil || n < many {
		return fmt.Errorf("%d entries, %v", n, err)
	}
	return nil
}
