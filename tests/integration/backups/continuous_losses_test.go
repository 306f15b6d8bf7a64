package backups

import (
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/s3test"
	"github.com/streamd/streamd/tests/suite"
)

func TestLostAndCutObjectsAreSentAgain(t *testing.T) {
	suite.Long(t, "package uploader tests the same without bundles and encryption")
	t.Parallel()
	u, key, keyFile := newUploads(t), kit.Must[*age.HybridIdentity](t)(age.GenerateHybridIdentity()), filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(keyFile, []byte(key.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	p := kit.StartTCP(t, kit.Binary)
	addLastingBundles(p)
	p.Restart(u.settings("--backup-recipient", key.Recipient().String())...)
	u.await(p)
	cut := func(file string) error { return os.Truncate(file, kit.Must[os.FileInfo](t)(os.Stat(file)).Size()-1) }
	for n, loss := range []struct {
		files string
		harm  func(string) error
	}{{"history/1/0/*.changes", cut}, {"bundles/*/*", cut}, {"bundles/*/*", os.Remove}} {
		u.change(p)
		u.await(p)
		if err := loss.harm(kit.Must[[]string](t)(filepath.Glob(filepath.Join(u.dir, loss.files)))[0]); err != nil {
			t.Fatal(err)
		}
		c := p.Client()
		reply := c.Do("XBACKUP", "REPAIR")
		if c.Number("backup", "backup_gaps") != n+1 {
			t.Fatalf("%s: %s\n%s", loss.files, reply, p.Log)
		}
		u.await(p)
		kit.WantRun(t, 0, "", "restore", u.dir, suite.ShortDir(t), "--identity", keyFile)
	}
}

// The checks and the search for the newest era list from the middle of a folder.
func TestWholeBucketHasNoLosses(t *testing.T) {
	suite.VeryLong(t, "it starts two S3 servers")
	for _, s3 := range []*s3test.Server{s3test.Start(t), s3test.StartMinIO(t)} {
		u, store := newUploads(t), kit.Must[objects.Store](t)(objects.Open(s3.Target("a/b"), s3.Options()))
		t.Cleanup(store.Close)
		p := kit.StartTCP(t, kit.Binary, append(s3.Flags(), "--backup-target", s3.Target("a/b"), "--backup-interval", "100ms")...)
		for era := 1; era <= 11; era++ {
			for range 2 {
				u.change(p)
				u.await(p)
			}
			p.Eventually("no object", "XBACKUP", "REPAIR")
			if owner, err := backup.FindOwner(t.Context(), store, 0); owner.Era != era || err != nil {
				t.Fatalf("era %d, want %d: %v\n%s", owner.Era, era, err, p.Log)
			}
			p.Eventually("new snapshots", "XBACKUP", "REPAIR", "FORCE")
		}
		p.Kill()
	}
}
