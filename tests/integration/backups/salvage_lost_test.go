package backups

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestSalvageOfLostShard loses the one of eight shards that has the stream s on disk.
func TestSalvageOfLostShard(t *testing.T) {
	suite.Long(t, "it restores three clusters")
	t.Parallel()
	work := suite.ShortDir(t)
	continuous, single, foreign := work+"/continuous", work+"/single", work+"/foreign"
	p, _ := kit.StartMember(t, "--bootstrap", "--shards", "4", "--backup-target", continuous, "--backup-interval", "100ms")
	p.Eventually("cluster_state:ok", "CLUSTER", "INFO")
	set := func(value string) {
		for i := range 40 {
			p.Eventually("+OK", "SET", fmt.Sprint(i, "key"), value)
		}
	}
	set("before the splits")
	addLastingBundles(p)
	kit.WantRun(t, 0, "", "backup", single, "--addr", p.Addr)
	kit.WantRun(t, 0, "", "backup", foreign, "--addr", kit.StartTCP(t, kit.Binary).Addr)
	p.Operate("split --shards 8 --yes", 0, "")
	set("uploaded")
	awaitBackup(p)
	p.Restart("--backup-target", "")
	set("newest")
	p.Client().RunLines("ACL SETUSER ann on >hers", "XPOLICY SET all MATCH *capped MAXLEN 1")
	entries, lost := allOfS(p), ""
	for _, sh := range p.ClusterStatus(t).Shards {
		if sh.Slots == "2048-4095" {
			lost = fmt.Sprint(sh.Number)
		}
	}
	p.Operate("snapshot", 0, "") // or the log of the parent would have an old state of the shard
	p.Kill()
	dir := p.GivenDir()
	for _, name := range []string{"group-" + lost, "bundles"} {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}

	accept := kit.WantRun(t, 0, `--accept (\S+`+lost+`=backup\S*) --from BACKUP`, "cluster", "salvage", dir)[1]
	salvage := func(code int, pattern, how string, more ...string) string {
		t.Helper()
		to := filepath.Join(suite.ShortDir(t), "last")
		args := []string{"cluster", "salvage", dir, "--to", to, "--accept", strings.Replace(accept, "backup", how, 1)}
		kit.WantRun(t, code, pattern, slices.Concat(args, more)...)
		return to
	}
	salvage(1, "give up its keys with --accept "+lost+"=empty", "0")
	salvage(2, "must be given together", "backup")
	salvage(2, "must be given together", "empty", "--from", single)
	salvage(1, "is not a backup of this cluster", "backup", "--from", foreign)
	if info, err := os.Stat(salvage(0, "users are left out", "empty", "--backup-users", "no")); err != nil || info.IsDir() {
		t.Errorf("without users and bundles the backup is no file: %v", err)
	}
	for value, to := range map[string]string{
		"":                  salvage(0, "stays empty.*--with-users", "empty"),
		"uploaded":          salvage(0, `gets \d+ keys of \S+ at`, "backup", "--from", continuous),
		"before the splits": salvage(0, `gets \d+ keys of backup 1`, "backup", "--from", single),
	} {
		again := kit.StartRestored(t, to, "--cluster", "--with-users")
		again.Eventually("cluster_state:ok", "CLUSTER", "INFO")
		c := again.Client()
		for i := range 40 {
			key, want := fmt.Sprint(i, "key"), "newest"
			if machine.Slot([]byte(key))/2048 == 1 {
				want = value
			}
			if got := c.Do("GET", key); string(got.Text) != want {
				t.Errorf("%s is %s, want %q", key, got, want)
			}
		}
		if got := allOfS(again); (got == entries) != (value != "") {
			t.Errorf("with %q the stream is %.100s", value, got)
		}
		c.RunLines("XADD {s}capped * f v", "XADD {s}capped * f v")
		again.Eventually(":1", "XLEN", "{s}capped")
		c.Want("+OK", "AUTH", "ann", "hers")
		again.Kill()
	}
}
