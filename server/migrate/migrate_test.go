package migrate

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// source has one key and records the commands that it gets.
type source struct{ asked []string }

func (s *source) Do(_ context.Context, args ...string) (resp.Value, error) {
	s.asked = append(s.asked, args[0])
	switch args[0] {
	case "DUMP":
		return resp.Value{Kind: '$', Text: []byte("payload")}, nil
	case "PEXPIRETIME":
		return resp.Value{Kind: ':', Text: []byte("-1")}, nil
	}
	return resp.Value{Kind: '*', Elems: []resp.Value{{Kind: ':', Text: []byte("1")}}}, nil
}

func (s *source) Large(string) Large { return nil }

// TestOtherServerIsSilent: the timeout ends the wait for an answer, and the key stays here.
func TestOtherServerIsSilent(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0") // the kernel accepts connections, and nobody reads them
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	s := &source{}
	order := Order{Addr: l.Addr().String(), Timeout: 100 * time.Millisecond, Keys: []string{"k"}}
	found, err := order.Run(t.Context(), s)
	for (errors.Is(err, errConnecting) || errors.Is(err, errWriting)) && order.Timeout < suite.Timeout {
		order.Timeout *= 2 // the machine was too slow to send the request
		found, err = order.Run(t.Context(), s)
	}
	if !found || !errors.Is(err, errReading) {
		t.Errorf("%v, %v, want %v", found, err, errReading)
	}
	if slices.Contains(s.asked, "EVAL") {
		t.Error("the key was deleted")
	}
}

// TestOtherServerFails: a key that the other server has not confirmed stays here.
func TestOtherServerFails(t *testing.T) {
	for _, test := range []struct {
		name    string
		answers string // answer to every command, before the server hangs up
		want    error
		deleted bool
	}{
		{"it hangs up", "+OK\r\n", errReading, false},
		{"it refuses", "+OK\r\n-ERR no\r\n", resp.Error("ERR Target instance replied with error: ERR no"), false},
		{"it takes the key", "+OK\r\n+OK\r\n", nil, true},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			defer func() { _ = conn.Close() }()
			for _, answer := range strings.SplitAfter(test.answers, "\r\n") {
				_, _ = conn.Read(make([]byte, 1000))
				_, _ = io.WriteString(conn, answer)
			}
		}()
		s := &source{}
		order := Order{Addr: l.Addr().String(), Timeout: suite.Timeout, Keys: []string{"k"}}
		if found, err := order.Run(t.Context(), s); !found || !errors.Is(err, test.want) {
			t.Errorf("%s: %v, %v, want %v", test.name, found, err, test.want)
		}
		if deleted := slices.Contains(s.asked, "EVAL"); deleted != test.deleted {
			t.Errorf("%s: the key was deleted: %v", test.name, deleted)
		}
		_ = l.Close()
	}
}
