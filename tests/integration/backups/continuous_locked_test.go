package backups

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/s3test"
	"github.com/streamd/streamd/tests/suite"
)

// TestLockedBucket follows the sections on locked buckets in docs/backups.md and docs/restore.md.
func TestLockedBucket(t *testing.T) {
	s3, dir := s3test.StartMinIO(t), suite.ShortDir(t)
	if _, err := exec.LookPath("mc"); err != nil {
		kit.Missing(t, "mc, the client of MinIO, is not in PATH")
	}
	shell := func(line string) ([]byte, error) {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", line)
		cmd.Dir, cmd.Env = dir, []string{
			"HOME=" + dir, "PATH=" + filepath.Dir(kit.PlainBinary) + ":" + os.Getenv("PATH"), "MC_UPDATE=off",
			"AWS_ENDPOINT_URL=" + s3.Endpoint, "AWS_SHARED_CREDENTIALS_FILE=keys",
		}
		return cmd.CombinedOutput()
	}
	run := func(lines ...string) {
		t.Helper()
		for _, line := range lines {
			if out, err := shell(line); err != nil {
				t.Fatalf("%s: %v\n%s", line, err, out)
			}
		}
	}
	page := kit.ReadText(t, "../../../docs/backups.md") + kit.ReadText(t, "../../../docs/restore.md")
	commands := regexp.MustCompile(`(?m)^    (mc|streamd) .*vault.*`).FindAllString(page, -1)
	policy := regexp.MustCompile("(?s)```json(.*?)```").FindStringSubmatch(page)[1]
	setUp, renew, recovery := commands[:3], commands[3], commands[4:]

	run("mc alias set store " + s3.Endpoint + " " + s3test.AccessKey + " '" + s3test.SecretKey + "'")
	run(setUp...)
	run("echo '"+policy+"' > policy", "mc admin policy create store backup policy",
		"mc admin user add store server password", "mc admin policy attach store backup --user server",
		`printf '[default]\naws_access_key_id = server\naws_secret_access_key = password\n' > keys`)
	u := newUploads(t)
	p := kit.StartTCP(t, kit.Binary, "--backup-target", "s3://vault/orders", "--backup-interval", "100ms",
		"--backup-endpoint", s3.Endpoint, "--backup-credentials-file", filepath.Join(dir, "keys"))
	addLastingBundles(p)
	u.await(p)
	p.Eventually("new snapshots", "XBACKUP", "REPAIR", "FORCE")
	u.await(p)
	run("streamd backup s3://vault/orders --addr " + p.Addr)
	u.change(p)
	u.await(p)
	want, at := p.Digest(), time.UnixMilli(nextMS()).Format(time.RFC3339Nano)
	// mc rounds the end of a lock down to a second, and MinIO refuses to shorten a lock.
	uploaded := time.Now().Unix()
	kit.Until(t, "the next second begins", func() bool { return time.Now().Unix() > uploaded })
	run(renew)
	p.Kill()

	run("echo junk | mc pipe store/vault/orders/history/now/2.owner", "mc rm --recursive --force store/vault/orders")
	if out, err := shell("streamd restore s3://vault/orders nothing"); err == nil {
		t.Fatalf("the emptied bucket: %s", out)
	}
	if out, _ := shell("mc rm --recursive --force --versions store/vault/orders/bundles"); !strings.Contains(string(out), "WORM") {
		t.Fatalf("an administrator deletes versions: %s", out)
	}
	for _, line := range recovery {
		run(strings.NewReplacer("2027-03-01T14:02:00Z", at, "/var/lib/streamd-", "").Replace(line))
	}
	run("streamd restore 's3://vault/orders/manifests/00000001.json?at=" + at + "' single")
	kit.StartTCP(t, kit.Binary, "--dir", filepath.Join(dir, "restored")).Eventually(want, "DEBUG", "DIGEST")
}

// TestIdleClusterRequests counts at a real bucket what TestIdleClusterCost counts in fake time.
func TestIdleClusterRequests(t *testing.T) {
	const rounds, roundsInMonth = 62, 30 * 8640 // with two checks for losses
	s3, u := s3test.StartMinIO(t), newUploads(t)
	c := kit.StartNodes(t, kit.PlainBinary, append(s3.Flags(),
		"--backup-target", s3.Target("idle"), "--backup-interval", "1s", "--cluster-shards", "16")...)
	c.Replicated(16)
	kit.WantRun(t, 0, "", "cluster", "rebalance", "--addr", c.Nodes[0].Addr)
	for range 15 { // the first expiry passes
		u.await(c.Nodes[0])
	}
	var writes, reads, headListings atomic.Int64
	s3.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		prefix := r.URL.Query().Get("prefix")
		if r.Method == http.MethodPut || prefix != "" {
			writes.Add(1)
		} else if r.Method == http.MethodGet {
			reads.Add(1)
		}
		if strings.Contains(prefix, "/now/") {
			headListings.Add(1)
		}
		server.ServeHTTP(w, r)
	})
	<-time.After(rounds * time.Second) // the period of the measurement
	s3.SetFault(nil)
	u.await(c.Nodes[0])
	dollars := (float64(writes.Load())*5e-6 + float64(reads.Load())*0.4e-6) * roundsInMonth / rounds
	t.Logf("%d writes and listings, %d reads: $%.2f a month", writes.Load(), reads.Load(), dollars)
	if dollars > 34.0/4 || headListings.Load() > 0 {
		t.Errorf("$%.2f a month, %d listings of heads", dollars, headListings.Load())
	}
}
