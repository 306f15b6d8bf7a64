package clients

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

const scannedElements = 2000

// addScanned adds keys, and as many elements to each kind of collection.
func addScanned(c *kit.Client) {
	for _, command := range []string{"SET key:# v", "HSET hash # v", "SADD set m#", "ZADD zset # m#", "BLESS SET key:# NO-EVICT"} {
		var batch [][]string
		for i := range scannedElements {
			batch = append(batch, strings.Fields(strings.ReplaceAll(command, "#", strconv.Itoa(i))))
		}
		c.Pipeline(batch...)
		for range batch {
			if err := c.Read().Err(); err != nil {
				c.T.Fatal(command, err)
			}
		}
	}
}

// scanWithFloats runs a scan whose cursor passes through a float, and counts the different texts.
func scanWithFloats(c *kit.Client, command, first string) int {
	seen := map[string]bool{}
	for cursor, calls := first, 0; calls < scannedElements; calls++ {
		reply := c.Do(strings.Fields(strings.Replace(command, "#", cursor, 1))...)
		for _, e := range reply.Elems[1].Elems {
			seen[string(e.Text)] = true
		}
		cursor = string(reply.Elems[0].Text)
		if n, _ := strconv.ParseFloat(cursor, 64); n >= 1<<53 {
			c.T.Fatalf("%s has the cursor %s", command, cursor)
		}
		if cursor == "0" {
			break
		}
	}
	return len(seen)
}

func TestCursorsFitAFloat(t *testing.T) {
	t.Parallel()
	c := kit.StartTCP(t, kit.PlainBinary).Client()
	addScanned(c)
	for command, want := range map[string]int{
		"SCAN # MATCH key:*":            scannedElements,
		"BLESS SCAN # NO-EVICT COUNT 9": scannedElements,
		"HSCAN hash # NOVALUES":         scannedElements,
		"SSCAN set #":                   scannedElements,
		"ZSCAN zset #":                  2 * scannedElements,
	} {
		kit.Equal(t, command, scanWithFloats(c, command, "0"), want)
	}
	old := strconv.FormatUint(math.MaxUint64/3*2, 10)
	kit.Equal(t, "after an upgrade", scanWithFloats(c, "SCAN # MATCH key:*", old), scannedElements)
	kit.Equal(t, "after an upgrade", scanWithFloats(c, "ZSCAN zset #", old), 2*scannedElements)
}

func TestCursorsOfSeveralShardsFitAFloat(t *testing.T) {
	t.Parallel()
	trio := kit.StartStandaloneTrio(t, kit.PlainBinary, append(kit.PatientNodes(), "--cluster-shards", "3")...)
	c := kit.ClientAt(t, trio.Nodes[0].StandaloneAddr())
	for i := range 300 {
		c.Want("+OK", "SET", fmt.Sprint("key:", i), "v")
	}
	kit.Equal(t, "keys", scanWithFloats(c, "SCAN #", "0"), 300)
}

func TestPhpRedisFinishesScans(t *testing.T) {
	t.Parallel()
	php := phpJobs(t, "")[0]
	p := kit.StartTCP(t, kit.PlainBinary)
	addScanned(p.Client())
	printed := kit.RunTool(t, "", php, "-r", `$r = new Redis();
		$r->connect("127.0.0.1", `+kit.PortIn(p.Addr)+`);
		foreach ([fn(&$at) => array_flip($r->scan($at, "key:*") ?: []), fn(&$at) => $r->zScan("zset", $at) ?: []] as $step) {
			for ($at = null, $seen = [], $calls = 0; $at !== 0 && $calls < 1000; $calls++) {
				$seen += $step($at);
			}
			echo count($seen), " ", $at, " ";
		}`)
	kit.Equal(t, "elements and cursors", printed, "2000 0 2000 0 ")
}

func TestRetriesRaiseEvents(t *testing.T) {
	t.Parallel()
	p := kit.StartTCP(t, kit.PlainBinary)
	c, events := p.Client(), p.Client()
	events.Do("SUBSCRIBE", "__keyevent@0__:xretry", "end")
	events.Read()
	c.RunLines("XGROUP CREATE s g 0 MKSTREAM VISIBILITY 1h BACKOFF 50ms", "XADD s 1-1 f v")
	const entry = `*1[*2["s", *1[*2["1-1", *2["f", "v"]]]]]`
	read := func() { c.Want(entry, strings.Fields("XREADGROUP GROUP g w BLOCK 0 STREAMS s >")...) }

	c.Want("+OK", "CONFIG", "SET", "notify-keyspace-events", "EAmnoc")
	read()
	c.Want(":1", "XNACK", "s", "g", "FAIL", "IDS", "1", "1-1")
	read()
	c.Want(":1", "PUBLISH", "end", "of the released classes")
	kit.Equal(t, "the first event", string(events.Read().Elems[1].Text), "end")

	c.Want("+OK", "CONFIG", "SET", "notify-keyspace-events", "Ew")
	for _, line := range []string{
		"XNACK s g FAIL IDS 1 1-1", // after its BACKOFF
		"XNACK s g SILENT IDS 1 1-1",
		"XGROUP DELCONSUMER s g w",
		"XGROUP CFGSET s g VISIBILITY 50ms",
	} {
		if err := c.Do(strings.Fields(line)...).Err(); err != nil {
			t.Fatal(line, err)
		}
		kit.Equal(t, line, string(events.Read().Elems[2].Text), "s")
		c.Want(entry, strings.Fields("XREADGROUP GROUP g w STREAMS s >")...)
	}
}

func TestErrorstatsHaveNoColonInAName(t *testing.T) {
	t.Parallel()
	errorstats := func(p *kit.Process) string {
		c := p.Client()
		c.Want("+OK", "CONFIG", "RESETSTAT") // the wait for the start may have got LOADING
		c.Do("EVAL", "return {err = 'APP:A#B failed'}", "0")
		return string(c.Do("INFO", "errorstats").Text)
	}
	ours := errorstats(kit.StartTCP(t, kit.PlainBinary))
	kit.EachRedis(t, func(t *testing.T, path string) {
		kit.Equal(t, "errorstats", ours, errorstats(kit.StartRedisAt(t, path)))
	})
}
