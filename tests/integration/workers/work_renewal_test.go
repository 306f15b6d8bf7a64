package workers

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// Files can be replaced before the server is ready for them, so only a restart adopts them.
func TestWorkAdoptsCertificatesAtItsRestart(t *testing.T) {
	t.Parallel()
	certs, renewed := kit.NewCertificates(t, "worker"), kit.NewCertificates(t, "worker")
	port := kit.FreePort(t)
	c := kit.StartStreamd(t, kit.Binary, certs.Flags(port)...).Client()
	var out suite.Log
	start := func() *suite.Process {
		cmd := kit.Command(t, kit.Binary, "work", "s", "g", "--addr", "127.0.0.1:"+port, "--tls",
			"--cacert", certs.Path("ca.crt"), "--cert", certs.Path("worker.crt"),
			"--key", certs.Path("worker.key"), "--", "cat")
		cmd.Stdout = &out
		cmd.Stderr = t.Output()
		return suite.Start(t, cmd)
	}
	runs := func(job string) {
		id := string(c.Do("XADD", "s", "*", "name", job).Text)
		kit.Until(t, job, func() bool { return strings.Contains(out.String(), id) })
	}
	worker := start()
	runs("first")

	copyFile(t, certs.Path("ca.crt"), certs.Path("old.crt"))
	c.Want("+OK", "CONFIG", "SET", "tls-ca-cert-file", certs.Path("old.crt"))
	for _, file := range []string{"ca.crt", "worker.crt", "worker.key"} {
		copyFile(t, renewed.Path(file), certs.Path(file))
	}
	c.Do("CLIENT", "KILL", "TYPE", "normal")
	runs("with the files of the start")

	kit.Equal(t, "SIGTERM", worker.Process.Signal(syscall.SIGTERM), nil)
	<-worker.Done
	kit.Equal(t, "the exit code", worker.ProcessState.ExitCode(), 0)
	c.Want("+OK", "CONFIG", "SET", "tls-cert-file", renewed.Path("server.crt"),
		"tls-key-file", renewed.Path("server.key"), "tls-ca-cert-file", renewed.Path("ca.crt"))
	start()
	runs("with the renewed files")
}

func copyFile(t *testing.T, from, to string) {
	text := kit.Must[[]byte](t)(os.ReadFile(from))
	kit.Equal(t, to, os.WriteFile(to, text, 0o600), nil)
}
