package session

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

func TestFailedLoginsAreLogged(t *testing.T) {
	n := newTestNode()
	var log bytes.Buffer
	n.Logger = slog.New(slog.NewTextHandler(&log, nil))
	set(t, n, "requirepass", "right")
	s := n.testJoin()
	try := func(host int, user, password string) {
		s.Conn.(*fakeConn).addr = fmt.Sprintf("10.0.0.%d:1", host)
		n.LoginDelay(s, []byte(user))
		n.Login(s, []byte("AUTH"), []byte(user), []byte(password))
	}
	logged := func(text string, times int) {
		t.Helper()
		if strings.Count(log.String(), text) != times {
			t.Fatalf("want %q %d times:\n%s", text, times, &log)
		}
	}
	for i := range 50 {
		try(1, "default", "right")
		try(1, "default", "hush")
		try(2, fmt.Sprint("hush", i), "default")
	}
	logged(`"a login failed" addr=10.0.0.1:1 user=default`, 1)
	logged(`"a login failed" addr=10.0.0.2:1 user=*unknown*`, 1)
	logged("many logins failed", 1)
	logged("hush", 0)

	for host := range 200 {
		try(host, "default", "hush")
	}
	logged("a login failed", maxGuessLines)
	n.Host.(*fakeHost).nowMS += guessLogMS
	try(1, "default", "hush")
	logged("a login failed", maxGuessLines+1)
}
