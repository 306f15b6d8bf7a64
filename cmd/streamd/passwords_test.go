package main

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// TestNoToolPrintsPassword gives the connection strings of other clients in right and wrong places.
func TestNoToolPrintsPassword(t *testing.T) {
	socket, _ := startServer(t, suite.ShortDir(t))
	t.Chdir(t.TempDir())
	check := func(line, address string) {
		args := strings.Fields(line)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "ADDR", address)
		}
		if code, out, errs := streamd(args...); code == 0 || strings.Contains(out+errs, "hush") {
			t.Errorf("%q: exit code %d: %s%s", args, code, out, errs)
		}
	}
	for _, address := range []string{
		"127.0.0.1:0,password=hush,ssl=true", `127.0.0.1:0;Password = hush "hush",hush`, "127.0.0.1:0;pwd=hush",
		"redis://127.0.0.1:0?password=hush", "ann:hush@127.0.0.1:0", "127.0.0.1:0 -a hush",
	} {
		t.Setenv("STREAMD_URL", socket)
		for _, line := range []string{
			"ping ADDR", "ping -h ADDR", "tail s ADDR", "add s ADDR", "apply ADDR", "import ADDR", "import none ADDR",
			"restore none --match * --to ADDR", "bench xadd --vs ADDR", "cluster add ADDR", "ADDR", "--join ADDR",
		} {
			check(line, address)
		}
		t.Setenv("STREAMD_URL", address)
		for _, line := range []string{
			"ping", "status --json", "queues", "tail s", "export s", "add s", "definitions", "redrive s",
			"cluster status", "backup none", "bench xadd",
		} {
			check(line+" --addr=ADDR", address)
			check(line, address)
		}
	}
}
