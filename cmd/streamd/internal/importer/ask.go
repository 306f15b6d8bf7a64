package importer

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
)

// ask sends a command to a single server, and waits for the answer for a limited time.
func (p *Place) ask(words ...string) (resp.Value, error) { return p.Nodes[0].Ask(words...) }

// askUntilAnswered is like ask, but reconnects and repeats the command if there is no reply.
func (p *Place) askUntilAnswered(pause time.Duration, words ...string) (v resp.Value, err error) {
	for range maxAttempts {
		v, err = p.ask(words...)
		if err == nil || errors.As(err, new(resp.Error)) && !errors.Is(err, resp.ErrLoading) {
			return v, err
		}
		time.Sleep(pause)
		// A refused login must not look like a refusal of the command.
		if next := p.Conn(p.Nodes[0].Addr); next.Probe() == nil {
			p.Nodes[0].Close()
			*p.Nodes[0] = *next
		}
	}
	return v, err
}

// askInfo returns the fields of a section of INFO.
func askInfo(n *connect.Conn, section string) (connect.Fields, error) {
	v, err := n.Ask("INFO", section)
	return connect.ParseInfo(v), err
}

// askSetting returns the value of a setting.
func askSetting(n *connect.Conn, name string) (string, error) {
	v, err := n.Ask("CONFIG", "GET", name)
	if err != nil {
		return "", err
	}
	if len(v.Elems) != 2 {
		return "", fmt.Errorf("%s: CONFIG: %w", n.Addr, resp.Error("ERR there is no setting "+name))
	}
	return string(v.Elems[1].Text), nil
}

// configFile returns the path of the server's configuration file, "" if it names none.
func configFile(n *connect.Conn) string {
	info, _ := askInfo(n, "server") // empty after an error
	return info["config_file"]
}

// sharesConfig reports whether two servers on one host were started with the same file. Neither may
// rewrite it, because the other would refuse some of the new lines at its next start.
func sharesConfig(a, b *connect.Conn) bool {
	file := configFile(a)
	return file != "" && file == configFile(b) && remoteHost(a) == remoteHost(b)
}

// remoteHost returns the IP address of the server, "" if it runs on this machine.
func remoteHost(n *connect.Conn) string {
	if addr, ok := n.RemoteAddr().(*net.TCPAddr); ok && !addr.IP.IsLoopback() {
		return addr.IP.String()
	}
	return ""
}
