package workers

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

func TestWorkWithRenewedCertificate(t *testing.T) {
	t.Parallel()
	for name, early := range map[string][]string{
		"half a pair":   {"worker.crt"},
		"the pair":      {"worker.crt", "worker.key"},
		"the authority": {"ca.crt"},
	} {
		t.Run(name+" before the server", func(t *testing.T) {
			t.Parallel()
			workThroughRenewal(t, early)
		})
	}
}

// workThroughRenewal changes the authority. The worker gets some files before the server does.
func workThroughRenewal(t *testing.T, early []string) {
	old, renewed := kit.NewCertificates(t, "worker"), kit.NewCertificates(t, "worker")
	mounted := t.TempDir()
	install := func(from *kit.Certificates, files ...string) {
		for _, file := range files {
			text := kit.Must[[]byte](t)(os.ReadFile(from.Path(file)))
			kit.Equal(t, file, os.WriteFile(filepath.Join(mounted, file), text, 0o600), nil)
		}
	}
	install(old, "ca.crt", "worker.crt", "worker.key")
	port := kit.FreePort(t)
	p := kit.StartStreamd(t, kit.Binary, old.Flags(port)...)
	c := p.Client()
	var out suite.Log
	cmd := kit.Command(t, kit.Binary, "work", "s", "g", "--addr", "127.0.0.1:"+port, "--tls",
		"--cacert", filepath.Join(mounted, "ca.crt"), "--cert", filepath.Join(mounted, "worker.crt"),
		"--key", filepath.Join(mounted, "worker.key"), "--", "cat")
	cmd.Stdout = &out
	suite.Start(t, cmd)
	works := func(job string) {
		c.Do("XADD", "s", "*", "name", job)
		kit.Until(t, job, func() bool { return strings.Contains(out.String(), job) })
	}
	works("first")
	install(renewed, early...)
	c.Do("CLIENT", "KILL", "TYPE", "normal")
	works("too early")
	c.Want("+OK", "CONFIG", "SET", "tls-cert-file", renewed.Path("server.crt"), "tls-key-file", renewed.Path("server.key"),
		"tls-ca-cert-file", renewed.Path("ca.crt"))
	install(renewed, "ca.crt", "worker.crt", "worker.key")
	c.Do("CLIENT", "KILL", "TYPE", "normal")
	works("renewed")
}

// A renewal can fall between the search for the leader and the connection to it.
func TestWorkOutlastsARefusedHandshake(t *testing.T) {
	t.Parallel()
	right, wrong := kit.NewCertificates(t, "worker"), kit.NewCertificates(t)
	port, otherPort := kit.FreePort(t), kit.FreePort(t)
	p := kit.StartStreamd(t, kit.Binary, right.Flags(port)...)
	kit.StartStreamd(t, kit.Binary, wrong.Flags(otherPort)...)
	connections := 0
	link := startRoutedLink(t, func() string {
		connections++
		if connections%2 == 0 && connections <= 6 {
			return "127.0.0.1:" + otherPort
		}
		return "127.0.0.1:" + port
	}, 0)
	p.Client().RunLines("XADD s * name first")
	kit.WantRun(t, 0, "first", "work", "s", "g", "--until-empty", "--addr", link.addr, "--tls", "--cacert", right.Path("ca.crt"),
		"--cert", right.Path("worker.crt"), "--key", right.Path("worker.key"), "--", "cat")
}

func TestLastErrorOfAPythonProgram(t *testing.T) {
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	c := p.Client()
	c.Do("XADD", "s", "*", "a", "b")
	suite.Start(t, kit.Command(t, kit.Binary, "work", "s", "g", "--addr", p.Sock, "--backoff", "1h", "--",
		suite.Tool(t, "python3"), "-c", "{}['amount']"))
	kit.Until(t, "the exception", func() bool {
		return strings.Contains(c.Do("XGROUP", "DUE", "s", "g", "WITHERRORS").String(), "KeyError: 'amount'")
	})
}
