package origin

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
)

const (
	idOne = "1111111111111111111111111111111111111111"
	idTwo = "2222222222222222222222222222222222222222"
)

// snapshotOfMock has the key k of database 2.
const snapshotOfMock = "REDIS0009\xfa\x0erepl-stream-db\x012\xfe\x02\x00\x01k\x01v\xff\x00\x00\x00\x00\x00\x00\x00\x00"

// mock is a primary that knows as much of the protocol as a test needs.
type mock struct {
	t        *testing.T
	listener net.Listener
	running  sync.WaitGroup
	answers  map[string]string // to commands; "+OK" is the default

	psyncName string

	mu     sync.Mutex // guards all below
	id     string
	before string // the id before that one
	first  int64  // offset in front of stream
	stream string // commands
	mark   bool   // the length of the snapshot is unknown
	cut    int    // how many bytes of the answer to PSYNC are sent before the connection ends; -1: all, and it stays
	acked  []string
	told   *sync.Cond // acked has grown
}

func newMock(t *testing.T) *mock {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	m := &mock{t: t, listener: l, answers: map[string]string{}, psyncName: "PSYNC", id: idOne, first: 1000, cut: -1}
	m.told = sync.NewCond(&m.mu)
	m.running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			m.running.Go(func() { m.serve(conn) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		m.running.Wait()
	})
	return m
}

func (m *mock) link() *Link { return &Link{Addr: m.listener.Addr().String()} }

func (m *mock) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	r := resp.NewReader(conn)
	for {
		v, err := r.Read()
		if err != nil {
			return
		}
		var words []string
		for _, e := range v.Elems {
			words = append(words, string(e.Text))
		}
		answer, ok := m.answers[words[0]]
		switch {
		case ok:
		case words[0] == m.psyncName:
			m.mu.Lock()
			answer = m.psync(words[1], words[2])
			cut := m.cut
			m.mu.Unlock()
			if cut >= 0 && cut < len(answer) {
				_, _ = io.WriteString(conn, answer[:cut])
				return
			}
		case len(words) > 1 && words[1] == "ACK":
			m.set(func() { m.acked = append(m.acked, strings.Join(words[2:], " ")) })
			m.told.Broadcast()
			continue
		default:
			answer = "+OK\r\n"
		}
		if _, err := io.WriteString(conn, answer); err != nil || answer == "" {
			return
		}
	}
}

// set changes the mock.
func (m *mock) set(change func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change()
}

// psync returns all that the mock has to say to PSYNC. The caller holds mu.
func (m *mock) psync(id, next string) string {
	offset, _ := strconv.ParseInt(next, 10, 64)
	if (id == m.id || id == m.before) && offset > m.first && offset <= m.first+int64(len(m.stream))+1 {
		return "+CONTINUE " + m.id + "\r\n" + m.stream[offset-m.first-1:]
	}
	answer := "\n+FULLRESYNC " + m.id + " " + strconv.FormatInt(m.first, 10) + "\r\n\n\n"
	if m.mark {
		const mark = "0123456789012345678901234567890123456789"
		return answer + "$EOF:" + mark + "\r\n" + snapshotOfMock + mark + m.stream
	}
	return answer + "$" + strconv.Itoa(len(snapshotOfMock)) + "\r\n" + snapshotOfMock + m.stream
}

// requests returns commands as a primary sends them, one a line.
func requests(lines ...string) string {
	var out []byte
	for _, line := range lines {
		out = resp.AppendRequest(out, strings.Fields(line)...)
	}
	return string(out)
}

// TestRefusals: errors say whether to try again, and what to do.
func TestRefusals(t *testing.T) {
	for _, test := range []struct {
		command, answer string
		refused         bool
		want            string
	}{
		{"PING", "-LOADING Redis is loading the dataset in memory", false, "LOADING Redis is loading the dataset in memory"},
		{
			"PING",
			"-DENIED Redis is running in protected mode because …",
			true,
			"its protected mode lets nobody in from other machines: set a password there",
		},
		{"PING", "HTTP/1.1 400 Bad Request", true, "this port does not speak the Redis protocol"},
		{"PING", "-ERR max number of clients reached", false, "ERR max number of clients reached"},
		{"AUTH", "-WRONGPASS invalid username-password pair or user is disabled.", true, "the user or the password is wrong"},
		{"AUTH", "-ERR invalid password", true, "the password is wrong"},
		{
			"AUTH",
			"-ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?",
			true,
			"it has no password, and one is given",
		},
		{"REPLCONF", "-NOAUTH Authentication required.", true, "it wants a password"},
		{
			"REPLCONF",
			"-NOPERM this user has no permissions to run the 'replconf' command",
			true,
			"user u may not copy the data. Run there: ACL SETUSER u +ping +replconf +psync",
		},
		{
			"PSYNC",
			"-NOPERM this user has no permissions to run the 'psync' command",
			true,
			"user u may not copy the data. Run there: ACL SETUSER u +ping +replconf +psync",
		},
		{
			"PSYNC",
			"-ERR unknown command 'PSYNC', with args beginning with: '?' '-1' ",
			true,
			"it has no command PSYNC: the service forbids it, or has another name for it",
		},
		{
			"PSYNC",
			"-NOMASTERLINK Can't SYNC while not connected with my master",
			false,
			"NOMASTERLINK Can't SYNC while not connected with my master",
		},
		{"PSYNC", "+OK", false, `it answers PSYNC with "+OK"`},
	} {
		m := newMock(t)
		m.answers[test.command] = test.answer + "\r\n"
		l := m.link()
		l.User, l.Password = "u", "p"
		err := l.Follow(t.Context(), Position{}, newCollector())
		if refused := errors.As(err, new(*RefusedError)); refused != test.refused || err.Error() != l.Addr+": "+test.want {
			t.Errorf("%s answered with %s: %v, refused %v", test.command, test.answer, err, refused)
		}
	}
}

// TestCutAnywhere: the link is cut behind each byte that the primary sends, and goes on behind the
// last whole command.
func TestCutAnywhere(t *testing.T) {
	m := newMock(t)
	m.stream = requests("SET a 1", "select 3", "SET b 2", "ping", "MULTI", "SET c 3", "SELECT 4", "SET d 4", "SELECT 5", "EXEC",
		"REPLCONF TIMESTAMP 1", "MULTI", "EXEC", "SET e 5", "PING", "XADD s 1-1 f v")
	want := []string{"2: SET a 1", "3: SET b 2", "3: SET c 3", "4: SET d 4", "5: SET e 5", "5: XADD s 1-1 f v"}
	for _, mark := range []bool{false, true} {
		m.set(func() { m.mark = mark })
		for cut := range len(m.psync("?", "-1")) {
			sink, l := newCollector(), m.link()
			m.set(func() { m.cut = cut })
			if err := l.Follow(t.Context(), Position{}, sink); !errors.As(err, new(*UnavailableError)) {
				t.Fatalf("cut behind byte %d: %v", cut, err)
			}
			m.set(func() { m.cut = -1 })
			follow(t, l, sink, func() bool { return len(sink.done) >= len(want) })
			if !slices.Equal(sink.done, want) || !slices.Equal(sink.keys, []string{"2 k"}) {
				t.Fatalf("cut behind byte %d: keys %q, commands %q", cut, sink.keys, sink.done)
			}
		}
	}
}

// TestBrokenResync: the copy stays until a new snapshot has come as a whole.
func TestBrokenResync(t *testing.T) {
	for _, mark := range []bool{false, true} {
		m := newMock(t)
		m.mark, m.stream = mark, requests("SET a 1")
		sink, l := newCollector(), m.link()
		l.SpoolDir = t.TempDir()
		follow(t, l, sink, func() bool { return len(sink.done) == 1 })
		m.set(func() { m.id, m.stream = idTwo, "" })
		for cut := range len(m.psync("?", "-1")) {
			m.set(func() { m.cut = cut })
			if err := l.Follow(t.Context(), sink.Stored(), sink); !errors.As(err, new(*UnavailableError)) || sink.fulls != 1 {
				t.Fatalf("cut behind byte %d: %v, %d snapshots have begun", cut, err, sink.fulls)
			}
		}
		m.set(func() { m.cut = -1 })
		l.SpoolRoom = func(int64) bool { return false }
		if err := l.Follow(t.Context(), sink.Stored(), sink); err == nil ||
			!strings.Contains(err.Error(), "not enough room") || sink.fulls != 1 {
			t.Errorf("without room: %v, %d snapshots have begun", err, sink.fulls)
		}
		l.SpoolRoom = nil
		follow(t, l, sink, func() bool { return sink.at.ID == idTwo })
		got := l.Progress()
		if sink.fulls != 2 || !slices.Equal(sink.keys, []string{"2 k"}) ||
			got.Loaded != int64(len(snapshotOfMock)) || got.Total != got.Loaded {
			t.Errorf("%d snapshots have begun, keys %q, %+v", sink.fulls, sink.keys, got)
		}
	}
}

// TestOtherID: after a failover of the source, its id has changed. The sink learns the new one
// without a command.
func TestOtherID(t *testing.T) {
	m := newMock(t)
	m.stream = requests("SET a 1")
	sink, l := newCollector(), m.link()
	follow(t, l, sink, func() bool { return len(sink.done) == 1 })
	m.set(func() { m.id, m.before = idTwo, idOne })
	follow(t, l, sink, func() bool { return sink.at.ID == idTwo })
	want := Position{ID: idTwo, Offset: m.first + int64(len(m.stream)), DB: 2}
	if sink.fulls != 1 || sink.at != want {
		t.Errorf("%d snapshots, position %v, want %v", sink.fulls, sink.at, want)
	}
}

// TestProgress: the link knows how much has come, also from a source with another name for PSYNC.
func TestProgress(t *testing.T) {
	m := newMock(t)
	m.psyncName, m.stream = "COPY", requests("SET a 1")
	sink, l := newCollector(), m.link()
	l.PSYNC = "COPY"
	follow(t, l, sink, func() bool { return len(sink.done) == 1 })
	got, size, end := l.Progress(), int64(len(snapshotOfMock)), m.first+int64(len(m.stream))
	if want := (Progress{Loaded: size, Total: size, Snapshots: 1, Received: end, Taken: end}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// TestAnswersQuestion: GETACK is answered with the offset behind it as soon as all is stored.
func TestAnswersQuestion(t *testing.T) {
	m := newMock(t)
	m.stream = requests("SET a 1", "PING", "REPLCONF GETACK *")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	l := m.link()
	l.Synced = true
	go func() { _ = l.Follow(ctx, Position{}, newCollector()) }()
	want := strconv.FormatInt(m.first+int64(len(m.stream)), 10)
	m.set(func() {
		for !slices.Contains(m.acked, want+" FACK "+want) {
			m.told.Wait()
		}
	})
}

// TestSilence: a source that says nothing for too long is given up.
func TestSilence(t *testing.T) {
	m := newMock(t)
	l := m.link()
	l.Timeout = 50 * time.Millisecond
	err := l.Follow(t.Context(), Position{}, newCollector())
	if !errors.As(err, new(*UnavailableError)) || !strings.HasSuffix(err.Error(), "it was silent for 50ms") {
		t.Errorf("%v", err)
	}
}
