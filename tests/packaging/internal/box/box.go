//go:build linux

package box

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// Address belongs to the interface "node" of every box. It is also the box's only resolver.
	Address = "10.77.0.1"
	// Profile is a file that bash reads before each script. A test may write it.
	Profile = "/etc/box-profile"
	// Timeout limits a script, and each wait.
	Timeout = 10 * time.Minute
)

// Options says what a box gets from the machine. All users must be allowed to read it.
type Options struct {
	Shares   map[string]string // for a path in the box, the file or folder that it shows read-only
	Programs []string          // programs in the machine's PATH that the box has in its own
}

// Box is a running Debian.
type Box struct {
	// Reused reports whether an earlier run has left the box running: see KEEP_BOX.
	Reused bool

	dir    string
	kept   bool
	shares map[string]string
}

// Start boots a box that ends with the test.
func Start(t testing.TB, o Options) *Box {
	t.Helper()
	b := &Box{dir: os.Getenv("KEEP_BOX"), shares: map[string]string{}}
	maps.Copy(b.shares, o.Shares)
	for _, name := range o.Programs {
		path, err := exec.LookPath(name)
		check(t, err)
		b.shares["/usr/local/bin/"+name] = path
	}
	b.kept = b.dir != ""
	if b.kept {
		check(t, os.MkdirAll(b.dir, 0o711))
		b.Reused = b.runs()
	} else {
		dir, err := os.MkdirTemp("", "box")
		check(t, err)
		b.dir = dir
		t.Cleanup(func() { b.remove(t) })
		check(t, os.Chmod(dir, 0o711))
	}
	if !b.Reused {
		b.powerOn(t)
	}
	return b
}

func (b *Box) path(name string) string { return filepath.Join(b.dir, name) }

// runs reports whether the box has a process.
func (b *Box) runs() bool {
	events, _ := os.ReadFile(filepath.Join(b.cgroup(), "cgroup.events"))
	return strings.Contains(string(events), "populated 1")
}

func (b *Box) powerOn(t testing.TB) {
	t.Helper()
	ended, err := b.boot()
	check(t, err)
	wait(t, func() error {
		select {
		case <-ended:
			log, _ := os.ReadFile(b.path("boot.log"))
			t.Fatalf("the box does not boot:\n%s", log)
		default:
		}
		state, _ := b.Try(t, "systemctl is-system-running")
		if state != "running" && state != "degraded" {
			return errors.New("the box has not booted: " + state)
		}
		return nil
	})
}

func (b *Box) awaitEnd(t testing.TB) {
	t.Helper()
	wait(t, func() error {
		if b.runs() {
			return errors.New("the box still runs")
		}
		return b.removeCgroup()
	})
}

func (b *Box) remove(t testing.TB) {
	if b.runs() {
		check(t, os.WriteFile(filepath.Join(b.cgroup(), "cgroup.kill"), []byte("1"), 0))
	}
	b.awaitEnd(t)
	check(t, os.RemoveAll(b.dir))
}

// Reboot shuts the box down, and boots it again with its files.
func (b *Box) Reboot(t testing.TB) {
	t.Helper()
	b.Try(t, "systemctl poweroff") // the shutdown may end the command
	b.awaitEnd(t)
	b.powerOn(t)
}

// Command returns a command that runs a script as the root of the box, in bash with -e and
// pipefail. The script gets args as $1 and so on.
func (b *Box) Command(ctx context.Context, script string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-e", b.path("enter"), "bash", "-eo", "pipefail", "-c", script, "script")
	cmd.Args = append(cmd.Args, args...)
	cmd.WaitDelay = 5 * time.Second // a child of the script may keep its output open
	return cmd
}

// Try runs a script. It returns both outputs without the space around them, and the exit code.
func (b *Box) Try(t testing.TB, script string, args ...string) (output string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	cmd := b.Command(ctx, script, args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil || ctx.Err() != nil {
		t.Fatalf("%s: %v\n%s", script, errors.Join(err, ctx.Err()), out)
	}
	return strings.TrimSpace(string(out)), cmd.ProcessState.ExitCode()
}

// Run is Try for a script that must succeed.
func (b *Box) Run(t testing.TB, script string, args ...string) string {
	t.Helper()
	out, code := b.Try(t, script, args...)
	if code != 0 {
		t.Fatalf("%s %q: exit code %d\n%s", script, args, code, out)
	}
	return out
}

// Until repeats a script until it succeeds, and returns its last output.
func (b *Box) Until(t testing.TB, script string, args ...string) (output string) {
	t.Helper()
	wait(t, func() error {
		var code int
		output, code = b.Try(t, script, args...)
		if code != 0 {
			return errors.New(script + " fails:\n" + output)
		}
		return nil
	})
	return output
}

// WriteFile writes a file in the box, and makes the folders above it.
func (b *Box) WriteFile(t testing.TB, path, text string) {
	t.Helper()
	cmd := b.Command(t.Context(), `mkdir -p "$(dirname "$1")"; cat >"$1"`, path)
	cmd.Stdin = strings.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("write %s: %v\n%s", path, err, out)
	}
}

// CopyFile copies a file of the machine into the box.
func (b *Box) CopyFile(t testing.TB, inside, outside string) {
	t.Helper()
	data, err := os.ReadFile(outside)
	check(t, err)
	b.WriteFile(t, inside, string(data))
}

// Dial makes a TCP connection from within the box. address has an IP address, because the machine
// would resolve a name.
func (b *Box) Dial(address string) (conn net.Conn, err error) {
	if _, err := netip.ParseAddrPort(address); err != nil {
		return nil, err
	}
	processes, err := os.ReadFile(filepath.Join(b.cgroup(), "init.scope", "cgroup.procs"))
	if err != nil {
		return nil, err
	}
	systemd, _, _ := strings.Cut(string(processes), "\n")
	network, err := os.Open("/proc/" + systemd + "/ns/net")
	if err != nil {
		return nil, err
	}
	defer func() { _ = network.Close() }()
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // the thread stays in the box's network, and ends with the goroutine
		err = unix.Setns(int(network.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			conn, err = net.DialTimeout("tcp", address, 2*time.Second)
		}
	}()
	<-done
	return conn, err
}

// wait repeats attempt until it succeeds.
func wait(t testing.TB, attempt func() error) {
	t.Helper()
	begin := time.Now()
	for err := attempt(); err != nil; err = attempt() {
		if time.Since(begin) > Timeout {
			t.Fatalf("after %v: %v", Timeout, err)
		}
		<-time.After(min(100*time.Millisecond+time.Since(begin)/5, 2*time.Second))
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
