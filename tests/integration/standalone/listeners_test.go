package standalone

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// listening returns the TCP ports on which a process listens.
func listening(p *kit.Process) (ports []string) {
	p.T.Helper()
	suite.NeedProc(p.T)
	sockets := map[string]bool{}
	proc := fmt.Sprintf("/proc/%d", p.Cmd.Process.Pid)
	files, err := filepath.Glob(proc + "/fd/*")
	if err != nil || len(files) == 0 {
		p.T.Fatalf("no files of the process: %v", err)
	}
	for _, file := range files {
		to, _ := os.Readlink(file) // a file may be closed meanwhile
		sockets[to] = true
	}
	// Local address, remote address, state (0A means listening), four columns, inode.
	row := regexp.MustCompile(`(?m)^ *\d+: [0-9A-F]+:([0-9A-F]{4}) \S+ 0A \S+ \S+ \S+ +\d+ +\d+ (\d+) `)
	for _, table := range []string{"tcp", "tcp6"} {
		text, err := os.ReadFile(proc + "/net/" + table)
		if err != nil {
			continue // no IPv6 here
		}
		for _, m := range row.FindAllStringSubmatch(string(text), -1) {
			if sockets["socket:["+m[2]+"]"] {
				port, _ := strconv.ParseUint(m[1], 16, 16)
				ports = append(ports, strconv.FormatUint(port, 10))
			}
		}
	}
	return ports
}

// TestNoOtherPorts: besides the console, which can be switched off, the server opens no port unless
// it is configured.
func TestNoOtherPorts(t *testing.T) {
	suite.NeedFiles(t, 1024) // with fewer the console stays off
	for _, args := range [][]string{{"--http-port", "0"}, {"--console", "no"}, nil} {
		p := kit.StartTCP(t, kit.Binary, args...)
		p.InLog(`\bready\b`) // what it says about the console comes before
		want := []string{p.Addr[strings.LastIndexByte(p.Addr, ':')+1:]}
		if args == nil && !strings.Contains(p.Log.String(), "the console is off") { // another server may have the port
			want = append(want, "8379")
		}
		if got := listening(p); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
			t.Errorf("with %v it listens on %v, and should on %v only", args, got, want)
		}
	}
	if got := listening(kit.StartStreamd(t, kit.Binary)); len(got) > 0 {
		t.Errorf("with port 0 it listens on %v", got)
	}
}
