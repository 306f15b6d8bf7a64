package importer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/streamd/streamd/resp"
)

// ask sends a command to a single server, and waits for the answer for a limited time.
func (p *Place) ask(words ...string) (resp.Value, error) { return p.nodes[0].ask(words...) }

func (n *node) ask(words ...string) (resp.Value, error) {
	_ = n.conn.SetDeadline(time.Now().Add(answerTime)) // fails only if closed; then the command fails too
	defer func() { _ = n.conn.SetDeadline(time.Time{}) }()
	return n.do(words...)
}

// askUntilAnswered is like ask, but reconnects and repeats the command if there is no reply.
func (p *Place) askUntilAnswered(pause time.Duration, words ...string) (v resp.Value, err error) {
	for range mostAsked {
		v, err = p.ask(words...)
		if err == nil || errors.As(err, new(resp.Error)) && !errors.Is(err, resp.ErrLoading) {
			return v, err
		}
		time.Sleep(pause)
		ctx, cancel := context.WithCancel(p.ctx) // canceling ctx closes the connection
		late := time.AfterFunc(answerTime, cancel)
		conn, failed := p.dial(ctx, p.nodes[0].addr)
		late.Stop()
		if failed == nil {
			_ = p.nodes[0].conn.Close()
			p.nodes[0].conn, p.nodes[0].Client = conn, resp.NewClient(conn)
		}
	}
	return v, err
}

// info returns the fields of a section of INFO.
func (n *node) info(section string) (map[string]string, error) {
	v, err := n.ask("INFO", section)
	return fields(v.Text), err
}

func (n *node) replication() (map[string]string, error) { return n.info("replication") }

// setting returns the value of a setting.
func (n *node) setting(name string) (string, error) {
	v, err := n.ask("CONFIG", "GET", name)
	if err != nil {
		return "", err
	}
	if len(v.Elems) != 2 {
		return "", fmt.Errorf("%s: CONFIG: %w", n.addr, resp.Error("ERR there is no setting "+name))
	}
	return string(v.Elems[1].Text), nil
}

// configFile returns the path of the server's configuration file, "" if it names none.
func (n *node) configFile() string {
	info, _ := n.info("server") // empty after an error
	return info["config_file"]
}

// sharesConfig reports whether two servers on one host were started with the same file. Neither may
// rewrite it, because the other would refuse some of the new lines at its next start.
func sharesConfig(a, b *node) bool {
	file := a.configFile()
	return file != "" && file == b.configFile() && a.remoteHost() == b.remoteHost()
}

// remoteHost returns the IP address of the server, "" if it runs on this machine.
func (n *node) remoteHost() string {
	if addr, ok := n.conn.RemoteAddr().(*net.TCPAddr); ok && !addr.IP.IsLoopback() {
		return addr.IP.String()
	}
	return ""
}

func (n *node) close() { _ = n.conn.Close() }
