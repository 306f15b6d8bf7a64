//go:build linux

package torture

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/history"
	"github.com/streamd/streamd/tests/suite"
)

// skewed builds a streamd whose clock can be set from outside: its time.Now adds the seconds that a file holds, which it maps
// into its memory. Nothing but package time differs from the real program; the monotonic clock is untouched, as by a real jump.
var skewed = sync.OnceValues(func() (string, error) {
	root, err := run("", "go", "env", "GOROOT")
	if err != nil {
		return "", err
	}
	dir, err := scratch()
	if err != nil {
		return "", err
	}
	source := filepath.Join(strings.TrimSpace(root), "src", "time")
	text, err := os.ReadFile(filepath.Join(source, "time.go"))
	if err != nil {
		return "", err
	}
	const now = "\nfunc Now() Time {"
	if bytes.Count(text, []byte(now)) != 1 {
		return "", errors.New("package time of this Go is another one: the overlay of its clock does not fit")
	}
	text = bytes.Replace(text, []byte(now), []byte("\nfunc trueNow() Time {"), 1)
	overlay := map[string]map[string]string{"Replace": {
		filepath.Join(source, "time.go"):        filepath.Join(dir, "time.go"),
		filepath.Join(source, "zz_tortured.go"): filepath.Join(dir, "zz_tortured.go"),
	}}
	list, err := json.Marshal(overlay)
	if err != nil {
		return "", err
	}
	at := filepath.Join(dir, "overlay.json")
	err = errors.Join(os.WriteFile(filepath.Join(dir, "time.go"), text, 0o600), os.WriteFile(filepath.Join(dir, "zz_tortured.go"), []byte(tortured), 0o600),
		os.WriteFile(at, list, 0o600))
	if err != nil {
		return "", err
	}
	return build("-overlay", at)
})

const clockEnv = "TORTURE_CLOCK"

const tortured = `package time

import (
	"sync"
	"sync/atomic"
	"syscall"
	"unsafe"
)

// Now is the time as the test wants it.
func Now() Time {
	t := trueNow()
	if skew := skew(); skew != nil {
		t.addSec(atomic.LoadInt64(skew))
	}
	return t
}

var skew = sync.OnceValue(func() *int64 {
	path, ok := syscall.Getenv("` + clockEnv + `")
	if !ok {
		return nil
	}
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		panic(err)
	}
	b, err := syscall.Mmap(fd, 0, 8, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	return (*int64)(unsafe.Pointer(&b[0]))
})
`

// clock is the file that sets a node's clock.
func (n *node) clock() string { return n.log + ".clock" }

// set puts the node's clock off by some seconds.
func (n *node) set(skew time.Duration) error {
	f, err := os.OpenFile(n.clock(), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(binary.NativeEndian.AppendUint64(nil, uint64(skew/time.Second)), 0)
	return errors.Join(err, f.Close())
}

func clockFaults() []fault {
	return []fault{
		{"clock-of-leader", func(m *nemesis) (func() error, bool, error) { return m.jump(m.head()) }, 3 * time.Second},
		{"clock-of-one", func(m *nemesis) (func() error, bool, error) { return m.jump(m.any()) }, 3 * time.Second},
		{"clock-strobe", (*nemesis).strobe, 2 * time.Second},
		{"kill-leader", (*nemesis).killLeader, time.Second},
	}
}

// jumps are how far clocks are put off. Forward they stay below what idempotent producers are remembered for.
func jumps() []time.Duration {
	return []time.Duration{-time.Hour, 20 * time.Second, -time.Second, time.Second, -20 * 365 * 24 * time.Hour}
}

// jump sets a node's clock for a while, and makes sure that the node believes it only within a
// minute. Beyond that the node hands its shards over, so elections are counted and not judged.
func (m *nemesis) jump(n *node) (func() error, bool, error) {
	by := jumps()[m.rnd.IntN(len(jumps()))]
	if err := n.set(by); err != nil {
		return nil, true, err
	}
	term := m.s.term.Load()
	report, err := m.s.ask(n, "INFO", "server")
	usec, _ := strconv.ParseInt(facts(report)["server_time_usec"], 10, 64)
	believed := by
	if by.Abs() > time.Minute {
		believed = 0
	}
	if off := time.Until(time.UnixMicro(usec)) - believed; err == nil && off.Abs() > 3*time.Second {
		err = fmt.Errorf("the time of %s is %v off after its clock was set by %v", n.name, off, by)
	}
	m.s.event(history.Bite, fmt.Sprintf("the clock of %s jumped by %v", n.name, by))
	return func() error {
		if now := m.s.term.Load(); now != term {
			m.s.counts["election-while-clock-was-off"]++
		}
		return n.set(0)
	}, true, err
}

// strobe sets all clocks to and fro.
func (m *nemesis) strobe() (func() error, bool, error) {
	up := m.s.up()
	for range 50 {
		if err := up[m.rnd.IntN(len(up))].set(time.Duration(m.rnd.IntN(5)-2) * time.Second); err != nil {
			return nil, true, err
		}
		wait(30 * time.Millisecond)
	}
	return func() (err error) {
		for _, n := range up {
			err = errors.Join(err, n.set(0))
		}
		return err
	}, true, nil
}

// TestClockSetForward: a delivery does not fail because the clock of a server was set forward by more than its consumer had left.
func TestClockSetForward(t *testing.T) {
	suite.VeryLong(t, "it compiles the program anew, with another package time")
	needs(t)
	program, err := skewed()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	n := &node{log: filepath.Join(dir, "log")}
	if err := n.set(0); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, "--port", "0", "--unixsocket", filepath.Join(dir, "s"), "--dir", filepath.Join(dir, "data"))
	cmd.Env = append(os.Environ(), clockEnv+"="+n.clock())
	defer suite.Start(t, cmd).Kill()
	dialer := &history.Dialer{Timeout: 10 * time.Second, Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", addr)
	}}
	w := dialer.Wire([]string{filepath.Join(dir, "s")})
	defer w.Close()
	do := func(words ...string) string {
		v, _, err := w.Do(context.Background(), words...)
		if err != nil {
			return err.Error()
		}
		return v.String()
	}
	for end := time.Now().Add(30 * time.Second); do("PING") != "+PONG" && time.Now().Before(end); {
		wait(20 * time.Millisecond)
	}
	do("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM", "VISIBILITY", "30s")
	do("XADD", "s", "1-1", "f", "v")
	do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
	if err := n.set(time.Hour); err != nil {
		t.Fatal(err)
	}
	for range 20 { // ticks, and commands on the stream
		wait(20 * time.Millisecond)
		if due := do("XGROUP", "DUE", "s", "g"); due != "*0[]" {
			t.Fatalf("the delivery failed: %s", due)
		}
	}
	if idle := do("XPENDING", "s", "g", "IDLE", "3600000", "-", "+", "10"); !strings.Contains(idle, `"1-1", "c"`) {
		t.Errorf("the clock was not set forward: %s", idle)
	}
}
