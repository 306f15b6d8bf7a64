package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/admin"
)

// dialWithin bounds the time to reach a node. Answers are waited for until the user loses patience: changes take as long as they take.
const dialWithin = 5 * time.Second

// asker asks a node on behalf of a command line.
type asker struct {
	ctx            context.Context // ends at Ctrl-C
	network        string          // "" tcp
	addr           string
	user, password string
	secure         *tls.Config // nil: without TLS
	flags          login       // of an import: the flags that user, password and secure come from
	out            io.Writer
	json           bool

	conn   net.Conn // nil: not connected yet
	head   *headConn
	client *resp.Client
	forget func() bool // ends what closes conn with ctx
}

// unreachedError is about a node that was to be asked.
type unreachedError struct{ error }

func (e unreachedError) Unwrap() error { return e.error }

// passwordError is about a server that answers only to those who log in.
type passwordError struct{ error }

func (a *asker) connect() error {
	dialer := net.Dialer{Timeout: dialWithin}
	conn, err := dialer.DialContext(a.ctx, cmp.Or(a.network, "tcp"), a.addr)
	if err == nil && a.secure != nil {
		conn, err = a.encrypt(conn)
	}
	if err != nil {
		return unreachedError{err}
	}
	a.head = &headConn{Conn: conn}
	a.conn, a.client = conn, resp.NewClient(a.head)
	a.forget = context.AfterFunc(a.ctx, func() { _ = conn.Close() })
	words := []string{"AUTH", a.password}
	if a.user != "" {
		words = []string{"AUTH", a.user, a.password}
	}
	if a.password != "" {
		if _, err := a.do(words...); err != nil {
			return err
		}
	}
	return nil
}

// encrypt shakes hands. The certificate has to name the host that was asked for, unless the user gave another name.
func (a *asker) encrypt(conn net.Conn) (net.Conn, error) {
	config := a.secure.Clone()
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(a.addr) // it was just connected to
	}
	ctx, done := context.WithTimeout(a.ctx, dialWithin)
	defer done()
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("%s: %w", a.addr, err)
	}
	return secure, nil
}

// another returns an asker with the same login, which is not connected yet.
func (a *asker) another(addr string) asker {
	other := asker{ctx: a.ctx, addr: addr, user: a.user, password: a.password, secure: a.secure, out: io.Discard}
	if addr == a.addr {
		other.network = a.network
	}
	return other
}

func (a *asker) close() {
	if a.conn != nil {
		a.forget()
		_ = a.conn.Close()
		a.conn = nil
	}
}

// do sends a command and returns the answer, or the error that it is.
func (a *asker) do(words ...string) (resp.Value, error) {
	if a.conn == nil {
		if err := a.connect(); err != nil {
			return resp.Value{}, err
		}
	}
	v, err := a.client.Do(words...)
	switch {
	case err != nil && errors.Is(a.ctx.Err(), context.DeadlineExceeded):
		return v, fmt.Errorf("%s has not answered in time: --timeout says how long to wait", a.addr)
	case errors.Is(err, io.EOF), errors.Is(err, resp.ErrReply):
		return v, a.noReply(err)
	case err != nil:
		return v, err
	}
	switch err := v.Err(); {
	case err == nil:
		return v, nil
	case strings.HasPrefix(err.Error(), "NOAUTH"):
		return v, passwordError{fmt.Errorf("%s asks for a password: give --password, or set REDISCLI_AUTH", a.addr)}
	default:
		return v, fmt.Errorf("%s answered: %w", a.addr, err)
	}
}

// status asks what the node knows of its cluster.
func (a *asker) status() (*admin.ClusterStatus, error) {
	v, err := a.do("CLUSTER", "STATUS")
	if errors.As(err, new(resp.Error)) {
		err = cmp.Or(a.notStreamd(), err)
	}
	if err != nil {
		return nil, err
	}
	s := &admin.ClusterStatus{}
	if err := json.Unmarshal(v.Text, s); err != nil {
		return nil, fmt.Errorf("%s answered CLUSTER STATUS in a way that is not understood: %w", a.addr, err)
	}
	return s, nil
}

// turnTo goes on with another node.
func (a *asker) turnTo(n *admin.ClusterStatusNode) error {
	host := n.IP
	if host == "" { // it does not know: then it is where this one is
		host, _, _ = net.SplitHostPort(a.addr)
	}
	a.close()
	a.network, a.addr = "", net.JoinHostPort(host, strconv.Itoa(n.Port))
	return a.connect()
}

// findNode finds the node that a user means: by its id, else by its name, else by the beginning of its id or its address.
func findNode(s *admin.ClusterStatus, word string) (*admin.ClusterStatusNode, error) {
	var named, found []*admin.ClusterStatusNode
	var names []string
	for i := range s.Nodes {
		n := &s.Nodes[i]
		names = append(names, label(n))
		switch {
		case n.ID == word:
			return n, nil
		case n.Name == word && word != "":
			named = append(named, n)
		case strings.HasPrefix(n.ID, strings.ToLower(word)) || word == clientAddress(n) || word == net.JoinHostPort(n.Hostname, strconv.Itoa(n.Port)):
			found = append(found, n)
		}
	}
	if len(named) > 0 {
		found = named
	}
	switch {
	case len(found) == 1 && word != "":
		return found[0], nil
	case len(found) == 0:
		return nil, usageError{fmt.Errorf("there is no node %q; there are %s", word, strings.Join(names, ", "))}
	}
	names = nil
	for _, n := range found {
		names = append(names, fmt.Sprintf("%s (%s)", label(n), shortID(n.ID)))
	}
	return nil, usageError{fmt.Errorf("%q could be several nodes: %s; give an id", word, strings.Join(names, ", "))}
}

// findShard returns the shard that a user means by its number, or by the beginning of its id.
func (a *asker) findShard(word string) (number int, id string, err error) {
	s, err := a.status()
	if err != nil {
		return 0, "", err
	}
	var found []int
	for i, sh := range s.Shards {
		if word == strconv.Itoa(i+1) {
			return i + 1, sh.ID, nil
		}
		if strings.HasPrefix(sh.ID, strings.ToLower(word)) {
			found = append(found, i)
		}
	}
	switch len(found) {
	case 1:
		return found[0] + 1, s.Shards[found[0]].ID, nil
	case 0:
		return 0, "", usageError{fmt.Errorf("there is no shard %q; there are 1 to %d", word, len(s.Shards))}
	}
	return 0, "", usageError{fmt.Errorf("%q could be several shards; give a number from 1 to %d", word, len(s.Shards))}
}

// turnToOther goes on with any other node: best one that is online, but who has just started knows of none that is.
func (a *asker) turnToOther(s *admin.ClusterStatus) error {
	err := errors.New("it knows of none")
	for _, online := range []bool{true, false} {
		for i := range s.Nodes {
			if n := &s.Nodes[i]; n.ID != s.Self && (n.Health == "online") == online {
				if err = a.turnTo(n); err == nil {
					return nil
				}
			}
		}
	}
	return err
}

func clientAddress(n *admin.ClusterStatusNode) string {
	return net.JoinHostPort(n.IP, strconv.Itoa(n.Port))
}

// shortID is enough of an id for people.
func shortID(id string) string { return resp.Printable(id[:min(len(id), 8)], "") }

// label names a node for people.
func label(n *admin.ClusterStatusNode) string {
	if n.Name != "" {
		return resp.Printable(n.Name, "")
	}
	return shortID(n.ID)
}
