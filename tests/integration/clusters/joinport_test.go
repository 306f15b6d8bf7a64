package clusters

import (
	"path/filepath"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

func TestJoinAtClientPort(t *testing.T) {
	suite.Long(t, "without TLS the handshake has to time out")
	t.Parallel()
	other, dir := kit.StartTCP(t, kit.Binary), t.TempDir()
	kit.WantRun(t, 0, "a.crt", "cluster", "certs", "--dir", dir, "a")
	for _, args := range [][]string{{"--insecure-peers"}, {
		"--cluster-tls-cert-file", filepath.Join(dir, "a.crt"),
		"--cluster-tls-key-file", filepath.Join(dir, "a.key"),
		"--cluster-tls-ca-file", filepath.Join(dir, "ca.crt"),
	}} {
		args = append(args, "--cluster", "--cluster-port", kit.FreePort(t), "--join", other.Addr)
		kit.StartTCP(t, kit.Binary, args...).InLog("Nodes meet at cluster-port")
	}
}
