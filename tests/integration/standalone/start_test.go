package standalone

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// startLimited starts streamd with a limit of open files and a number of event loops, each of which
// needs descriptors.
func startLimited(t *testing.T, files, loops int, args ...string) *kit.Process {
	t.Helper()
	p := kit.NewProcess(t, "/bin/sh")
	script := fmt.Sprintf(`ulimit -n %d; GOMAXPROCS=%d exec "$0" "$@"`, files, 2*loops)
	p.Args = append([]string{"-c", script, kit.Binary,
		"--port", "0", "--unixsocket", p.Sock, "--dir", filepath.Join(p.Dir, "data")}, args...)
	return p.Launch()
}

// TestMoreClientsThanDescriptors: surplus clients get an error, and the log can still open its next
// segments.
func TestMoreClientsThanDescriptors(t *testing.T) {
	for _, policy := range []string{"everysec", "always"} {
		p := startLimited(t, 100, 1, "--appendfsync", policy)
		first := p.Client()
		served, refused := 0, 0
		for range 120 {
			switch v, err := ping(p.Client()); {
			case err == nil && v == "+PONG":
				served++
			case strings.Contains(v, "max number of clients reached"):
				refused++
			default:
				t.Fatalf("%s: %s, %v", policy, v, err)
			}
		}
		if served < 30 || refused < 20 {
			t.Errorf("%s: %d served, %d refused", policy, served, refused)
		}
		newest := func() string {
			list := kit.Segments(t, filepath.Join(p.Dir, "data"))
			return list[len(list)-1]
		}
		for begun := newest(); newest() == begun; {
			if v := first.Do("XADD", "s", "*", "f", strings.Repeat("x", 1<<20)); v.Err() != nil {
				t.Fatalf("%s: %v\n%s", policy, v, p.Log)
			}
		}
		v := first.Do("CONFIG", "SET", "maxclients", "101")
		want := "The operating system is not able to handle the specified number of clients, try with "
		if !strings.Contains(string(v.Text), want) {
			t.Errorf("%s: %s", policy, v)
		}
		p.InLog("maxclients was lowered")
		if log := p.Log.String(); strings.Count(log, "maxclients was lowered") != 1 {
			t.Errorf("%s: the log does not tell once that maxclients was lowered:\n%s", policy, log)
		}
		p.Kill()
	}
}

// TestIdleLoopsLeaveDescriptors: a loop that has been idle needs one more descriptor. A server with
// many loops still answers surplus clients, and can write a snapshot.
func TestIdleLoopsLeaveDescriptors(t *testing.T) {
	t.Parallel()
	const loops = 32
	p := startLimited(t, 200, loops)
	first := p.Client()
	for n := 1; ; n++ {
		c := p.Client()
		v, err := ping(c)
		if strings.Contains(v, "max number of clients reached") && n > loops {
			break
		}
		if err != nil || v != "+PONG" {
			t.Fatalf("client %d: %s, %v", n, v, err)
		}
		c.Want("*-1", "BLPOP", "none", "0.015") // its loop sleeps meanwhile
	}
	first.Want("+OK", "SAVE")
}

// ping returns the reply as text. A surplus client may get its error before it has sent anything,
// or find the connection closed.
func ping(c *kit.Client) (string, error) {
	_, _ = c.Conn.Write([]byte("PING\r\n"))
	_ = c.Conn.SetReadDeadline(time.Now().Add(kit.Patience))
	v, err := c.Reader.Read()
	if v.Kind == 0 {
		return "", err
	}
	return string(v.Kind) + string(v.Text), err
}

// TestSignalsThatDoNotEnd: the server keeps running when its terminal is closed, or when the reader
// of its output ends. A log file that was renamed or removed is created again.
func TestSignalsThatDoNotEnd(t *testing.T) {
	dir := suite.ShortDir(t)
	path := filepath.Join(dir, "x.log")
	p := kit.StartStreamd(t, kit.Binary, "--logfile", path)
	c := p.Client()
	logs := func(when string) {
		t.Helper()
		for deadline := time.Now().Add(kit.Patience); ; time.Sleep(5 * time.Millisecond) {
			c.Want("+OK", "SAVE") // writes to the log file
			if b, _ := os.ReadFile(path); strings.Contains(string(b), "snapshot written") {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("%s: there is no new log", when)
			}
		}
	}
	for _, sig := range []syscall.Signal{syscall.SIGHUP, syscall.SIGPIPE, syscall.SIGUSR1, syscall.SIGUSR2} {
		if err := p.Cmd.Process.Signal(sig); err != nil {
			t.Fatal(err)
		}
		c.Want("+PONG", "PING")
	}
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	logs("renamed")
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	logs("removed")
	if code := p.Stop(); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

// TestHangUpReadsTheConfigurationAgain: SIGHUP applies all changes of the configuration file, or
// none if it has an error. Changes by CONFIG SET stay.
func TestHangUpReadsTheConfigurationAgain(t *testing.T) {
	path := filepath.Join(suite.ShortDir(t), "s.conf")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("maxclients 50\ntimeout 30\ndatabases 4\n")
	p := kit.StartStreamd(t, kit.Binary, path)
	c := p.Client()
	c.Want("+OK", "CONFIG", "SET", "timeout", "77")
	for _, step := range []struct{ text, log string }{
		{"maxclients 60\ntimeout 30\ndatabases 8\n", "settings=databases"},
		{"", "is empty"},
		{"maxclients 70\ntimeout x\n", "s.conf:2: timeout: argument couldn't be parsed"},
	} {
		write(step.text)
		if err := p.Cmd.Process.Signal(syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		for deadline := time.Now().Add(kit.Patience); !strings.Contains(p.Log.String(), step.log); time.Sleep(5 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("the log lacks %q:\n%s", step.log, p.Log.String())
			}
		}
		for name, want := range map[string]string{"maxclients": "60", "timeout": "77", "databases": "4"} {
			if got := c.Do("CONFIG", "GET", name); string(got.Elems[1].Text) != want {
				t.Errorf("after %q %s is %s, want %s", step.text, name, got.Elems[1].Text, want)
			}
		}
	}
	if code := p.Stop(); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

// TestReaderOfTheOutputEnds tests `streamd | head -1`.
func TestReaderOfTheOutputEnds(t *testing.T) {
	dir := suite.ShortDir(t)
	sock := filepath.Join(dir, "s")
	out, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(kit.Binary, "--port", "0", "--unixsocket", sock, "--dir", filepath.Join(dir, "data"))
	cmd.Stdout, cmd.Stderr = in, in
	_ = out.Close()
	server := suite.Start(t, cmd)
	_ = in.Close()
	defer server.Kill()
	p := &kit.Process{T: t, Sock: sock, Log: server.Log}
	server.Until("it answers", p.Serves)
	c := p.Client()
	c.Want("+OK", "SAVE") // writes to the log
	c.Want("+PONG", "PING")
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := server.Wait(); err != nil {
		t.Error(err)
	}
}

// TestDirectoryWithOtherFiles: a server starts although its data directory has other files, and a
// start that is refused leaves nothing behind.
func TestDirectoryWithOtherFiles(t *testing.T) {
	dir := suite.ShortDir(t)
	for _, folder := range []string{"lost+found", ".snapshot", "certs"} {
		if err := os.Mkdir(filepath.Join(dir, folder), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, file := range []string{"redis.conf", "x.pid", "old.log.1", "old-20261221.log"} {
		if err := os.WriteFile(filepath.Join(dir, file), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p := &kit.Process{T: t, Path: kit.Binary, Dir: dir, Sock: filepath.Join(dir, "s")}
	p.Args = []string{"--port", "0", "--unixsocket", p.Sock, "--dir", dir, "--logfile", filepath.Join(dir, "x.log")}
	p.Start()
	t.Cleanup(func() { p.Kill() })
	p.Kill()
	p.Args = append(p.Args, "--logfile", filepath.Join(dir, "y.log"))
	p.Start()

	foreign := suite.ShortDir(t)
	if err := os.WriteFile(filepath.Join(foreign, "thesis.txt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	refusedStart(t, foreign)
	if code, out := kit.RunStreamd(t, "check", foreign); code == 0 {
		t.Errorf("check: %s", out)
	}
	if entries, err := os.ReadDir(foreign); err != nil || len(entries) != 1 {
		t.Errorf("a refused start left %v, %v", entries, err)
	}
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	_, port, _ := net.SplitHostPort(taken.Addr().String())
	data := filepath.Join(suite.ShortDir(t), "data")
	if code, out := kit.RunStreamd(t, "--port", port, "--dir", data); code != 1 || !strings.Contains(out, "127.0.0.1:"+port) {
		t.Errorf("a port in use: %d\n%s", code, out)
	}
	if _, err := os.Stat(data); err == nil {
		t.Error("a start that found its port in use left a directory")
	}
}

// TestClusterFromSingleServer follows the advice of the error that appears when a node is started
// with the data of a single server.
func TestClusterFromSingleServer(t *testing.T) {
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	p.Client().Want("+OK", "SET", "a", "b")
	if code := p.Stop(); code != 0 {
		t.Fatal(code)
	}
	dir := filepath.Join(p.Dir, "data")
	_, port, _ := net.SplitHostPort(kit.FreeAddr(t))
	start := []string{
		"--cluster", "--insecure-peers", "--port", "0", "--cluster-announce-port", "7000",
		"--cluster-port", port, "--unixsocket", p.Sock,
	}
	code, out := kit.RunStreamd(t, append(start, "--bootstrap", "--dir", dir)...)
	advice := regexp.MustCompile("`streamd (restore --cluster [^`]*)`").FindStringSubmatch(out)
	if code != 1 || advice == nil {
		t.Fatalf("exit code %d, no advice:\n%s", code, out)
	}
	words := strings.Fields(advice[1])
	if code, out := kit.RunStreamd(t, words...); code != 0 {
		t.Fatalf("%v: %d\n%s", words, code, out)
	}
	p.Args = append(start, "--dir", words[len(words)-1])
	p.Start()
	c := p.Client()
	for deadline := time.Now().Add(kit.Patience); ; time.Sleep(10 * time.Millisecond) {
		if v := c.Do("GET", "a"); string(v.Text) == "b" {
			return
		} else if time.Now().After(deadline) {
			t.Fatalf("%s\n%s", v, p.Log)
		}
	}
}

// publicDir returns a temporary directory that all users can enter. It is in /tmp if TMPDIR is
// private.
func publicDir(t *testing.T) string {
	t.Helper()
	parent := filepath.Dir(suite.ShortDir(t))
	for dir := parent; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if kit.Must[os.FileInfo](t)(os.Stat(dir)).Mode()&0o001 == 0 {
			parent = "/tmp"
		}
	}
	dir := kit.Must[string](t)(os.MkdirTemp(parent, "sd"))
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestStartedByRoot: files that root creates in the directory of another user belong to that user.
// If they do not, the start as that user fails with an error that says who has to own them.
func TestStartedByRoot(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		kit.Missing(t, "files are given away by root only")
	}
	const user = 12345
	public := publicDir(t)
	data := filepath.Join(public, "data")
	p := kit.StartStreamd(t, kit.Binary, "--dir", data)
	p.Client().Want("+OK", "SET", "a", "b")
	if code := p.Stop(); code != 0 {
		t.Fatal(code)
	}
	theirs := filepath.Join(public, "theirs")
	if err := os.Mkdir(theirs, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(theirs, user, user); err != nil {
		kit.Missing(t, "the root of this container cannot give files away: "+err.Error())
	}
	program := filepath.Join(public, "streamd")
	kit.RunTool(t, "", "cp", kit.Binary, program)
	asUser := func(dir string) string {
		cmd := exec.Command(program, "--port", "0", "--unixsocket", filepath.Join(theirs, "s"), "--dir", dir)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: user}}
		out, err := cmd.CombinedOutput()
		if err == nil {
			t.Error("it started")
		}
		return string(out)
	}
	if err := os.Chmod(program, 0o755); err != nil {
		t.Fatal(err)
	}
	if out, want := asUser(data), "belongs to root, and this server runs as 12345: as root, run `chown -R 12345: "+
		data+"`"; !strings.Contains(out, want) {
		t.Errorf("want %q:\n%s", want, out)
	}
	if code, out := kit.RunStreamd(t, "restore", data, filepath.Join(theirs, "data")); code != 0 {
		t.Fatal(out)
	}
	err := filepath.WalkDir(theirs, func(path string, d os.DirEntry, err error) error {
		var stat unix.Stat_t
		if err == nil {
			err = unix.Stat(path, &stat)
		}
		if err == nil && (stat.Uid != user || stat.Gid != user) {
			t.Errorf("%s belongs to %d", path, stat.Uid)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// TestBothWildcards listens on the wildcard addresses of IPv4 and IPv6, both separately.
func TestBothWildcards(t *testing.T) {
	l, err := net.Listen("tcp6", "[::1]:0")
	if err != nil {
		t.Skip("this machine has no IPv6")
	}
	_ = l.Close()
	for _, test := range []struct {
		bind   string
		v4, v6 bool
	}{
		{bind: "* -::*", v4: true, v6: true}, {bind: "0.0.0.0 ::", v4: true, v6: true}, {bind: "0.0.0.0", v4: true}, {bind: "::", v6: true},
	} {
		p := kit.StartTCP(t, kit.Binary, "--bind", test.bind, "--protected-mode", "no")
		_, port, _ := net.SplitHostPort(p.Addr)
		for host, want := range map[string]bool{"127.0.0.1": test.v4, "::1": test.v6} {
			conn, err := net.Dial("tcp", net.JoinHostPort(host, port))
			if err == nil {
				_ = conn.Close()
			}
			if (err == nil) != want {
				t.Errorf("bind %q: %s: %v", test.bind, host, err)
			}
		}
		p.Kill()
	}
}
