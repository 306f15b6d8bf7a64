package origin

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestFilesOfServers: the files of running servers are read, in both forms of a log.
func TestFilesOfServers(t *testing.T) {
	for path := range strings.SplitSeq(*servers, ",") {
		for _, preamble := range []string{"yes", "no"} {
			t.Run(path+" preamble "+preamble, func(t *testing.T) {
				dir := t.TempDir()
				client := dialServer(t, startServer(t, path, "--dir", dir, "--appendonly", "yes",
					"--appendfsync", "no", "--aof-use-rdb-preamble", preamble))
				run(t, client, "SET a 1", "SELECT 9", "RPUSH l x y", "XADD s 1-1 f v", "XGROUP CREATE s g 0", "SAVE", "BGREWRITEAOF")
				for strings.Contains(string(run(t, client, "INFO persistence").Text), "aof_rewrite_in_progress:1") {
				}
				run(t, client, "SET b 2", "MULTI", "SET c 3", "INCR c", "EXEC", "SELECT 0", "DEL a")

				var keys []string
				for _, appendOnly := range []bool{false, true} {
					f, err := Open(dir, FileOptions{AppendOnly: appendOnly})
					if err != nil {
						t.Fatal(err)
					}
					sink := newCollector()
					if err := f.Load(sink); err != nil || f.LeftOut() != "" {
						t.Fatalf("%v, left out %q", err, f.LeftOut())
					}
					slices.Sort(sink.keys)
					if !appendOnly {
						keys = sink.keys
						if len(f.Names()) != 1 || filepath.Base(f.Names()[0]) != "dump.rdb" ||
							!slices.Equal(keys, []string{"0 a", "9 l", "9 s"}) || len(sink.done) > 0 {
							t.Errorf("%q: keys %q, commands %q", f.Names(), keys, sink.done)
						}
						continue
					}
					got := append(sink.keys, sink.done...)
					want := append(slices.Clone(keys), "9: SET b 2", "9: SET c 3", "9: INCR c", "0: DEL a")
					if preamble == "no" {
						want = append([]string{
							"0: SET a 1",
							"9: RPUSH l x y",
							"9: XADD s 1-1 f v",
							"9: XSETID s 1-1 ENTRIESADDED 1 MAXDELETEDID 0-0",
							"9: XGROUP CREATE s g 0-0 ENTRIESREAD -1",
						}, want[3:]...)
						slices.Sort(got[:5])
						slices.Sort(want[:5])
					}
					if fmt.Sprint(got) != fmt.Sprint(want) {
						t.Errorf("%q:\n%q, want\n%q", f.Names(), got, want)
					}
				}
			})
		}
	}
}
