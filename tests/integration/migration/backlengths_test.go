package migration

import (
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// fillBounds stores texts whose elements in a listpack have 16,383 and 2,097,151 bytes, and returns
// the commands that read them. The key "large" is read from a file in parts.
func fillBounds(c *kit.Client) (reads [][]string) {
	c.Want("+OK", "CONFIG", "SET", "list-max-listpack-size", "-5",
		"hash-max-listpack-value", "20000", "zset-max-listpack-value", "20000")
	text := strings.Repeat("x", 16378)
	for range 3 {
		c.Do("XADD", "stream", "*", "f", text, "g", text)
		c.Do("XADD", "stream", "*", "f", "v")
		c.Do("RPUSH", "list", text, "v")
		noise := make([]byte, 2097146)
		_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
		c.Do("XADD", "large", "*", "f", string(noise))
	}
	c.Do("XADD", "short", "*", "f", text, "n", "300")
	c.Want(":2", "HSET", "hash", "f", text, "g", "v")
	c.Want(":2", "ZADD", "scores", "1", text, "2", "v")
	c.Want("+OK", "XGROUP", "CREATE", "stream", "workers", "0")
	c.Do("XREADGROUP", "GROUP", "workers", "ann", "COUNT", "2", "STREAMS", "stream", ">")
	return [][]string{
		{"XRANGE", "stream", "-", "+"},
		{"XPENDING", "stream", "workers"},
		{"XRANGE", "short", "-", "+"},
		{"XRANGE", "large", "-", "+"},
		{"LRANGE", "list", "0", "-1"},
		{"HGETALL", "hash"},
		{"ZRANGE", "scores", "0", "-1"},
	}
}

// TestTextsAtTheBoundsOfListpacks: Redis 8.8 writes them differently from earlier releases, and
// they arrive on every way.
func TestTextsAtTheBoundsOfListpacks(t *testing.T) {
	kit.EachRedis(t, func(t *testing.T, path string) {
		source := kit.StartSource(t, path)
		reads := fillBounds(source.Client())
		for name, move := range map[string]func(*testing.T, *kit.Client, *kit.Process){
			"RESTORE": func(_ *testing.T, from *kit.Client, to *kit.Process) {
				for _, read := range reads {
					payload := from.Do("DUMP", read[1]).Text
					to.Client().Want("+OK", "RESTORE", read[1], "0", string(payload), "REPLACE")
				}
				to.Restart()
			},
			"import": func(t *testing.T, _ *kit.Client, to *kit.Process) {
				importing(t, 0, source, to)
			},
			"scan": func(t *testing.T, _ *kit.Client, to *kit.Process) {
				importing(t, 0, source, to, "--scan")
			},
			"file": func(t *testing.T, from *kit.Client, to *kit.Process) {
				from.Want("+OK", "SAVE")
				file := filepath.Join(source.Dir, "dump.rdb")
				cmd := kit.Command(t, kit.Binary, "import", file, "--to", to.Addr)
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
			},
			"REPLICAOF": func(t *testing.T, from *kit.Client, to *kit.Process) {
				to.Client().Want("+OK", source.ReplicaOf()...)
				kit.CaughtUp(t, from, to.Client())
				to.Client().Want("+OK", "REPLICAOF", "NO", "ONE")
				to.Client().Want(":1", "DEL", "caught up")
				from.Want(":1", "DEL", "caught up")
			},
		} {
			t.Run(name, func(t *testing.T) {
				from, to := source.Client(), kit.StartTCP(t, kit.Binary)
				move(t, from, to)
				for _, read := range reads {
					if to.Client().Do(read...).String() != from.Do(read...).String() {
						t.Errorf("%v differs", read)
					}
				}
				importing(t, 0, source, to, "--verify")
			})
		}
	})
}
