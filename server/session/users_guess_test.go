package session

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

func TestLoginDelay(t *testing.T) {
	n := newTestNode()
	var log bytes.Buffer
	n.Logger = slog.New(slog.NewTextHandler(&log, nil))
	host := n.Host.(*fakeHost)
	set(t, n, "requirepass", "right")
	from := func(addr string) *Session {
		s := n.testJoin()
		s.Conn.(*fakeConn).addr = addr
		return s
	}
	try := func(s *Session, pass string) (delayMS int64) {
		delayMS = n.LoginDelay(s, []byte("default"))
		n.Login(s, []byte("AUTH"), []byte("default"), []byte(pass))
		return delayMS
	}
	attacker, other := from("10.0.0.1:5000"), from("10.0.0.2:5000")
	for i := range 10 {
		if d := try(attacker, "wrong"); d != 0 {
			t.Fatalf("failure %d waits %d ms", i+1, d)
		}
	}
	var delays []int64
	for range 12 {
		delays = append(delays, try(from("10.0.0.1:6000"), "wrong"))
	}
	want(t, "delays", fmt.Sprint(delays), "[100 200 300 400 500 600 700 800 900 1000 1000 1000]")
	if try(other, "wrong") != 0 {
		t.Error("another address waits")
	}
	text := log.String()
	if strings.Count(text, "many logins") != 1 || !strings.Contains(text, "addr=10.0.0.1:6000 user=default") ||
		strings.Contains(text, "wrong") {
		t.Errorf("log:\n%s", text)
	}
	if d := try(from("10.0.0.1:7000"), "right"); d != 1000 {
		t.Errorf("an early answer would tell that the password is right: %d ms", d)
	}
	if try(attacker, "wrong") != 0 {
		t.Error("the right password does not reset the delay")
	}
	for range 10 {
		try(attacker, "wrong")
	}
	host.nowMS += 10_001
	if try(attacker, "wrong") != 0 {
		t.Error("failures of long ago count")
	}
	for i := range 10 {
		try(from(fmt.Sprintf("[2001:db8:1:2::%d]:1", i+1)), "wrong")
	}
	if try(from("[2001:db8:1:2:ffff::1]:1"), "wrong") == 0 || try(from("[2001:db8:1:3::1]:1"), "wrong") != 0 {
		t.Error("the addresses of an IPv6 network are one")
	}
	for range 10 {
		try(from("127.0.0.1:1"), "wrong")
	}
	if try(from("/run/streamd.sock"), "wrong") == 0 {
		t.Error("this machine is one")
	}
}

func TestManyGuessers(t *testing.T) {
	n := newTestNode()
	s := n.testJoin()
	for i := range maxGuessers + 100 {
		s.Conn.(*fakeConn).addr = fmt.Sprintf("10.0.%d.%d:1", i>>8, i&255)
		n.Login(s, []byte("AUTH"), []byte("nobody"), nil)
	}
	if len(n.guessers.by) != maxGuessers || n.guessers.recent.Len() != maxGuessers {
		t.Errorf("%d places are remembered", len(n.guessers.by))
	}
}
