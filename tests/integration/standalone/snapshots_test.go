package standalone

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// TestRedisConfigurationKeepsData starts the server like a container of Redis, with a file that
// relies on Redis's default save points. Data that was written before a stop is there afterwards,
// for each way to stop the server.
func TestRedisConfigurationKeepsData(t *testing.T) {
	conf := filepath.Join(t.TempDir(), "redis.conf")
	if err := os.WriteFile(conf, []byte("appendonly no\ndbfilename dump.rdb\nhll-sparse-max-bytes 3000\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := kit.StartStreamd(t, kit.PlainBinary, "redis-server", conf, "--loglevel", "notice")
	ways := []func(){
		func() { p.Client().Send("SHUTDOWN") },
		func() { _ = p.Cmd.Process.Signal(syscall.SIGTERM) },
		func() { _ = p.Cmd.Process.Signal(syscall.SIGINT) },
	}
	for n, stop := range ways {
		p.Client().Want(`*2["save", "3600 1 300 100 60 10000"]`, "CONFIG", "GET", "save")
		p.Client().Do("XADD", "s", "*", "a", "b")
		stop()
		<-p.Cmd.Done
		if !strings.Contains(p.Log.String(), "without effect here: dbfilename, hll-sparse-max-bytes") {
			t.Errorf("nothing tells what has no effect:\n%s", p.Log)
		}
		p.Start()
		if got, _ := p.Client().Do("XLEN", "s").Int(); got != int64(n+1) {
			t.Errorf("after stop %d there are %d entries, want %d", n, got, n+1)
		}
	}
	p.Client().Want("+OK", "CONFIG", "SET", "save", "")
	p.Client().Do("DEL", "s")
	p.Client().Send("SHUTDOWN")
	<-p.Cmd.Done
	p.Start()
	if got, _ := p.Client().Do("XLEN", "s").Int(); got != int64(len(ways)) {
		t.Errorf("save \"\" has nothing written at a stop, but %d entries are there", got)
	}
}
