package workers

import (
	"os"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

func TestWorkWithRenewedCertificate(t *testing.T) {
	t.Parallel()
	old, renewed := kit.NewCertificates(t, "worker"), kit.NewCertificates(t, "worker")
	port := kit.FreePort(t)
	p := kit.StartStreamd(t, kit.Binary, old.Flags(port)...)
	c := p.Client()
	var out suite.Log
	cmd := kit.Command(t, kit.Binary, "work", "s", "g", "--addr", "127.0.0.1:"+port, "--tls", "--cacert", old.Path("ca.crt"),
		"--cert", old.Path("worker.crt"), "--key", old.Path("worker.key"), "--", "cat")
	cmd.Stdout = &out
	suite.Start(t, cmd)
	works := func(job string) {
		c.Do("XADD", "s", "*", "name", job)
		kit.Until(t, job, func() bool { return strings.Contains(out.String(), job) })
	}
	renew := func(files ...string) {
		for _, file := range files {
			text := kit.Must[[]byte](t)(os.ReadFile(renewed.Path(file)))
			kit.Equal(t, file, os.WriteFile(old.Path(file), text, 0o600), nil)
		}
		c.Do("CLIENT", "KILL", "TYPE", "normal")
	}
	works("first")
	renew("worker.crt")
	works("without the new key")
	c.Want("+OK", "CONFIG", "SET", "tls-cert-file", renewed.Path("server.crt"), "tls-key-file", renewed.Path("server.key"),
		"tls-ca-cert-file", renewed.Path("ca.crt"))
	renew("worker.key", "ca.crt")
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
