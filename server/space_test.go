package server_test

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/tests/inprocess"
)

// TestFullDisk: on a full disk writes are refused with MISCONF before they are carried out, however large the values are, and however many
// commands come at a time. Those that delete are carried out all the same. The log never fails.
func TestFullDisk(t *testing.T) {
	for _, test := range []struct{ size, pipeline int }{{400 << 10, 1}, {1 << 10, 500}} {
		t.Run(fmt.Sprint(test.size), func(t *testing.T) {
			fs := crashfs.New()
			fs.SetSpace(1<<20 + 4<<10) // the first segment, but not the next
			s := inprocess.Start(t, server.Options{FS: fs, Loops: 1}, "appendfsync always")
			c, err := net.Dial("unix", s.Socket)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = c.Close() }()
			r := bufio.NewReader(c)
			request := fmt.Sprintf("*5\r\n$4\r\nXADD\r\n$1\r\ns\r\n$1\r\n*\r\n$1\r\nf\r\n$%d\r\n%s\r\n", test.size, strings.Repeat("x", test.size))
			for refused := false; !refused; {
				go func() { _, _ = c.Write([]byte(strings.Repeat(request, test.pipeline))) }()
				for range test.pipeline {
					line, err := r.ReadString('\n')
					switch {
					case err != nil:
						t.Fatalf("%v; the server: %v", err, s.End())
					case strings.HasPrefix(line, "-MISCONF"):
						refused = true
					case line[0] != '$':
						t.Fatalf("%s; the server: %v", line, s.End())
					default:
						_, _ = r.ReadString('\n')
					}
				}
			}
			for _, frees := range []struct{ request, reply string }{
				{"XTRIM s MAXLEN 1", ":"}, {"XACK s g 1-1", ":0"}, {"XGROUP DESTROY s g", ":0"}, {"MULTI", "+OK"}, {"XDEL s 1-1", "+QUEUED"}, {"DISCARD", "+OK"},
				{"DEL s", ":1"}, {"FLUSHALL", "+OK"}, {"SET a b", "-MISCONF"}, {"XGROUP CREATE s g $ MKSTREAM", "-MISCONF"},
			} {
				if frees.reply == "-MISCONF" && test.size > 1<<10 {
					continue // only what is as large as that was refused
				}
				if _, err := c.Write([]byte(frees.request + "\r\n")); err != nil {
					t.Fatal(err)
				}
				if line, err := r.ReadString('\n'); err != nil || !strings.HasPrefix(line, frees.reply) {
					t.Errorf("%s on a full disk: %q, %v, want %s", frees.request, line, err, frees.reply)
				}
			}
		})
	}
}
