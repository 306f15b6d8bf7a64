package account

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// limit is what a server runs out of.
type limit string

const (
	maxmemory limit = "maxmemory"
	container limit = "container"
	holes     limit = "holes" // a container whose heap has holes from scattered deletions
	disk      limit = "disk"
)

const (
	// roomFactor is how much a limit grows when the server gets room.
	roomFactor = 8
	// redisPercent is the share of a container that Redis gets as maxmemory in its place. streamd
	// refuses producers at about this share.
	redisPercent = 80
)

// servers are the single server or the three nodes of a scene.
type servers struct {
	t       *testing.T
	program program
	client  *redis.Client   // at the address for applications
	nodes   []*redis.Client // at each server's own port
	enlarge []func() error  // each gives one server room
	kills   atomic.Int32
}

func startServers(t *testing.T, p program, sc scene) *servers {
	s := &servers{t: t, program: p}
	if sc.cluster {
		s.startCluster(sc)
	} else {
		s.client = s.startServer(sc)
	}
	kit.Until(t, "the server takes writes", s.takesWrites)
	if sc.limit == holes {
		s.makeHoles(sc.mib << 20)
	}
	return s
}

// startCluster starts three nodes. Applications use the standalone-port of the first.
func (s *servers) startCluster(sc scene) {
	begin := []string{"--cluster-bootstrap", "yes"}
	for i := range 3 {
		standalone := kit.FreeAddr(s.t)
		flags, peer := kit.NodeSettings(s.t, "--cluster-timing", "slow", "--standalone-port", kit.PortIn(standalone))
		s.startServer(sc, append(flags, begin...)...)
		if i == 0 {
			begin = []string{"--cluster-join", peer}
			s.client = s.connect(standalone)
		}
	}
	kit.Until(s.t, "the cluster is whole", func() bool {
		return strings.Count(s.nodes[0].Info(s.t.Context(), "replication").Val(), ",state=online,") == 2
	})
}

func (s *servers) startServer(sc scene, flags ...string) *redis.Client {
	t := s.t
	addr := kit.FreeAddr(t)
	node := s.connect(addr)
	words := append(s.limitedCommand(sc, node), "--bind", "127.0.0.1", "--port", kit.PortIn(addr))
	if !s.program.isRedis {
		words = append(words, "--http-port", "0")
	}
	supervise(t, &s.kills, slices.Concat(words, sc.flags, flags)...)
	kit.Until(t, "the server answers", func() bool { return node.Ping(t.Context()).Err() == nil })
	s.nodes = append(s.nodes, node)
	return node
}

// limitedCommand returns the command that starts a server within the scene's limit.
func (s *servers) limitedCommand(sc scene, node *redis.Client) []string {
	t := s.t
	dir := suite.ShortDir(t)
	bytes := sc.mib << 20
	roomy := roomFactor * bytes
	switch {
	case sc.limit == disk:
		if err := kit.MountMemory(dir, strconv.Itoa(bytes), false); err != nil {
			kit.Missing(t, "a small disk: "+err.Error())
		}
		t.Cleanup(func() { kit.Unmount(dir) })
		s.enlarge = append(s.enlarge, func() error { return kit.MountMemory(dir, strconv.Itoa(roomy), true) })
		return []string{s.program.path, "--dir", filepath.Join(dir, "data")}
	case sc.limit == maxmemory || s.program.isRedis:
		if sc.limit != maxmemory {
			bytes = bytes / 100 * redisPercent
		}
		s.enlarge = append(s.enlarge, func() error {
			return node.ConfigSet(t.Context(), "maxmemory", strconv.Itoa(roomy)).Err()
		})
		return []string{s.program.path, "--dir", dir, "--maxmemory", strconv.Itoa(bytes)}
	default:
		containers := kit.NeedContainers(t, s.program.path, bytes)
		s.enlarge = append(s.enlarge, func() error { return containers.Resize(roomy) })
		return []string{containers.Program, "--dir", dir}
	}
}

// connect returns a client that sends no command twice, and outlasts the pauses of a full server.
func (s *servers) connect(addr string) *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: addr, MaxRetries: -1, ReadTimeout: kit.ReplyTimeout})
	s.t.Cleanup(func() { _ = client.Close() })
	return client
}

// makeHoles fills half of the container with keys of 2 KB, and deletes a random 70 % of them.
func (s *servers) makeHoles(containerBytes int) {
	ctx := s.t.Context()
	value := strings.Repeat("v", 2000)
	keys := rand.New(rand.NewPCG(1, 1)).Perm(containerBytes / 2 / len(value))
	send := func(numbers []int, command string, args ...any) {
		for batch := range slices.Chunk(numbers, 100) {
			pipe := s.client.Pipeline()
			for _, n := range batch {
				pipe.Do(ctx, append([]any{command, fmt.Sprint("cache:", n)}, args...)...)
			}
			kit.Must[[]redis.Cmder](s.t)(pipe.Exec(ctx))
		}
	}
	send(slices.Sorted(slices.Values(keys)), "SET", value)
	send(keys[:len(keys)*70/100], "DEL")
}

// takesWrites probes with a write that needs no room. PING would not do, because a connection that
// has got LOADING can get it for its next write too.
func (s *servers) takesWrites() bool { return s.client.Del(s.t.Context(), "none").Err() == nil }

// awaitReturn waits until a server that may have been killed answers again.
func (s *servers) awaitReturn(deadline time.Time) {
	for time.Now().Before(deadline) && !s.takesWrites() {
		kit.Pause(s.t.Context(), pollEvery)
	}
}

func (s *servers) giveRoom() {
	for _, enlarge := range s.enlarge {
		if err := enlarge(); err != nil {
			s.t.Fatal(err)
		}
	}
}

// passCheck reports whether `status --check` comes to pass at every server.
func (s *servers) passCheck() bool {
	deadline := time.Now().Add(kit.Patience)
	for _, node := range s.nodes {
		for {
			out, err := kit.Command(s.t, s.program.path, "status", "--check", "--addr", node.Options().Addr).CombinedOutput()
			if err == nil || onlyRecallsRefusals(string(out)) {
				break
			}
			if time.Now().After(deadline) {
				s.t.Logf("status --check: %v\n%s", err, out)
				return false
			}
			kit.Pause(s.t.Context(), time.Second)
		}
	}
	return true
}

// onlyRecallsRefusals reports whether the only finding is the one that outlasts each scene by design.
func onlyRecallsRefusals(status string) bool {
	return strings.Contains(status, "refused for lack of memory in the last ten minutes") &&
		strings.HasSuffix(status, "findings: 1\n")
}
