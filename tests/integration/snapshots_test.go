package integration

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// TestRedisConfigurationKeepsData starts the server like a container of Redis, with a file that
// relies on Redis's default save points. Data that was written before a stop is there afterwards,
// for each way to stop the server.
func TestRedisConfigurationKeepsData(t *testing.T) {
	conf := filepath.Join(t.TempDir(), "redis.conf")
	if err := os.WriteFile(conf, []byte("appendonly no\ndbfilename dump.rdb\nhll-sparse-max-bytes 3000\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := startStreamd(t, plainBinary, "redis-server", conf, "--loglevel", "notice")
	ways := []func(){
		func() { p.client().send("SHUTDOWN") },
		func() { _ = p.cmd.Process.Signal(syscall.SIGTERM) },
		func() { _ = p.cmd.Process.Signal(syscall.SIGINT) },
	}
	for n, stop := range ways {
		p.client().want(`*2["save", "3600 1 300 100 60 10000"]`, "CONFIG", "GET", "save")
		p.client().do("XADD", "s", "*", "a", "b")
		stop()
		<-p.cmd.Done
		if !strings.Contains(p.log.String(), "without effect here: dbfilename, hll-sparse-max-bytes") {
			t.Errorf("nothing tells what has no effect:\n%s", p.log)
		}
		p.start()
		if got, _ := p.client().do("XLEN", "s").Int(); got != int64(n+1) {
			t.Errorf("after stop %d there are %d entries, want %d", n, got, n+1)
		}
	}
	p.client().want("+OK", "CONFIG", "SET", "save", "")
	p.client().do("DEL", "s")
	p.client().send("SHUTDOWN")
	<-p.cmd.Done
	p.start()
	if got, _ := p.client().do("XLEN", "s").Int(); got != int64(len(ways)) {
		t.Errorf("save \"\" has nothing written at a stop, but %d entries are there", got)
	}
}
