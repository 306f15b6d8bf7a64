package main

import (
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/tests/inprocess"
	"github.com/streamd/streamd/tests/s3test"
	"github.com/streamd/streamd/tests/suite"
)

// mockBucket runs servers and tools on a bucket in memory.
type mockBucket struct {
	*s3test.Server
	t *testing.T
}

// run checks the exit code and the output of a tool, and returns the output.
func (b mockBucket) run(wantCode int, want string, args ...string) string {
	b.t.Helper()
	code, out, errs := streamd(append(args, b.Flags()...)...)
	if code != wantCode || !strings.Contains(out+errs, want) {
		b.t.Fatalf("%q: exit code %d, want %d and %q:\n%s%s", args, code, wantCode, want, out, errs)
	}
	return out + errs
}

// serve starts a server with a continuous backup, and waits for a line in its log.
func (b mockBucket) serve(dir, target, want string) *inprocess.Server {
	b.t.Helper()
	s := inprocess.Start(b.t, server.Options{}, "dir "+dir, "backup-target "+target, "backup-interval 100ms",
		"backup-endpoint "+b.Endpoint, "backup-credentials-file "+b.CredentialsFile)
	b.until("the log has "+want, func() bool { return strings.Contains(s.Log.String(), want) })
	return s
}

func (b mockBucket) until(what string, condition func() bool) {
	b.t.Helper()
	for began := time.Now(); !condition(); <-time.After(time.Millisecond) {
		if time.Since(began) > suite.Timeout {
			b.t.Fatalf("not within %v: %s", suite.Timeout, what)
		}
	}
}

func (b mockBucket) send(socket string, words ...string) resp.Value {
	b.t.Helper()
	v, err := resp.NewClient(dial(b.t, socket)).Do(words...)
	if err != nil || v.Err() != nil {
		b.t.Fatalf("%q: %s, %v", words, v, err)
	}
	return v
}

func (b mockBucket) empty(target string) {
	store, err := objects.Open(target, b.Options())
	if err != nil {
		b.t.Fatal(err)
	}
	defer store.Close()
	for info, err := range store.List(b.t.Context(), "") {
		if err == nil {
			err = store.Delete(b.t.Context(), info.Name)
		}
		if err != nil {
			b.t.Fatal(err)
		}
	}
}

func (b mockBucket) wantRestored(target string, entries int64) {
	b.t.Helper()
	dir := suite.ShortDir(b.t)
	b.run(0, "", "backup", "verify", target)
	if out := b.run(0, "", "restore", target, filepath.Join(dir, "data")); strings.Contains(out, "emptied") {
		b.t.Error(out)
	}
	socket, _ := startServer(b.t, dir)
	if got, _ := b.send(socket, "XLEN", "s").Int(); got != entries {
		b.t.Errorf("%s has %d entries, want %d", target, got, entries)
	}
}

func TestEmptiedBucket(t *testing.T) {
	b := mockBucket{s3test.StartMock(t), t}
	target := b.Target("orders")
	socket, _ := startServer(t, suite.ShortDir(t))
	b.send(socket, "XADD", "s", "*", "a", "b")
	if out := b.run(0, "", "backup", target, "--addr", socket); strings.Contains(out, "emptied") {
		t.Error(out)
	}
	before := time.Now()
	b.until("the next millisecond begins", func() bool { return time.Now().UnixMilli() > before.UnixMilli() })
	b.empty(target)

	const hint = "?at=TIME"
	b.run(1, hint, "backup", "list", target)
	b.run(1, hint, "backup", "verify", target)
	out := b.run(1, "was emptied at about", "restore", target, t.TempDir())
	advised := regexp.MustCompile(`'(s3:.*)TIME'`).FindStringSubmatch(out)[1]
	b.wantRestored(advised+before.Format(time.RFC3339Nano), 1)

	b.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) { // as for a server's key
		if r.URL.Query().Has("versions") {
			s3test.Refuse(w, http.StatusForbidden, "AccessDenied")
		} else {
			server.ServeHTTP(w, r)
		}
	})
	_ = b.serve(t.TempDir(), target, hint).End() // Start reports the error
	b.SetFault(nil)
	b.empty(target)
	b.run(0, hint, "backup", target, "--addr", socket)
	b.run(0, hint, "restore", target, t.TempDir())
}

func TestDirectoryBucketAsTarget(t *testing.T) {
	b := mockBucket{s3test.StartMock(t), t}
	dir := t.TempDir()
	target := "s3://" + s3test.DirectoryBucket + "/orders"
	const refusal = "is a directory bucket"
	socket, _ := startServer(t, suite.ShortDir(t))
	b.run(1, refusal, "backup", target, "--addr", socket)
	_ = b.serve(dir, target, refusal).End() // Start reports the error

	for _, name := range []string{b.Target("orders"), target, target} {
		s := b.serve(dir, name, "backing up continuously")
		b.run(0, "", "backup", name, "--addr", s.Socket)
		b.send(s.Socket, "XADD", "s", "*", "a", "b")
		_ = s.End()
	}
	b.wantRestored(target, 3)
	b.wantRestored(target+"/manifests/00000003.json", 2)
	b.run(2, "keeps no versions", "backup", "list", target+"?at=2027-03-01T14:02:00Z")
}
