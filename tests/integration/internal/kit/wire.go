package kit

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/stream"
)

// Wire is a connection for goroutines that expect it to break: it returns errors instead of failing the test.
type Wire struct {
	conn   net.Conn
	client *resp.Client
}

// DialWire connects to the unix socket of p.
func DialWire(p *Process) (*Wire, error) {
	conn, err := net.Dial("unix", p.Sock)
	if err != nil {
		return nil, err
	}
	return NewWire(conn), nil
}

// NewWire returns a Wire on conn.
func NewWire(conn net.Conn) *Wire { return &Wire{conn: conn, client: resp.NewClient(conn)} }

// Close closes the connection.
func (w *Wire) Close() { _ = w.conn.Close() }

// Queue adds a command to what flush sends.
func (w *Wire) Queue(words ...string) { w.client.Queue(words...) }

// Flush sends the queued commands.
func (w *Wire) Flush() error {
	_ = w.conn.SetDeadline(time.Now().Add(ReplyTimeout))
	return w.client.Flush()
}

// Read returns the next reply.
func (w *Wire) Read() (resp.Value, error) {
	_ = w.conn.SetDeadline(time.Now().Add(ReplyTimeout))
	return w.client.Read()
}

// Do sends a command and returns its reply.
func (w *Wire) Do(words ...string) (resp.Value, error) {
	w.Queue(words...)
	if err := w.Flush(); err != nil {
		return resp.Value{}, err
	}
	return w.Read()
}

// ParseID reads an id as replies show it.
func ParseID(text string) (stream.ID, error) {
	ms, seq, found := strings.Cut(text, "-")
	a, err1 := strconv.ParseUint(ms, 10, 64)
	b, err2 := strconv.ParseUint(seq, 10, 64)
	if !found || err1 != nil || err2 != nil {
		return stream.ID{}, fmt.Errorf("%q is not an id", text)
	}
	return stream.ID{MS: a, Seq: b}, nil
}

// InfoValue returns the value of a name in a reply that lists names and values, as XINFO's do.
func InfoValue(v resp.Value, name string) resp.Value {
	for i := 0; i+1 < len(v.Elems); i += 2 {
		if string(v.Elems[i].Text) == name {
			return v.Elems[i+1]
		}
	}
	return resp.Value{Kind: '-', Text: []byte("ERR no field " + name + " in " + v.String())}
}

// InfoNumber is the value of a field that must be an integer.
func InfoNumber(v resp.Value, name string) int64 {
	n, ok := InfoValue(v, name).Int()
	if !ok {
		panic(fmt.Sprintf("%s is no number: %s", name, InfoValue(v, name)))
	}
	return n
}
