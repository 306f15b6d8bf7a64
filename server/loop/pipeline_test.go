//go:build linux

package loop_test

import (
	"crypto/tls"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
)

const (
	pipelinePairs = 60
	pipelineValue = 200 << 10
	pipelineLimit = "12mb" // input limit, large enough that the whole pipeline exceeds aheadBytes
)

// lettered returns a key whose name is one letter, and its value.
func lettered(i int) (key, value string) {
	key = string(rune('a' + i%5))
	return key, strings.Repeat(key, pipelineValue)
}

// writeThenRead writes a whole large pipeline before it reads the first reply, as most libraries
// do. end ends the writing.
func writeThenRead(t *testing.T, conn net.Conn, end func()) {
	t.Helper()
	_ = conn.SetDeadline(time.Now().Add(patience))
	var all []byte
	for i := range pipelinePairs {
		key, value := lettered(i)
		all = resp.AppendRequest(resp.AppendRequest(all, "GET", key), "EXISTS", value)
	}
	if _, err := conn.Write(all); err != nil {
		t.Fatalf("write: %v", err)
	}
	end()
	in := resp.NewReader(conn)
	for i := range pipelinePairs {
		v, err := in.Read()
		if _, value := lettered(i); err != nil || string(v.Text) != value {
			t.Fatalf("GET %d: %.20q, %v", i, v.Text, err)
		}
		if v, err = in.Read(); err != nil || v.String() != ":0" {
			t.Fatalf("EXISTS %d: %.20s, %v", i, v, err)
		}
	}
}

// TestPipelineWrittenBeforeRead: a client may write much before it reads, over each kind of
// connection.
func TestPipelineWrittenBeforeRead(t *testing.T) {
	r := newRig(t, 1, append(secured(t), "client-query-buffer-limit", pipelineLimit)...)
	x := r.client()
	for i := range 5 {
		key, value := lettered(i)
		x.want("+OK", "SET", key, value)
	}
	nothing := func() {}
	writeThenRead(t, r.client().conn, nothing)
	tcp, err := net.Dial("tcp", r.tcp)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tcp.Close() }()
	writeThenRead(t, tcp, nothing)
	writeThenRead(t, r.tlsClient(tls.VersionTLS13, nil), nothing)

	half := r.client().conn
	writeThenRead(t, half, func() { _ = half.CloseWrite() })
	if n, err := half.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("at the end of a half-closed connection: %d bytes, %v", n, err)
	}
}

// TestForwardedPipelineWrittenBeforeRead: a client may write a long pipeline before it reads any
// reply, also if another node carries out the commands.
func TestForwardedPipelineWrittenBeforeRead(t *testing.T) {
	f := newForwarding(t, 1, "client-query-buffer-limit", pipelineLimit)
	stop := make(chan struct{})
	defer close(stop)
	go func() {
		for i := 0; ; {
			select {
			case q := <-f.peers[0].asked:
				reply := ":0\r\n"
				if strings.HasPrefix(q.words, "GET ") {
					_, value := lettered(i)
					reply = "$" + strconv.Itoa(len(value)) + "\r\n" + value + "\r\n"
					i++
				}
				_, _ = q.conn.Write([]byte(reply))
			case <-stop:
				return
			}
		}
	}()
	writeThenRead(t, f.client().conn, func() {})
}

// TestRepliesNobodyTakesAreLimited: a client that writes without end and reads nothing is closed.
// The limit of its output closes it if there is one, else the limit of its input.
func TestRepliesNobodyTakesAreLimited(t *testing.T) {
	for limit, counter := range map[string]string{
		"normal 0 0 0":   "client_query_buffer_limit_disconnections",
		"normal 1mb 0 0": "client_output_buffer_limit_disconnections",
	} {
		input := "4mb"
		if strings.HasPrefix(counter, "client_output") {
			input = "1gb" // so that the output limit is reached first
		}
		r := newRig(t, 1, "client-query-buffer-limit", input, "client-output-buffer-limit", limit)
		x, c := r.client(), r.client()
		x.want("+OK", "SET", "k", strings.Repeat("v", pipelineValue))
		block := []byte(strings.Repeat("GET k\r\n", 10_000))
		for err := error(nil); err == nil; {
			_, err = c.conn.Write(block)
			if err != nil && !strings.Contains(err.Error(), "broken pipe") && !strings.Contains(err.Error(), "reset") {
				t.Errorf("%s: %v", limit, err)
			}
		}
		x.send("INFO", "stats")
		if got := x.read(); !strings.Contains(got, counter+":1") {
			t.Errorf("%s: %s is not 1", limit, counter)
		}
	}
}

// TestRepliesWaitToBeMade: replies that a client does not read are made only as far as needed for
// it to go on writing. A client that only writes is not held up.
func TestRepliesWaitToBeMade(t *testing.T) {
	r := newRig(t, 1)
	x, reads, writes := r.client(), r.client(), r.client()
	x.want("+OK", "SET", "k", strings.Repeat("v", 1000))
	const n = 10_000
	for name, c := range map[string]*client{"reads": reads, "writes": writes} {
		c.want("+OK", "CLIENT", "SETNAME", name)
	}
	if _, err := reads.conn.Write([]byte(strings.Repeat("GET k\r\n", n))); err != nil {
		t.Fatal(err)
	}
	if waiting := stuckOutput(x, "reads"); waiting == 0 || waiting > 2*1<<20 {
		t.Errorf("%d bytes wait for a client that reads nothing", waiting)
	}
	if got, err := io.CopyN(io.Discard, reads.conn, n*1009); err != nil {
		t.Errorf("%d bytes came: %v", got, err)
	}
	if _, err := writes.conn.Write([]byte(strings.Repeat("INCR writes\r\n", 30*n))); err != nil {
		t.Fatal(err)
	}
	x.until(`"`+strconv.Itoa(30*n)+`"`, "GET", "writes")
}

// TestMessagesWaitOnce: messages that nobody reads are in memory once, but count for each
// subscriber. They arrive complete and in order.
func TestMessagesWaitOnce(t *testing.T) {
	const subscribers, messages, size = 20, 3000, 1000
	r := newRig(t, 2, "client-output-buffer-limit", "pubsub 0 0 0")
	x := r.client()
	var all []*client
	for i := range subscribers {
		c := r.client()
		if i%2 == 1 {
			c.send("HELLO", "3")
			c.read()
		}
		c.want("+OK", "CLIENT", "SETNAME", "subscriber"+strconv.Itoa(i)+".")
		c.send("SUBSCRIBE", "c")
		c.read()
		all = append(all, c)
	}
	before := heap()
	text := strings.Repeat("m", size)
	for range messages {
		x.want(":"+strconv.Itoa(subscribers), "PUBLISH", "c", text)
	}
	whole := messages * len("*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1000\r\n"+text+"\r\n")
	if waiting := stuckOutput(x, "subscriber7."); waiting < whole/2 || waiting > whole {
		t.Errorf("%d bytes wait for a subscriber, of %d", waiting, whole)
	}
	if takes := heap() - before; takes > 3*int64(whole) {
		t.Errorf("%d bytes for messages of %d and %d subscribers", takes, whole, subscribers)
	}
	for i, c := range all[:4] {
		kind := "*3"
		if i%2 == 1 {
			kind = ">3"
		}
		c.slowly(strings.Repeat(kind+"\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1000\r\n"+text+"\r\n", messages), func() {})
	}
}
