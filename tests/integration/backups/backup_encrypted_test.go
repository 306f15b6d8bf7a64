package backups

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"filippo.io/age"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/s3test"
	"github.com/streamd/streamd/tests/suite"
)

// newBackupKey returns a public key, and the file of its private key.
func newBackupKey(t *testing.T) (recipient, identity string) {
	t.Helper()
	identity = filepath.Join(t.TempDir(), "key")
	key, err := age.GenerateX25519Identity() //nolint:staticcheck // most keys in use are of this kind
	if err == nil {
		err = os.WriteFile(identity, []byte(key.String()), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return key.Recipient().String(), identity
}

// contentsBelow returns all files of a directory by their paths.
func contentsBelow(t *testing.T, dir string) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	if err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files[path], err = os.ReadFile(path)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return files
}

// wantAllEncrypted checks that a target has each kind of data, and shows none of it.
func wantAllEncrypted(t *testing.T, target string) {
	t.Helper()
	seen, hash := map[string]bool{}, fmt.Sprintf("%x", sha256.Sum256([]byte("annspassword")))
	for path, data := range contentsBelow(t, target) {
		switch kind, text := filepath.Ext(path), string(data); {
		case strings.Contains(text, "topsecret") || strings.Contains(text, hash):
			t.Errorf("%s shows a secret", path)
		case strings.Contains(text, "\nage-encryption.org/v1\n"):
			seen[kind] = true
		case text != "" && !slices.Contains([]string{".json", ".owner", ".head", ".base", ".split", ".tmp"}, kind):
			t.Errorf("%s is plain", path)
		}
	}
	for _, kind := range []string{".snap", ".state", ".changes", ".bundle", ".config"} {
		if !seen[kind] {
			t.Errorf("the target has no %s", kind)
		}
	}
}

// wantRestoredWithConfig restores a server, which must have a digest, the user ann and a setting.
func wantRestoredWithConfig(t *testing.T, digest, backup string, flags ...string) {
	t.Helper()
	dir := suite.ShortDir(t)
	kit.WantRun(t, 0, "has the state", append([]string{"restore", backup, dir, "--with-users", "--with-settings"}, flags...)...)
	p := kit.StartStreamd(t, kit.Binary, "--dir", dir)
	defer p.Kill()
	c := p.Client()
	c.Want(digest, "DEBUG", "DIGEST")
	c.Want("+OK", "AUTH", "ann", "annspassword")
	if got := c.Do("CONFIG", "GET", "slowlog-max-len").String(); !strings.Contains(got, `"77"`) {
		t.Errorf("the setting: %s", got)
	}
}

func TestEncryptedBackupOfServer(t *testing.T) {
	suite.Long(t, "package backup tests the format")
	t.Parallel()
	u, dir := newUploads(t), filepath.Join(suite.ShortDir(t), "new")
	oldKey, oldFile := newBackupKey(t)
	key, file := newBackupKey(t)
	p := kit.StartTCP(t, kit.Binary, "--user", "ann on >annspassword +@all", "--slowlog-max-len", "77")
	addLastingBundles(p)
	p.Restart(u.settings("--backup-recipient", oldKey)...)
	u.await(p)
	p.Client().RunLines("SET topsecret topsecret")
	first, digest := u.dir+"/manifests/00000001.json", p.Client().Do("DEBUG", "DIGEST").String()
	kit.WantRun(t, 1, "takes no plain data", "backup", u.dir, "--addr", p.Addr)
	kit.WantRun(t, 2, "the key is empty", "backup", dir, "--addr", p.Addr, "--backup-recipient", "")
	kit.WantRun(t, 0, "0 of 4 bundles.*--identity", "backup", u.dir, "--addr", p.Addr, "--backup-recipient", oldKey)
	wantRestoredWithConfig(t, digest, first, "--identity", oldFile)
	u.await(p)

	p.Restart(u.settings()...)
	p.Client().RunLines("SET later topsecret")
	p.Eventually("takes no plain data", "INFO", "backup")
	p.Eventually("takes no plain data", "XBACKUP", "TAKEOVER")
	p.Restart(u.settings("--backup-recipient", key)...)
	u.await(p)
	digest = p.Client().Do("DEBUG", "DIGEST").String()
	p.Stop()
	wantAllEncrypted(t, u.dir)
	wantRestoredWithConfig(t, digest, u.dir, "--identity", file)
	kit.WantRun(t, 0, "any moment", "backup", "list", u.dir)
	kit.WantRun(t, 0, "no damage", "backup", "verify", u.dir, "--identity", file, "--identity", oldFile)
	kit.WantRun(t, 1, `^[^\n]*is encrypted to `+oldKey[:20], "backup", "verify", u.dir)
	kit.WantRun(t, 1, "the whole target", "restore", u.dir+"/snapshots/00000001-1.snap", dir)
	kit.WantRun(t, 1, "--identity FILE", "restore", u.dir, dir)
	kit.WantRun(t, 1, key[:20]+".* but .*"+oldKey[:20], "restore", u.dir, dir, "--identity", oldFile)
	kit.WantRun(t, 1, oldKey[:20]+".* but .*"+key[:20], "restore", first, dir, "--identity", file)
	if _, err := os.Stat(dir); err == nil {
		t.Error("a refused command has made its directory")
	}

	if err := os.RemoveAll(p.GivenDir() + "/bundles"); err != nil {
		t.Fatal(err)
	}
	kit.WantRun(t, 2, "--identity FILE", "check", p.GivenDir(), "--repair", "--from", u.dir)
	kit.WantRun(t, 0, "replaced: .*no damage", "check", p.GivenDir(), "--repair", "--from", u.dir, "--identity", file)
}

func TestEncryptedBackupOfCluster(t *testing.T) {
	suite.Long(t, "it restarts three nodes")
	t.Parallel()
	u := newUploads(t)
	oldKey, oldFile := newBackupKey(t)
	key, file := newBackupKey(t)
	c := kit.StartTrio(t, kit.Binary, u.settings("--slowlog-max-len", "77", "--backup-recipient", oldKey)...)
	u.await(c.Leader())
	addLastingBundles(c.Leader())
	c.Leader().Client().RunLines("SET topsecret topsecret", "ACL SETUSER ann on >annspassword +@all")
	digest := c.Leader().Client().Do("DEBUG", "DIGEST").String()
	kit.WantRun(t, 0, "is complete", "backup", u.dir, "--addr", c.Leader().Addr, "--backup-recipient", oldKey)
	wantRestoredWithConfig(t, digest, u.dir+"/manifests/00000001.json", "--identity", oldFile)
	for _, p := range c.Nodes {
		p.Stop()
		p.Args[slices.Index(p.Args, oldKey)] = key
		p.Start()
		if p == c.Nodes[0] {
			kit.Until(t, "a node reports the other key", func() bool {
				return slices.ContainsFunc(c.Nodes, func(p *kit.Process) bool {
					return bytes.Contains(p.Client().Do("INFO", "backup").Text, []byte("the same backup-recipient"))
				})
			})
		}
	}
	for _, p := range c.Nodes {
		u.await(p)
	}
	for _, p := range c.Nodes {
		p.Kill()
	}
	u.check(1)
	wantAllEncrypted(t, u.dir)
	wantRestoredWithConfig(t, digest, u.dir, "--identity", file)
	kit.StartRestored(t, u.dir, "--cluster", "--with-users", "--identity", file).Eventually("OK", "AUTH", "ann", "annspassword")

	node, salvaged := c.Nodes[0].GivenDir(), suite.ShortDir(t)+"/salvaged"
	accept := kit.WantRun(t, 0, `--accept (\S+)`, "cluster", "salvage", node)[1]
	kit.WantRun(t, 0, "is complete", "cluster", "salvage", node, "--accept", accept, "--to", salvaged, "--backup-recipient", key)
	kit.WantRun(t, 0, "no damage", "backup", "verify", salvaged, "--identity", file)
}

func TestEncryptedBackupAfterConflictInBucket(t *testing.T) {
	suite.VeryLong(t, "its snapshot is large enough for a multipart upload")
	t.Parallel()
	s3, p := s3test.Start(t), kit.StartTCP(t, kit.Binary, "--user", "ann on >annspassword +@all", "--slowlog-max-len", "77")
	key, file := newBackupKey(t)
	addLastingBundles(p)
	p.Client().Want("+OK", "SET", "large", strings.Repeat("v", 20<<20))
	var completions atomic.Int64
	s3.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if r.Method == http.MethodPost && r.URL.Query().Has("uploadId") && completions.Add(1) == 1 {
			s3test.Refuse(w, http.StatusConflict, "ConditionalRequestConflict")
			return
		}
		server.ServeHTTP(w, r)
	})
	target := s3.Target("orders")
	backUp := append([]string{"backup", target, "--addr", p.Addr, "--backup-recipient", key}, s3.Flags()...)
	kit.WantRun(t, 0, "4 of 4 bundles", backUp...)
	if completions.Load() != 2 {
		t.Errorf("%d attempts to complete the snapshot, want 2", completions.Load())
	}
	wantRestoredWithConfig(t, p.Client().Do("DEBUG", "DIGEST").String(), target, append(s3.Flags(), "--identity", file)...)
	kit.WantRun(t, 0, "0 of 4 bundles", backUp...)
}

func TestPlainBackupHasUsersOnRequest(t *testing.T) {
	suite.Long(t, "it runs a dozen programs")
	t.Parallel()
	p, target := kit.StartTCP(t, kit.Binary), suite.ShortDir(t)
	key, file := newBackupKey(t)
	addLastingBundles(p)
	p.Client().RunLines("ACL SETUSER ann on >annspassword +@all", "ACL SETUSER cron on >pw +xbackup",
		"CONFIG SET slowlog-max-len 77 masterauth topsecret")
	asCron := []string{"backup", target, "--addr", p.Addr, "--user", "cron", "--password", "pw"}
	kit.WantRun(t, 0, "is complete", asCron...)
	kit.WantRun(t, 1, `NOPERM.*\+acl\|list`, append(asCron, "--backup-users", "yes")...)
	kit.WantRun(t, 1, "has no users", "restore", target, suite.ShortDir(t), "--with-users")
	kit.WantRun(t, 1, "is not encrypted", "restore", target, suite.ShortDir(t), "--identity", file)
	kit.WantRun(t, 1, "has plain backups", "backup", target, "--addr", p.Addr, "--backup-recipient", key)

	if err := os.Truncate(spoilOldestBundle(t, target, target), 100); err != nil {
		t.Fatal(err)
	}
	kit.WantRun(t, 0, "replaced 1 damaged", "backup", target, "--addr", p.Addr, "--quick", "--backup-users", "yes")
	wantRestoredWithConfig(t, p.Client().Do("DEBUG", "DIGEST").String(), target)
	kit.WantRun(t, 0, "only --with-users restores", "restore", target, suite.ShortDir(t))
	config := target + "/snapshots/00000002-0.config"
	if bytes.Contains(contentsBelow(t, target)[config], []byte("topsecret")) {
		t.Error("the backup has a secret setting")
	}
	if err := os.Remove(config); err != nil {
		t.Fatal(err)
	}
	kit.WantRun(t, 1, "config is missing", "backup", "verify", target)
	kit.WantRun(t, 1, "config is missing", "restore", target, suite.ShortDir(t), "--with-users")
}

func TestExportsAreAudited(t *testing.T) {
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary, newUploads(t).settings()...)
	kit.WantRun(t, 0, "is complete", "backup", suite.ShortDir(t), "--addr", p.Addr)
	p.Client().Send("SYNC")
	c := p.Client()
	c.RunLines("XBACKUP TAKEOVER", "ACL SETUSER ann on >pw", "AUTH ann pw")
	c.Do("XBACKUP", "BEGIN")
	for _, line := range []string{
		`export" command="XBACKUP BEGIN" user=default`, `export" command=SYNC user=default`,
		`changed" command="XBACKUP TAKEOVER"`, `refused" command="XBACKUP BEGIN" user=ann`,
	} {
		kit.Until(t, "the log has "+line, func() bool { return strings.Contains(p.Log.String(), "security: "+line) })
	}
	if strings.Contains(p.Log.String(), "XBACKUP READ") {
		t.Errorf("each piece is logged:\n%s", p.Log)
	}
}

// TestRelease040LeavesEncryptedTargets runs the old program in the directory of the target's owner.
func TestRelease040LeavesEncryptedTargets(t *testing.T) {
	suite.Long(t, "it builds the releases")
	t.Parallel()
	for _, r := range suite.Releases {
		if err := r.Missing(); err != nil {
			kit.Missing(t, err.Error())
		}
	}
	old := kit.Must[string](t)(kit.ReleasePrograms["0.4.0"]())
	u := newUploads(t)
	key, _ := newBackupKey(t)
	p := kit.StartTCP(t, kit.Binary, u.settings("--backup-recipient", key)...)
	u.await(p)
	p.Stop()
	p.Path, p.Args = old, p.Args[:len(p.Args)-2]
	for _, refusal := range []string{"newer version", "holds backup-encrypted"} {
		before := contentsBelow(t, u.dir)
		p.Start()
		p.Client().RunLines("SET topsecret topsecret")
		p.Eventually("backup_state:failing", "INFO", "backup")
		p.Eventually(refusal, "XBACKUP", "TAKEOVER")
		if out, err := kit.Command(t, old, "backup", u.dir, "--addr", p.Addr).CombinedOutput(); err == nil {
			t.Errorf("its backup succeeds: %s", out)
		}
		p.Stop()
		if !maps.EqualFunc(before, contentsBelow(t, u.dir), bytes.Equal) {
			t.Error("it has changed the target")
		}
		if err := os.RemoveAll(u.dir + "/history"); err != nil {
			t.Fatal(err)
		}
	}
}
