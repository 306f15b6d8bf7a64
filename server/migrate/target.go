package migrate

import (
	"cmp"
	"context"
	"net"
	"strconv"
	"time"

	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/resp"
)

// Errors of the connection to the other server, in Redis's words.
const (
	errConnecting resp.Error = "IOERR error or timeout connecting to the client"
	errWriting    resp.Error = "IOERR error or timeout writing to target instance"
	errReading    resp.Error = "IOERR error or timeout reading to target instance"
)

// refusalPrefix precedes an error reply of the other server.
const refusalPrefix resp.Error = "ERR Target instance replied with error: "

// broken reports whether the connection has failed.
func broken(err error) bool { return err == errReading || err == errWriting }

// target is the connection to the server that gets the keys.
type target struct {
	conn   net.Conn
	client *resp.Client
	stop   func() bool // cancels the callback that closes conn when the context ends

	release rdb.Release // cached result of askRelease
}

// deadlineConn limits the time of each read and write of a connection.
type deadlineConn struct {
	net.Conn
	timeout time.Duration
}

func (p deadlineConn) Read(b []byte) (int, error) {
	_ = p.SetReadDeadline(time.Now().Add(p.timeout))
	return p.Conn.Read(b)
}

func (p deadlineConn) Write(b []byte) (n int, err error) {
	const portion = 64 << 10 // each portion gets the full timeout, to allow for slow links
	for n < len(b) && err == nil {
		_ = p.SetWriteDeadline(time.Now().Add(p.timeout))
		var done int
		done, err = p.Conn.Write(b[n:min(n+portion, len(b))])
		n += done
	}
	return n, err
}

// dial connects, logs in and selects the database.
func dial(ctx context.Context, o *Order) (*target, error) {
	conn, err := (&net.Dialer{Timeout: o.Timeout}).DialContext(ctx, "tcp", o.Addr)
	if err != nil {
		return nil, errConnecting
	}
	p := deadlineConn{conn, o.Timeout}
	t := &target{conn: p, client: resp.NewClient(p), stop: context.AfterFunc(ctx, func() { _ = conn.Close() })}
	var commands [][]string
	if o.Login != nil {
		commands = append(commands, append([]string{"AUTH"}, o.Login...))
	}
	if err := t.run(append(commands, []string{"SELECT", strconv.FormatInt(o.DB, 10)})...); err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}

func (t *target) close() {
	t.stop()
	_ = t.conn.Close()
}

// run sends commands, and returns the first error.
func (t *target) run(commands ...[]string) (err error) {
	if err := t.send(commands...); err != nil {
		return err
	}
	for range commands {
		refused := t.reply()
		err = cmp.Or(err, refused)
		if broken(refused) {
			break
		}
	}
	return err
}

func (t *target) send(commands ...[]string) error {
	for _, words := range commands {
		t.client.Queue(words...)
	}
	if err := t.client.Flush(); err != nil {
		return errWriting
	}
	return nil
}

func (t *target) reply() error {
	_, err := t.answer()
	return err
}

// answer reads a reply. An error reply from the other server is returned as err.
func (t *target) answer() (v resp.Value, err error) {
	if v, err = t.client.Read(); err != nil {
		return v, errReading
	}
	if refused := v.Err(); refused != nil {
		return v, refusalPrefix + resp.Error(refused.Error())
	}
	return v, nil
}

// restore sends keys. It returns those that the other server has accepted, and the first error.
func (t *target) restore(batch []payload, replace bool) (taken []payload, err error) {
	commands := make([][]string, len(batch))
	for i, p := range batch {
		commands[i] = p.restore(replace)
	}
	if err := t.send(commands...); err != nil {
		return nil, err
	}
	var replies []error
	connected := true
	for connected && len(replies) < len(batch) {
		refused := t.reply()
		replies = append(replies, refused)
		connected = !broken(refused)
	}
	for i, refused := range replies {
		if connected && refused == errVersion {
			refused = t.restoreOlder(batch[i], replace)
			connected = !broken(refused)
		}
		if refused == nil {
			taken = append(taken, batch[i])
		}
		err = cmp.Or(err, refused)
	}
	return taken, err
}

// restore returns the command that stores p.
func (p *payload) restore(replace bool) []string {
	words := []string{"RESTORE", p.key, p.ttl, p.dump}
	if replace || p.tries > 0 {
		words = append(words, "REPLACE")
	}
	return words
}

func (t *target) delete(key string) error { return t.run([]string{"DEL", key}) }
