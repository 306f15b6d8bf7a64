package loop

import (
	"reflect"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/shard"
)

func TestCompact(t *testing.T) {
	for _, tt := range []struct {
		sent, free    int
		out           string
		releasePoints []releasePoint
		want          chunk
	}{
		{sent: 3, free: 6, out: "abcdefgh", releasePoints: []releasePoint{{end: 8, index: 7, answers: 1}}, want: chunk{sent: 3, free: 6, out: []byte("abcdefgh"), releasePoints: []releasePoint{{end: 8, index: 7, answers: 1}}}},
		{sent: 4, free: 6, out: "abcdefgh", releasePoints: []releasePoint{{end: 8, index: 7, answers: 1}}, want: chunk{free: 2, out: []byte("efgh"), releasePoints: []releasePoint{{end: 4, index: 7, answers: 1}}}},
		{sent: 8, free: 8, out: "abcdefgh", want: chunk{}},
	} {
		c := chunk{sent: tt.sent, free: tt.free, out: []byte(tt.out), releasePoints: tt.releasePoints}
		c.compact()
		if c.sent != tt.want.sent || c.free != tt.want.free || string(c.out) != string(tt.want.out) || !reflect.DeepEqual(c.releasePoints, tt.want.releasePoints) {
			t.Errorf("%+v: got sent %d, free %d, out %s, release points %v", tt, c.sent, c.free, c.out, c.releasePoints)
		}
	}
}

// TestFates: of what was not sent, replies that wait for a lost index become the error that tells its fate, each of them; those
// before them, between them and behind them stay as they are; what is not settled waits.
func TestFates(t *testing.T) {
	c := chunk{out: []byte("+sent\r\n+free\r\n+a\r\n+b\r\n+c\r\n+d\r\n-MISCONF\r\n+e\r\n"), sent: 7, free: 14,
		releasePoints: points(22, 5, 2, 26, 6, 1, 30, 4, 1, 40, 0, 1, 44, 9, 1)}
	refused := c.release(func(w executor.Wait) (bool, error) {
		switch w.Index {
		case 5:
			return true, shard.ErrInDoubt
		case 6:
			return true, resp.Error("TRYAGAIN not done")
		}
		return w.Index < 9, nil
	})
	in := "-" + string(shard.ErrInDoubt) + "\r\n"
	free := "+sent\r\n+free\r\n" + in + in + "-TRYAGAIN not done\r\n+d\r\n-MISCONF\r\n"
	if refused != "TRYAGAIN not done" {
		t.Errorf("the last refusal is %q", refused)
	}
	if want := free + "+e\r\n"; string(c.out) != want || c.free != len(free) || !reflect.DeepEqual(c.releasePoints, points(len(want), 9, 1)) {
		t.Errorf("out %q, free %d, release points %v", c.out, c.free, c.releasePoints)
	}
}

// points makes one of each three numbers: end, index and answers.
func points(n ...int) (list []releasePoint) {
	for ; len(n) > 0; n = n[3:] {
		list = append(list, releasePoint{end: n[0], index: uint64(n[1]), answers: n[2]})
	}
	return list
}

// TestStuckClientIsClosed: who takes nothing of a reply that goes on is closed, who takes a little is not.
func TestStuckClientIsClosed(t *testing.T) {
	for name, takes := range map[string]bool{"takes nothing": false, "takes a little": true} {
		c, _ := partedConn(t)
		l := c.l
		ours, theirs := socketPair(t)
		defer func() { _, _ = unix.Close(ours), unix.Close(theirs) }()
		c.fd, c.later, c.out = ours, make([]part, 1), make([]byte, 8<<20)
		c.free = len(c.out)
		if c.write(); !c.wantOut {
			t.Fatal("the socket is not full")
		}
		l.lock()
		c.noteSlow()
		l.checkSlow()
		c.stuck, l.slowChecked = c.stuck.Add(-2*stuckFor), time.Time{}
		if takes {
			_, _ = unix.Read(theirs, make([]byte, 64<<10))
		}
		l.checkSlow()
		if closed := len(l.closing) == 1; closed == takes {
			t.Errorf("%s: closed %v", name, closed)
		}
		l.unlock()
	}
}

// TestCatchingUpTakesTurns: when a round has sent much, a connection with many chunks sends one and
// goes on in the next.
func TestCatchingUpTakesTurns(t *testing.T) {
	c, _ := partedConn(t)
	ours, theirs := socketPair(t)
	defer func() { _, _ = unix.Close(ours), unix.Close(theirs) }()
	c.fd, c.out, c.free = ours, []byte("1"), 1
	c.queue = []chunk{{out: []byte("2"), free: 1}, {out: []byte("3"), free: 1}}
	c.queueText = 2
	c.l.sent = sentBytes
	if c.write(); !c.inBulk || len(c.queue) != 1 {
		t.Errorf("%d chunks wait behind the one to be sent, want 1", len(c.queue))
	}
	if c.l.catchUp(); c.inBulk || c.owes() {
		t.Error("the rest was not sent")
	}
}

// TestMessagesLeaveInTurns: replies leave at once. Of messages to many clients a round sends a part, and who published them
// goes on when the last has left.
func TestMessagesLeaveInTurns(t *testing.T) {
	asks, _ := partedConn(t)
	l := asks.l
	ready := func(c *conn, size int) {
		ours, theirs := socketPair(t)
		t.Cleanup(func() { _, _ = unix.Close(ours), unix.Close(theirs) })
		c.fd, c.out, c.free = ours, make([]byte, size), size
		l.sending = append(l.sending, c)
	}
	const size = 60 << 10
	var told []*conn
	for range 3 * bulkBytes / (size + sendCost) {
		c := &conn{l: l, s: asks.s, unsolicited: true}
		ready(c, size)
		told = append(told, c)
	}
	ready(asks, 1)
	asks.letSend = l.turn + 1
	rounds, left := 0, len(told)
	for ; left > 0 && rounds < 10; rounds++ {
		if rounds > 0 && !asks.mustLetSend() {
			t.Errorf("who published goes on while %d clients have not been sent it", left)
		}
		l.send()
		if asks.owes() {
			t.Error("a reply waits for messages")
		}
		left = 0
		for _, c := range told {
			if c.owes() {
				left++
			}
		}
	}
	if rounds != 3 || asks.mustLetSend() {
		t.Errorf("%d rounds, want 3; who published still waits: %v", rounds, asks.mustLetSend())
	}
}
