package backups

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// filesWith returns the files of the data directory that contain a text.
func filesWith(p *kit.Process, text string) (paths []string) {
	_ = filepath.WalkDir(p.GivenDir(), func(path string, _ fs.DirEntry, _ error) error {
		if content, _ := os.ReadFile(path); bytes.Contains(content, []byte(text)) {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}

func TestClusterPurge(t *testing.T) {
	suite.Long(t, "starts a cluster twice")
	t.Parallel()
	c := kit.StartTrio(t, kit.Binary, "--stream-compression", "no")
	leader, away := c.Leader(), c.Follower()
	client := leader.Client()
	client.RunLines("DEBUG BUNDLES TINY", "MULTI", "XADD s 1 f SECRET", "XADD s 2 f "+strings.Repeat("v", 200), "EXEC",
		"DEBUG BUNDLES NORMAL", "XADD s 3 f SECRET", "XADD s 4 f v", "XGROUP CREATE s g 0")
	c.Same()
	away.Kill()
	client.Want(":2", "XDEL", "s", "1", "3")
	client.WantText("): away", "XPURGE")
	for _, p := range c.Nodes {
		kit.Equal(t, "a node has the secret", filesWith(p, "SECRET") != nil, p == away)
	}
	away.Start()
	c.Whole()
	away.Client().Want("+OK", "XPURGE")
	c.Leader().Client().RunLines("XREADGROUP GROUP g c STREAMS s >")
	c.Same()
	for _, p := range c.Nodes {
		kit.Equal(t, "files with the secret", strings.Join(filesWith(p, "SECRET"), " "), "")
		p.Stop()
		if err := os.RemoveAll(filepath.Join(p.GivenDir(), "bundles")); err != nil { // a start needs none now
			t.Fatal(err)
		}
	}
	for _, p := range c.Nodes {
		p.Start()
	}
	c.Whole()
	c.Leader().Eventually("2", "XLEN", "s")
}
