package capacity

import (
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// keyedPerMiB is how many entries of addKeyed make one MiB.
const keyedPerMiB = 130

// addKeyed appends entries to q, each with its own key k. None may be refused.
func addKeyed(t *testing.T, c *kit.Client, mib int) {
	value := strings.Repeat("v", 8000)
	for i := range mib * keyedPerMiB {
		if err := c.Do("XADD", "q", "*", "k", strconv.Itoa(i), "v", value).Err(); err != nil {
			t.Fatalf("after %d MiB: %v", i/keyedPerMiB, err)
		}
	}
}

func TestLongDeliveriesInCgroup(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	for name, tt := range map[string]struct {
		options, count string
		mib, readers   int
	}{
		"filter":   {"FILTER .k>=0", "", 130, 1},
		"keyorder": {"KEYFIELD k KEYORDER yes VISIBILITY 1h", "COUNT 500", 178, 50},
	} {
		t.Run(name, func(t *testing.T) {
			nodes, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t)
			c.Want("+OK", strings.Fields("XGROUP CREATE q g 0 MKSTREAM "+tt.options)...)
			addKeyed(t, c.Client, tt.mib)
			readers, delivered := make([]*kit.Client, tt.readers), 0
			for i := range readers {
				readers[i] = nodes[0].Client()
				readers[i].Send(strings.Fields("XREADGROUP GROUP g c " + tt.count + " STREAMS q >")...)
			}
			for _, reader := range readers {
				for _, key := range reader.Read().Elems {
					delivered += len(key.Elems[1].Elems)
				}
			}
			kit.Equal(t, "delivered", delivered, tt.mib*keyedPerMiB)
			nodes[0].Kill()
			nodes[0].Start()
			kit.Equal(t, "pending", kit.MustInt(t, nodes[0].Client().Do("XPENDING", "q", "g").Elems[0]), int64(delivered))
		})
	}
}

func TestStalledReadersInCgroup(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	nodes, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t)
	for range 5 {
		addKeyed(t, c.Client, 55)
		reader := nodes[0].Client()
		reader.Send("XRANGE", "q", "-", "+")
		if _, err := reader.Conn.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		c.Do("XTRIM", "q", "MAXLEN", "0")
	}
	nodes[0].InLog("the server needs their memory")
}

func TestStatusNamesStalledWorker(t *testing.T) {
	suite.VeryLong(t, "needs a cgroup")
	const mib = 115
	for _, read := range []string{"XREADGROUP GROUP g c STREAMS q >", "LPOP q 1000"} {
		t.Run(strings.Fields(read)[0], func(t *testing.T) {
			nodes, c := memoryLimit{bytes: 256 << 20, cgroup: true}.start(t)
			value := strings.Repeat("v", 1<<20/4)
			if strings.HasPrefix(read, "LPOP") {
				for range 4 * mib {
					kit.MustInt(t, c.Do("RPUSH", "q", value))
				}
			} else {
				c.Want("+OK", "XGROUP", "CREATE", "q", "g", "0", "MKSTREAM")
				addKeyed(t, c.Client, mib)
			}
			worker := nodes[0].Client()
			id := strconv.FormatInt(kit.MustInt(t, worker.Do("CLIENT", "ID")), 10)
			worker.Send(strings.Fields(read)...)
			kit.Must[int](t)(worker.Conn.Read(make([]byte, 1)))
			c.Do("DEL", "q")
			c.Want("+OK", "XGROUP", "CREATE", "q", "g", "0", "MKSTREAM")
			c.Do("XGROUP", "CREATECONSUMER", "q", "g", "c")
			for full := false; !full; {
				full = c.Do("XADD", "q", "*", "v", value[:8000]).Err() != nil
			}
			checks := func() string { return string(c.Do("INFO", "checks").Text) }
			kit.Until(t, "a finding names the worker", func() bool { return strings.Contains(checks(), "CLIENT KILL ID "+id) })
			nodes[0].ToolSays(0, "is lost", "status")
			kit.Equal(t, "advice to add workers", strings.Contains(checks(), "add workers"), false)
			c.Want(":1", "CLIENT", "KILL", "ID", id)
			kit.Until(t, "the memory is free", func() bool { return c.Do("SET", "k", "v").Err() == nil })
			addKeyed(t, c.Client, mib/2)
		})
	}
}
