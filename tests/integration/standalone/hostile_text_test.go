package standalone

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// evil are bytes that end a reply, end a line of a log, or drive a terminal.
const evil = "x\r\n+OK\r\n$-1\r\nlevel=ERROR msg=forged\x1b[2J\x00\x07\u009b31m"

// TestInjection puts evil bytes wherever a client's words come back: each reply is still one reply, and each line of the
// log is one of ours.
func TestInjection(t *testing.T) {
	p := kit.StartStreamd(t, kit.Binary, "--slowlog-log-slower-than", "0")
	c, monitor := p.Client(), p.Client()
	monitor.Want("+OK", "MONITOR")
	for _, words := range [][]string{
		{evil}, {"GET" + evil}, {"GET", evil, evil}, {"XADD", evil, evil, "f", "v"}, {"XREAD", "STREAMS", evil, evil},
		{"XREADGROUP", "GROUP", evil, evil, "STREAMS", evil, ">"}, {"XGROUP", "SETID", evil, evil, "$"}, {"XGROUP", evil},
		{"XGROUP", "CREATE", evil, evil, "$", "MKSTREAM"}, {"XACK", evil, evil, evil}, {"XCLAIM", evil, evil, evil, "0", evil},
		{"XNACK", evil, evil, evil, "IDS", "1", "1-1"}, {"XINFO", evil, evil}, {"XINFO", "CONSUMERS", evil, evil}, {"XINFO", "CONSUMERS", evil, "nogroup" + evil},
		{"CLIENT", "SETNAME", evil}, {"CLIENT", "SETINFO", "LIB-NAME", evil}, {"CLIENT", evil}, {"CLIENT", "KILL", evil}, {"CLIENT", "LIST", "TYPE", evil},
		{"CONFIG", "SET", evil, evil}, {"CONFIG", "SET", "maxmemory", evil}, {"CONFIG", "GET", evil}, {"AUTH", evil, evil}, {"AUTH", evil},
		{"HELLO", evil}, {"HELLO", "2", "AUTH", evil, evil}, {"HELLO", "2", "SETNAME", evil}, {"HELLO", "2", evil}, {"SET", "k", evil, evil}, {"DEBUG", evil},
		{"OBJECT", evil, evil}, {"MEMORY", evil}, {"COMMAND", "GETKEYS", evil}, {"COMMAND", "INFO", evil}, {"COMMAND", "DOCS", evil}, {"ACL", evil}, {"ACL", "WHOAMI", evil},
		{"SUBSCRIBE" + evil}, {"PUBLISH", evil, evil}, {"EXPIRE", "k", evil}, {"SELECT", evil}, {"LATENCY", "HISTOGRAM", evil}, {"FUNCTION", evil}, {"SCRIPT", evil}, {"MODULE", evil}, {"CLUSTER", evil},
		{"EVAL", evil, "0"}, {"SHUTDOWN", evil}, {"LOLWUT", evil}, {"RENAME", evil, evil}, {"COPY", evil, evil, evil}, {"SCAN", evil}, {"SCAN", "0", evil, evil},
		{"INFO", evil}, {"SLOWLOG", evil}, {"PUBSUB", evil}, {"XCFGSET", evil, evil, evil}, {"WAITAOF", evil, "1", "1"},
	} {
		v := c.Do(words...)
		if v.Kind == '-' && strings.ContainsAny(string(v.Text), "\r\n\x00\x07\x1b\u009b") {
			t.Errorf("%.60q: control bytes in %s", words, v)
		}
		c.Want(`"in step"`, "ECHO", "in step")
	}
	c.Want("+OK", "MULTI")
	c.Do("GET", evil, evil)
	c.Want("-EXECABORT Transaction discarded because of previous errors.", "EXEC")
	if s := string(c.Do("CLIENT", "LIST").Text); strings.ContainsAny(s, "\r\x1b\x00\u009b") || strings.Count(s, "\n") != 2 {
		t.Errorf("CLIENT LIST: %q", s)
	}
	for i := 0; i < 20; i++ {
		if line := monitor.Read(); line.Kind != '+' || strings.ContainsAny(string(line.Text), "\r\n\x1b\x00\u009b") {
			t.Errorf("MONITOR: %q", line.Text)
		}
	}
	if got := answer(t, rawConn(p), "*1\r\n\x1b[2J\r\n"); strings.Contains(got, "\x1b") {
		t.Errorf("protocol error: %q", got)
	}
	for line := range strings.Lines(p.Log.String()) {
		if strings.ContainsAny(line, "\r\x1b\x00\x07\u009b") || strings.HasPrefix(line, "level=ERROR msg=forged") {
			t.Errorf("line of the log: %q", line)
		}
	}
}

// TestGlobBombs: no pattern takes time that multiplies.
func TestGlobBombs(t *testing.T) {
	p := kit.StartStreamd(t, kit.PlainBinary)
	c := p.Client()
	long := strings.Repeat("a", 64<<10)
	for i := range 50 {
		c.Want("+OK", "SET", fmt.Sprint(strings.Repeat("a", 1000), i), "v")
	}
	c.Want("+OK", "SET", long, "v")
	for name, pattern := range map[string]string{
		"stars":       strings.Repeat("*a", 50) + "b",
		"more stars":  strings.Repeat("*a", 500) + "b",
		"long stars":  strings.Repeat("*", 64<<10) + "b",
		"long":        strings.Repeat("a", 64<<10) + "b",
		"marks":       strings.Repeat("?", 64<<10),
		"stars marks": strings.Repeat("*?", 1000) + "b",
		"classes":     strings.Repeat("[a-z]", 10000),
		"star class":  strings.Repeat("*[a-b]", 500) + "[c-d]",
		"open class":  "[" + strings.Repeat("a", 64<<10),
		"open range":  strings.Repeat("[a-", 20000),
		"backslashes": strings.Repeat(`\`, 64<<10),
	} {
		for _, words := range [][]string{
			{"KEYS", pattern}, {"SCAN", "0", "MATCH", pattern, "COUNT", "1000"}, {"CONFIG", "GET", pattern}, {"PUBSUB", "CHANNELS", pattern},
			{"COMMAND", "LIST", "FILTERBY", "PATTERN", pattern},
		} {
			before := p.CPU()
			c.Do(words...)
			if used := p.CPU() - before; used > time.Second {
				t.Errorf("%s with %s took %v", words[0], name, used)
			}
		}
	}
}

// TestSecretsStaySecret looks for a password in everything the server writes and shows. CONFIG GET requirepass shows it, as
// in Redis.
func TestSecretsStaySecret(t *testing.T) {
	t.Parallel()
	const canary, second, third = "c4nary-first-s3cret", "c4nary-second-s3cret", "c4nary-third-s3cret"
	p := kit.StartStreamd(t, kit.Binary, "--requirepass", canary, "--masterauth="+third, "--user", "ann on >"+third, "--slowlog-log-slower-than", "0", "--loglevel", "debug", "--latency-monitor-threshold", "1")
	shown := commandLine(p)
	c, monitor := p.Client(), p.Client()
	c.Want("-WRONGPASS invalid username-password pair or user is disabled.", "AUTH", second)
	c.Want("+OK", "AUTH", canary)
	monitor.Want("+OK", "AUTH", canary)
	monitor.Want("+OK", "MONITOR")
	c.Do("HELLO", "3", "AUTH", "default", canary, "SETNAME", "me")
	c.Do("HELLO", "2", "AUTH", "default", canary)
	c.Want("+OK", "CONFIG", "SET", "requirepass", second)
	c.Want(`*2["requirepass", "`+second+`"]`, "CONFIG", "GET", "requirepass")
	c.Want("+OK", "AUTH", "default", second)
	c.Do("AUTH", canary)
	c.Do("AUTH", canary, second, "too many")
	c.Do("CONFIG", "SET", "requirepass", canary, "maxmemory", "nonsense")
	c.Do("ACL", "SETUSER", "default", ">"+canary)
	c.Do("CONFIG", "SET", "primaryauth", third)
	c.Pipeline(kit.Words("MULTI"), kit.Words("AUTH", second), kit.Words("CONFIG", "SET", "requirepass", second), kit.Words("EXEC"))
	for range 4 {
		c.Read()
	}
	c.Want("+OK", "SET", "k", "v")
	shown += c.Do("SLOWLOG", "GET", "-1").String() + c.Do("INFO", "everything").String() + c.Do("CLIENT", "LIST").String() +
		c.Do("ACL", "LIST").String() + c.Do("LATENCY", "DOCTOR").String() + c.Do("CLIENT", "INFO").String() + c.Do("COMMAND", "DOCS").String()
	for { // until the last command that is shown
		line := monitor.Read().String()
		shown += line
		if strings.Contains(line, `"SET"`) && strings.Contains(line, `"k"`) {
			break
		}
	}
	c.Want("+OK", "SAVE")
	if code := p.Stop(); code != 0 {
		t.Fatal(code)
	}
	shown += p.Log.String()
	p.Start()
	_ = p.Cmd.Process.Signal(syscall.SIGQUIT) // Go shows what all goroutines do
	<-p.Cmd.Done
	if crash := p.Log.String(); strings.Contains(crash, "goroutine 1 ") {
		shown += crash
	} else {
		t.Errorf("no traces: %.500s", crash)
	}
	_ = filepath.WalkDir(p.Dir, func(path string, d fs.DirEntry, _ error) error {
		if b, err := os.ReadFile(path); err == nil {
			shown += string(b)
		}
		return nil
	})
	for _, secret := range []string{canary, second, third} {
		if at := strings.Index(shown, secret); at >= 0 {
			t.Errorf("%s is shown: …%.300q", secret, shown[max(0, at-200):])
		}
	}
}

// commandLine is what ps shows of the process. The server hides secrets there before it does anything else.
func commandLine(p *kit.Process) string {
	p.T.Helper()
	suite.NeedProc(p.T)
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", p.Cmd.Process.Pid))
	if err != nil || !strings.Contains(string(b), "--requirepass") {
		p.T.Fatalf("the command line: %q, %v", b, err)
	}
	return string(b)
}

// TestFilePermissions: whatever the umask, what holds data belongs to its owner alone.
func TestFilePermissions(t *testing.T) {
	dir := suite.ShortDir(t)
	sock, data, logFile := filepath.Join(dir, "s"), filepath.Join(dir, "data"), filepath.Join(dir, "log")
	cmd := exec.Command("sh", "-c", `umask 0; exec "$0" "$@"`, kit.Binary, "--port", "0", "--unixsocket", sock, "--unixsocketperm", "700", "--dir", data, "--logfile", logFile)
	defer suite.Start(t, cmd).Kill()
	p := &kit.Process{T: t, Sock: sock}
	kit.Until(t, "the server is up", p.Serves)
	c := p.Client()
	c.Want("+OK", "SET", "a", "b")
	c.Want("+OK", "SAVE")
	c.Want("+OK", "SET", "a", "c")
	count := 0
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, _ error) error {
		info, err := d.Info()
		if errors.Is(err, fs.ErrNotExist) { // the server has renamed or removed it meanwhile
			return nil
		}
		if err != nil || path == dir {
			return err
		}
		want := os.FileMode(0o600)
		if info.IsDir() || info.Mode()&os.ModeSocket != 0 {
			want = 0o700
		}
		if got := info.Mode().Perm(); got != want {
			t.Errorf("%s has mode %o, want %o", path, got, want)
		}
		count++
		return nil
	})
	if count < 5 {
		t.Errorf("only %d files", count)
	}
}

// TestSymbolicLinks: a data file that is a link is not followed.
func TestSymbolicLinks(t *testing.T) {
	p, dir := stoppedWith(t)
	path := kit.Segments(t, dir)[0]
	elsewhere := filepath.Join(p.Dir, "elsewhere")
	if err := os.Rename(path, elsewhere); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(elsewhere, path); err != nil {
		t.Fatal(err)
	}
	if out := refusedStart(t, dir); !strings.Contains(out, "symbolic link") && !strings.Contains(out, "symlink") {
		t.Errorf("the message is not clear:\n%s", out)
	}
}

// TestProtectedMode: without a password, nobody is served from another address than this machine's own loopback.
func TestProtectedMode(t *testing.T) {
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	outside := ""
	for _, a := range addrs {
		if ip, ok := a.(*net.IPNet); ok && !ip.IP.IsLoopback() && ip.IP.To4() != nil {
			outside = ip.IP.String()
		}
	}
	p := kit.StartTCP(t, kit.Binary, "--bind", "0.0.0.0")
	c := p.Client()
	c.Want(`*2["protected-mode", "yes"]`, "CONFIG", "GET", "protected-mode")
	if outside == "" {
		t.Skip("this machine has no address but loopback")
	}
	_, port, _ := net.SplitHostPort(p.Addr)
	from := func() string {
		conn, err := net.Dial("tcp", net.JoinHostPort(outside, port))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		return answer(t, conn, "QUIT\r\n")
	}
	if got := from(); !strings.HasPrefix(got, "-DENIED Redis is running in protected mode") {
		t.Errorf("from outside: %q", got)
	}
	p.InLog("protected mode")
	c.Want("+OK", "CONFIG", "SET", "requirepass", "x")
	if got := from(); got != "+OK\r\n" {
		t.Errorf("with a password set: %q", got)
	}
	c.Want("+OK", "CONFIG", "SET", "requirepass", "", "protected-mode", "no")
	if got := from(); got != "+OK\r\n" {
		t.Errorf("without protected mode: %q", got)
	}
	if local := kit.StartStreamd(t, kit.Binary).Client().Do("CONFIG", "GET", "bind").String(); local != `*2["bind", "127.0.0.1"]` {
		t.Errorf("by default: %s", local)
	}
}

// TestNoBackDoors: the commands that turned a Redis into a shell are refused, and DEBUG is off by default.
func TestNoBackDoors(t *testing.T) {
	p := kit.NewProcess(t, kit.Binary)
	p.Args = []string{"--port", "0", "--unixsocket", p.Sock, "--dir", filepath.Join(p.Dir, "data")}
	p.Launch()
	c := p.Client()
	for _, words := range [][]string{
		{"CONFIG", "SET", "dir", "/etc"}, {"CONFIG", "SET", "dbfilename", "authorized_keys"}, {"CONFIG", "SET", "logfile", "/etc/passwd"},
		{"CONFIG", "SET", "unixsocket", "/tmp/x"}, {"CONFIG", "SET", "enable-debug-command", "yes"}, {"CONFIG", "SET", "appendfilename", "x"},
		{"MODULE", "LOAD", "/tmp/x.so"},
		{"EVAL", "return os.execute('id')", "0"}, {"EVAL", "return io.open('/etc/passwd')", "0"}, {"EVAL", "return dofile('/etc/passwd')", "0"},
		{"EVAL", "return package.loadlib('/tmp/x.so', 'f')", "0"}, {"EVAL", "return debug.getregistry()", "0"},
		{"DEBUG", "SLEEP", "0"}, {"DEBUG", "RELOAD"}, {"RESTORE", "k", "0", "x"}, {"PSYNC", "?", "-1"},
	} {
		if v := c.Do(words...); v.Err() == nil {
			t.Errorf("%v: %s", words, v)
		}
	}
	p.InLog(`security: refused" command="CONFIG SET dir /etc"`)
	p.InLog(`security: refused" command="DEBUG SLEEP 0"`)
}
