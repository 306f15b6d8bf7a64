package clusters

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// A node gets the files of a new authority by mistake. The test follows the advice of the finding.
func TestRenewalWithAnotherAuthority(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	right, wrong := t.TempDir(), t.TempDir()
	kit.WantRun(t, 0, "", "cluster", "certs", "a", "b", "c", "--dir", right)
	kit.WantRun(t, 0, "", "cluster", "certs", "c", "--dir", wrong)
	var name, dir string // of the last node
	install := func(from string) {
		for _, file := range []string{name + ".crt", name + ".key", "ca.crt"} {
			text := kit.ReadText(t, filepath.Join(from, file))
			kit.Equal(t, file, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600), nil)
		}
	}
	names := []string{"a", "b", "c"}
	c := kit.StartEach(t, kit.Binary, func() []string {
		name = names[0]
		names = names[1:]
		dir = t.TempDir()
		install(right)
		return append(kit.PatientNodes(), "--cluster-insecure-peers", "no",
			"--cluster-tls-ca-file", filepath.Join(dir, "ca.crt"),
			"--cluster-tls-cert-file", filepath.Join(dir, name+".crt"),
			"--cluster-tls-key-file", filepath.Join(dir, name+".key"))
	})
	c.Whole()
	first := c.Nodes[0]
	worker := first.StartWorker("jobs")
	worker.Works("before")

	install(wrong)
	first.Eventually("--renew", "INFO", "checks")
	first.ToolSays(6, "another authority", "status", "--check")
	worker.Works("meanwhile")

	kit.WantRun(t, 0, "Renewed", "cluster", "certs", "--renew", name, "--dir", right)
	install(right)
	client := first.Client()
	kit.Until(t, "the finding ends", func() bool { return !strings.Contains(string(client.Do("INFO", "checks").Text), "--renew") })
	c.Nodes[2].Restart()
	c.Whole()
	worker.Works("afterwards")
}
