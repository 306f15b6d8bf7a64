package backups

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/s3test"
	"github.com/streamd/streamd/tests/suite"
)

func TestSingleBackupsInBucket(t *testing.T) {
	t.Parallel()
	s3, p := s3test.Start(t), kit.StartTCP(t, kit.Binary)
	target := s3.Target("orders")
	run := func(code int, pattern string, args ...string) []string {
		t.Helper()
		return kit.WantRun(t, code, pattern, append(args, s3.Flags()...)...)
	}
	addLastingBundles(p)
	want := allOfS(p)
	wantRestored := func(from string) {
		t.Helper()
		dir := suite.ShortDir(t)
		run(0, "", "restore", from, dir)
		kit.StartTCP(t, kit.Binary, "--dir", dir).Eventually(want, "XRANGE", "s", "-", "+")
	}

	var bundle atomic.Pointer[string]
	s3.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		_, name, _ := strings.Cut(r.URL.Path, "/orders/")
		if strings.HasPrefix(name, "bundles/") {
			bundle.Store(&name)
		} else if strings.HasPrefix(name, "manifests/") {
			s3test.Refuse(w, http.StatusForbidden, "AccessDenied")
			return
		}
		server.ServeHTTP(w, r)
	})
	run(1, "needs s3:PutObject", "backup", target, "--addr", p.Addr)
	s3.SetFault(s3test.EveryThird())
	run(0, " and 0 of .*backup 2 is complete", "backup", target, "--addr", p.Addr)
	wantRestored(target + "/manifests/00000002.json")
	s3.SetFault(nil)
	run(1, "needs an empty directory or prefix", "backup", s3.Target(""), "--addr", p.Addr)
	kit.WantRun(t, 1, "streamd restore", "import", target, "--to", p.Addr)

	store, err := objects.Open(target, s3.Options())
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	bad := *bundle.Load()
	if err := store.Delete(t.Context(), bad); err != nil {
		t.Fatal(err)
	}
	run(1, bad+" is missing", "restore", target, suite.ShortDir(t))
	if err := store.Put(t.Context(), bad, []byte("spoilt")); err != nil {
		t.Fatal(err)
	}
	run(0, "damage: .*"+bad, "restore", target, suite.ShortDir(t), "--allow-damage")
	run(0, "replaced 1 damaged bundle", "backup", target, "--addr", p.Addr, "--quick=false")

	p.Kill()
	if err := os.Remove(filepath.Join(p.GivenDir(), bad)); err != nil {
		t.Fatal(err)
	}
	run(0, "replaced: .*no damage", "check", p.GivenDir(), "--repair", "--from", target)

	member := kit.StartRestored(t, p.GivenDir(), "--cluster")
	member.Eventually(want, "XRANGE", "s", "-", "+")
	member.Stop()
	node := member.GivenDir()
	accept := kit.WantRun(t, 0, `--accept (\S+)`, "cluster", "salvage", node)[1]
	run(0, "is complete", "cluster", "salvage", node, "--accept", accept, "--to", target+"2")
	wantRestored(target + "2")
}
