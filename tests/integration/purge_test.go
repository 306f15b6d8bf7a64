package integration

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// filesWith returns the files of the data directory that contain a text.
func (p *process) filesWith(text string) (paths []string) {
	_ = filepath.WalkDir(p.givenDir(), func(path string, _ fs.DirEntry, _ error) error {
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
	c := startTrio(t, binary, "--stream-compression", "no")
	leader, away := c.leader(), c.follower()
	client := leader.client()
	client.runLines("DEBUG BUNDLES TINY", "MULTI", "XADD s 1 f SECRET", "XADD s 2 f "+strings.Repeat("v", 200), "EXEC",
		"DEBUG BUNDLES NORMAL", "XADD s 3 f SECRET", "XADD s 4 f v", "XGROUP CREATE s g 0")
	c.same()
	away.kill()
	client.want(":2", "XDEL", "s", "1", "3")
	client.wantText("): away", "XPURGE")
	for _, p := range c.nodes {
		equal(t, "a node has the secret", p.filesWith("SECRET") != nil, p == away)
	}
	away.start()
	c.whole()
	away.client().want("+OK", "XPURGE")
	c.leader().client().runLines("XREADGROUP GROUP g c STREAMS s >")
	c.same()
	for _, p := range c.nodes {
		equal(t, "files with the secret", strings.Join(p.filesWith("SECRET"), " "), "")
		p.stop()
		if err := os.RemoveAll(filepath.Join(p.givenDir(), "bundles")); err != nil { // a start needs none now
			t.Fatal(err)
		}
	}
	for _, p := range c.nodes {
		p.start()
	}
	c.whole()
	c.leader().eventually("2", "XLEN", "s")
}
