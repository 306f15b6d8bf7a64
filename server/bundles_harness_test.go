package server_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/server/shard"
	"github.com/streamd/streamd/tests/inprocess"
	"github.com/streamd/streamd/tests/suite"
)

// diskServer is a server on a simulated disk, with a clock that tests move forward, and a client.
type diskServer struct {
	*resp.Client
	t      *testing.T
	fs     *crashfs.FS
	server *inprocess.Server
	ahead  atomic.Int64 // a time.Duration
	memory atomic.Int64 // limit of the process; 0: none
}

// tiny turns on tiny bundles, as one of the settings of a diskServer.
const tiny = settings.BundlesVariable + "=tiny"

// tryDisk starts a server. Each setting is a name, a blank and a value.
func tryDisk(t *testing.T, fs *crashfs.FS, more ...string) (*diskServer, error) {
	t.Helper()
	d := &diskServer{t: t, fs: fs}
	clock := func() time.Time { return time.Now().Add(time.Duration(d.ahead.Load())) }
	o := server.Options{FS: fs, Loops: 1, Clock: clock, MemoryLimit: d.memory.Load}
	var err error
	if d.server, err = inprocess.Open(t, o, append([]string{"enable-debug-command yes"}, more...)...); err != nil {
		return nil, err
	}
	d.Client = d.dial()
	d.server.Run()
	t.Cleanup(func() {
		d.stop()
		if strings.Contains(d.logged(), "an unforeseen read") {
			t.Error(d.logged())
		}
	})
	return d, nil
}

func onDisk(t *testing.T, fs *crashfs.FS, more ...string) *diskServer {
	t.Helper()
	d, err := tryDisk(t, fs, more...)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func (d *diskServer) dial() *resp.Client {
	c, err := suite.DialUnix(d.server.Socket)
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { _ = c.Close() })
	return resp.NewClient(c)
}

func (d *diskServer) stop() { _ = d.server.End() } // the tests make the disk fail

func (d *diskServer) logged() string { return d.server.Log.String() }

// try returns the reply to a command as text, or the error of the reply or the connection.
func (d *diskServer) try(command string) (string, error) {
	reply, err := d.Do(strings.Fields(command)...)
	if err == nil {
		err = reply.Err()
	}
	return replyText(reply), err
}

func replyText(v resp.Value) string {
	texts := []string{string(v.Text)}
	for _, item := range v.Elems {
		texts = append(texts, replyText(item))
	}
	return strings.TrimSpace(strings.Join(texts, " "))
}

// do returns the reply to the last of the commands, none of which may fail. The server begins
// snapshots by itself to free files, so do repeats a command that one of them holds up.
func (d *diskServer) do(commands ...string) (reply string) {
	d.t.Helper()
	for _, command := range commands {
		var err error
		for end := time.Now().Add(suite.Timeout); time.Now().Before(end); <-time.After(time.Millisecond) {
			if reply, err = d.try(command); !errors.Is(err, shard.ErrSaving) {
				break
			}
		}
		if err != nil {
			d.t.Fatalf("%.60s: %v\n%s", command, err, d.logged())
		}
	}
	return reply
}

// together sends commands in one write, so that they run in one round. None of them may fail.
func (d *diskServer) together(commands ...string) {
	d.t.Helper()
	for _, command := range commands {
		d.Queue(strings.Fields(command)...)
	}
	if err := d.Flush(); err != nil {
		d.t.Fatal(err)
	}
	for _, command := range commands {
		if reply, err := d.Read(); err != nil || reply.Err() != nil {
			d.t.Fatalf("%s: %v, %v", command, reply, err)
		}
	}
}

func (d *diskServer) refuses(command, want string) {
	d.t.Helper()
	if _, err := d.try(command); err == nil || !strings.Contains(err.Error(), want) {
		d.t.Fatalf("%.60s: %v, want %s", command, err, want)
	}
}

// number returns the number that follows a name in the reply to a command.
func (d *diskServer) number(command, name string) (n int64) {
	d.t.Helper()
	_, rest, _ := strings.Cut(d.do(command), name)
	if _, err := fmt.Sscan(rest, &n); err != nil {
		d.t.Fatalf("%s has no %s", command, name)
	}
	return n
}

func (d *diskServer) info(name string) int64 {
	d.t.Helper()
	return d.number("INFO disk persistence memory", "\n"+name+":")
}

// until lets seconds pass on the server's clock until something is the case.
func (d *diskServer) until(what string, is func() bool) {
	d.t.Helper()
	for end := time.Now().Add(suite.Timeout); !is(); {
		if time.Now().After(end) {
			d.t.Fatalf("it never happens that %s\n%s\n%s", what, d.do("INFO disk"), d.logged())
		}
		d.pass(1)
	}
}

// pass lets seconds pass on the server's clock, with a tick in each.
func (d *diskServer) pass(seconds int) {
	for range seconds {
		d.ahead.Add(int64(time.Second))
		_, _ = d.try("PING") // the loop sleeps by the real clock
		<-time.After(time.Millisecond)
	}
}

// fill adds the entries first-0 to last-0 of 16 KiB each.
func (d *diskServer) fill(key string, first, last int) {
	d.t.Helper()
	for n := first; n <= last; n++ {
		d.do(addition(key, n))
	}
}

func addition(key string, n int) string { return fmt.Sprintf("XADD %s %d-0 f %s", key, n, entryText) }

// entryText is 16 KiB that compress badly.
var entryText = func() string {
	b := make([]byte, 8<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return fmt.Sprintf("%x", b)
}()

// files returns the paths of the bundles.
func (d *diskServer) files() (paths []string) {
	entries, _ := d.fs.ReadDir("/data/bundles")
	for _, e := range entries {
		if strings.HasSuffix(e.Name, ".bundle") {
			paths = append(paths, "/data/bundles/"+e.Name)
		}
	}
	return paths
}
