package main

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/streamd/streamd/resp"
)

// otherServerError says which other program answers instead of a streamd.
type otherServerError struct{ error }

// notStreamd returns an error if the fields of INFO server come from another program. It returns
// nil if there are no fields to decide by.
func notStreamd(addr string, info map[string]string) error {
	name := ""
	switch {
	case info["streamd_version"] != "" || info["redis_version"] == "":
		return nil
	case info["redis_mode"] == "sentinel":
		name = "a Redis Sentinel " + info["redis_version"]
	case info["valkey_version"] != "":
		name = "a Valkey " + info["valkey_version"]
	case info["dragonfly_version"] != "":
		name = "a Dragonfly " + info["dragonfly_version"]
	default:
		name = "a Redis " + info["redis_version"]
	}
	return otherServerError{fmt.Errorf("%s is %s, no streamd", addr, resp.Printable(name, ""))}
}

// notStreamd asks the server which program it is, and returns an error if it is not streamd. It
// returns nil if the request fails.
func (a *asker) notStreamd() error {
	info, err := a.info("server")
	if err != nil {
		return nil
	}
	return notStreamd(a.addr, info)
}

// headConn keeps the first bytes that a server sends.
type headConn struct {
	net.Conn
	head []byte
}

// headBytes is enough to recognize a server's protocol.
const headBytes = 64

func (c *headConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.head = append(c.head, p[:min(n, headBytes-len(c.head))]...)
	return n, err
}

// noReply explains an answer in another protocol, or a missing answer.
func (a *asker) noReply(err error) error {
	head := a.head.head
	if len(head) == 0 {
		return fmt.Errorf("%s hung up before it answered: whether it did what was asked is not known", a.addr)
	}
	if bytes.HasPrefix(head, []byte("\x15\x03")) { // a TLS alert
		return fmt.Errorf("%s speaks TLS: give --tls", a.addr)
	}
	for _, known := range []struct{ begin, what string }{
		{"HTTP/", "a web server"},
		{"SSH-", "an SSH server"},
	} {
		if bytes.HasPrefix(head, []byte(known.begin)) {
			return otherServerError{fmt.Errorf("%s is %s", a.addr, known.what)}
		}
	}
	if !errors.Is(err, resp.ErrReply) {
		return fmt.Errorf("%s hung up within its answer: whether it did what was asked is not known", a.addr)
	}
	line, _, _ := strings.Cut(string(head), "\n")
	return otherServerError{fmt.Errorf("%s does not speak the Redis protocol: it answered %s", a.addr, resp.Quote([]byte(strings.TrimRight(line, "\r"))))}
}
