package kit

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/tests/suite"
)

// AddBundled adds entries to the stream s, of which most move into bundles. The server joins these
// in the background, so their names may change at any time.
func (p *Process) AddBundled(first, last int) {
	c := p.Client()
	c.Want("+OK", "DEBUG", "BUNDLES", "TINY")
	for i := first; i <= last; i++ {
		c.Want(fmt.Sprintf(`"%d-0"`, i), "XADD", "s", fmt.Sprint(i), "f", strings.Repeat("v", 200))
	}
	c.Want("+OK", "DEBUG", "BUNDLES", "NORMAL")
}

// StartRestored starts a server, or with --cluster a node, from a backup.
func StartRestored(t *testing.T, file string, how ...string) *Process {
	t.Helper()
	p := NewProcess(t, Binary)
	p.Addr = FreeAddr(t)
	data := filepath.Join(p.Dir, "data")
	if code, out := RunStreamd(t, append([]string{"restore", file, data}, how...)...); code != 0 {
		t.Fatalf("restore: code %d, %s", code, out)
	}
	if code, out := RunStreamd(t, "check", data); code != 0 || !strings.Contains(out, "no damage") {
		t.Errorf("check: code %d, %s", code, out)
	}
	_, port, _ := net.SplitHostPort(p.Addr)
	p.Args = []string{"--port", port, "--unixsocket", p.Sock, "--dir", data, "--enable-debug-command", "yes"}
	if len(how) > 0 {
		_, peers, _ := net.SplitHostPort(FreeAddr(t))
		p.Args = append(p.Args, "--cluster-enabled", "yes", "--cluster-insecure-peers", "yes", "--cluster-port", peers)
	}
	return p.Launch()
}

// Continuous returns a new target, and the settings of a server that uploads to it often.
func Continuous(t *testing.T) (target string, args []string) {
	target = suite.ShortDir(t)
	return target, []string{"--backup-target", target, "--backup-interval", "100ms"}
}

// Uploaded waits until the present is uploaded, and returns the newest moment.
func Uploaded(t *testing.T, target string) (ms int64) {
	t.Helper()
	nowMS := time.Now().UnixMilli()
	Until(t, "an upload", func() bool {
		h, err := backup.ReadHistory(t.Context(), objects.Dir(aof.OS(), target))
		if err == nil {
			ms = h.NewestMS()
		}
		return ms > nowMS
	})
	return ms
}
