package clusters

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// pacedLoad has a client for each of eight partitions, which adds, reads and acknowledges batches
// of entries of 200 bytes.
type pacedLoad struct{ batch, perSecond int }

func (l pacedLoad) run(t *testing.T, addr string, d time.Duration) {
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{addr}})
	defer func() { _ = client.Close() }()
	keys, err := client.Do(t.Context(), "XPARTITIONS", "load", 8).StringSlice()
	if err != nil {
		t.Fatal(err)
	}
	var clients sync.WaitGroup
	every, began := time.Second*time.Duration(l.batch*len(keys))/time.Duration(l.perSecond), time.Now()
	for i, key := range keys {
		client.XGroupCreateMkStream(t.Context(), key, "g", "0")
		clients.Go(func() {
			r := rand.New(rand.NewPCG(1, uint64(i)))
			for n := range d / every {
				<-time.After(time.Until(began.Add(n*every + time.Duration(r.Int64N(int64(every))))))
				if err := l.oneBatch(t, client, key); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	clients.Wait()
}

func (l pacedLoad) oneBatch(t *testing.T, client *redis.ClusterClient, key string) error {
	ctx, pipe, values := t.Context(), client.Pipeline(), []string{"v", strings.Repeat("x", 200)}
	for range l.batch {
		pipe.XAdd(ctx, &redis.XAddArgs{Stream: key, MaxLen: 2000, Approx: true, Values: values})
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return err
	}
	read, err := client.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "g", Consumer: "c", Streams: []string{key, ">"}, Block: -1}).Result()
	if err != nil {
		return err
	}
	var ids []string
	for _, m := range read[0].Messages {
		ids = append(ids, m.ID)
	}
	return client.XAck(ctx, key, "g", ids...).Err()
}

// cpuDuring returns the CPU seconds that each node takes during f, in ascending order.
func cpuDuring(c *kit.Trio, f func()) []float64 {
	seconds := make([]float64, len(c.Nodes))
	add := func(sign float64) {
		for i, p := range c.Nodes {
			for line := range strings.FieldsSeq(string(p.Client().Do("INFO", "cpu").Text)) {
				if name, value, _ := strings.Cut(line, ":"); name == "used_cpu_sys" || name == "used_cpu_user" {
					n, _ := strconv.ParseFloat(value, 64)
					seconds[i] += sign * n
				}
			}
		}
	}
	add(-1)
	f()
	add(1)
	slices.Sort(seconds)
	return seconds
}

// storedBytes returns the size of a node's snapshots and bundles.
func storedBytes(p *kit.Process) (n int64) {
	_ = filepath.Walk(p.Dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil && (strings.HasSuffix(path, ".snap") || strings.HasSuffix(path, ".bundle")) {
			n += info.Size()
		}
		return nil
	})
	return n
}

// TestCostOfGrowth prints the figures of docs/benchmarks.md: the data and the CPU of each node,
// before and after three nodes with one shard become six with eight.
func TestCostOfGrowth(t *testing.T) {
	suite.VeryLong(t, "it measures, and needs the machine for itself")
	const lasts = 5 * time.Second
	c := kit.StartTrio(t, kit.PlainBinary)
	p := c.Nodes[0]
	pacedLoad{500, 24_000}.run(t, p.Addr, time.Second)
	measure := func() map[string]float64 {
		most := map[string]float64{}
		for _, l := range []pacedLoad{{1, 200}, {16, 3200}, {250, 50_000}} {
			began := time.Now()
			cpu := cpuDuring(c, func() { l.run(t, p.Addr, lasts) })
			for i := range cpu {
				cpu[i] *= 1e6 / lasts.Seconds() / float64(l.perSecond)
			}
			t.Logf("%+v took %.1f s; µs a message on each node: %.2f", l, time.Since(began).Seconds(), cpu)
			most[fmt.Sprintf("CPU, %+v", l)] = slices.Max(cpu)
		}
		for _, p := range c.Nodes {
			p.Eventually("+OK", "CLUSTER", "SNAPSHOT")
			most["memory"] = max(most["memory"], float64(p.Client().Number("memory", "used_memory_dataset")))
			most["disk"] = max(most["disk"], float64(storedBytes(p)))
		}
		return most
	}
	before := measure()
	p.Operate("slot-rules on", 0, "")
	p.Operate("split --shards 8 --yes", 0, "")
	growTo(c, 6, kit.PlainBinary)
	p.Operate("rebalance", 0, "")
	p.Operate("nodes", 0, "")
	for name, after := range measure() {
		t.Logf("%s: the largest is %.0f %% of the largest before", name, 100*after/before[name])
		if !strings.HasPrefix(name, "CPU") && after > 0.6*before[name] {
			t.Errorf("%s: a node holds more than 60 %% of the data", name)
		}
	}
}

// TestCostOfShardsAtRest prints the CPU that 64 shards take without clients.
func TestCostOfShardsAtRest(t *testing.T) {
	suite.VeryLong(t, "it measures, and needs the machine for itself")
	c := kit.StartTrio(t, kit.PlainBinary)
	c.Nodes[0].Operate("slot-rules on", 0, "")
	c.Nodes[0].Operate("split --shards 64 --yes", 0, "")
	for _, nodes := range []int{3, 10} {
		growTo(c, nodes, kit.PlainBinary)
		c.Nodes[0].Operate("rebalance", 0, "")
		cpu := cpuDuring(c, func() { <-time.After(10 * time.Second) })
		t.Logf("%d nodes: %.1f to %.1f %% of a core each", nodes, 10*cpu[0], 10*cpu[nodes-1])
	}
}
