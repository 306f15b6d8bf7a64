package main

import (
	"net"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/tests/inprocess"
)

// serverAt starts a server whose clock stands still. send returns the replies to requests.
func serverAt(t *testing.T, ms int64) (dir string, send func(requests string) string) {
	dir = t.TempDir()
	clock := func() time.Time { return time.UnixMilli(ms) }
	socket := inprocess.Start(t, server.Options{Clock: clock}, "dir "+dir).Socket
	return dir, func(requests string) (replies string) {
		c, err := net.Dial("unix", socket)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }()
		_, _ = c.Write([]byte(requests + "\r\nQUIT\r\n")) // missing replies fail the test
		for in := resp.NewReader(c); ; {
			v, err := in.Read()
			if err != nil {
				return replies
			}
			replies += v.String() + "\n"
		}
	}
}

func TestCommandsNeedNoReceipts(t *testing.T) {
	dir, old := serverAt(t, time.Now().UnixMilli()-60_000)
	read := old("XGROUP CREATE s g 0 MKSTREAM\n" + strings.Repeat("XADD s 1-* f v\n", 4) + "XREADGROUP GROUP g c WITHRECEIPTS STREAMS s >")
	old(strings.ReplaceAll(`XDELIVERY s g EXTEND IDS 1 1-0 OWN
		XDELIVERY s g ACK IDS 2 1-0 OWN 1-1 1:1
		XDELIVERY s g FAIL IDS 1 1-2 OWN
		XACKADD s g c 1-3 out RECEIPT OWN * f v`, "OWN", regexp.MustCompile(`\d+:\d+`).FindString(read)))
	_, commands, _ := streamd("inspect", "--commands", filepath.Join(dir, "00000000000000000001.log"))
	_, again := serverAt(t, time.Now().UnixMilli())
	again(commands)
	const look = "XPENDING s g\nXRANGE out - +"
	if got, want := again(look), old(look); got != want || !strings.Contains(got, "1-2") {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestCommandsKeepIDs(t *testing.T) {
	nowMS := time.Now().UnixMilli()
	dir, old := serverAt(t, nowMS-60_000)
	old(strings.ReplaceAll(`XGROUP CREATE s g 0 MKSTREAM
		XADD s * n *
		XADD s IDMP p i * n 2
		XADD s IDMP p i * n 2
		XADD s IDMPAUTO p MAXLEN 9 * n 3
		XADD s DELAY 1d * n later
		XADD u UNIQUE name * n 1
		XREADGROUP GROUP g c STREAMS s >
		XACK s g MS-0
		XACKADD s g c MS-1 out * n 4`, "MS", strconv.FormatInt(nowMS-60_000, 10)))
	code, commands, notes := streamd("inspect", "--commands", filepath.Join(dir, "00000000000000000001.log"))
	if code != 0 || !strings.Contains(notes, `"u"`) || strings.Contains(notes, `"s"`) {
		t.Errorf("exit code %d: %s", code, notes)
	}
	_, again := serverAt(t, nowMS)
	if replies := again(commands); strings.Contains(replies, "\n-") {
		t.Error(replies)
	}
	const look = "XRANGE s - +\nXRANGE out - +\nXPENDING s g\nXLEN u\nXADD s IDMP p i * n 2\nXADD s IDMPAUTO p * n 3\nXDELAYED s"
	if got, want := again(look), old(look); got != want || strings.Contains(got, "\n-") {
		t.Errorf("got\n%swant\n%s", got, want)
	}

	// A stream that has newer entries gets the old ones all the same.
	_, used := serverAt(t, nowMS)
	if replies := used("XADD s * n new\n" + commands + "XLEN s"); strings.Count(replies, "-NEWID") != 3 ||
		!strings.HasSuffix(replies, ":4\n+OK\n") {
		t.Error(replies)
	}
}
