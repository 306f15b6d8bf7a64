package capacity

import (
	"errors"
	"fmt"
	"iter"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// stepOutcome says how a server took a step that it survived.
type stepOutcome struct {
	refusal string // the first error, or "" if all commands were answered
	peakMiB int    // resident memory, without the pages of the program's file
}

// programRun plays a clientProgram on one server. Its methods return errors instead of failing the
// test, because the last release is allowed to die.
type programRun struct {
	t      *testing.T
	name   string
	server *kit.Process
	// judged is false for the last release, whose data is not checked and which is not restarted.
	judged bool
	onDisk bool

	main     *kit.Wire
	conns    []net.Conn // all connections, which stay open until the server is killed
	loaded   []string   // the digests that SCRIPT LOAD has answered
	refusal  string     // the first error in the current step
	outcomes []stepOutcome
}

func startProgramRun(t *testing.T, p clientProgram, binary, name string) *programRun {
	limited := kit.NeedContainers(t, binary, p.containerMiB<<20).Program
	flags := []string{"--busy-reply-threshold", "60000"}
	if p.onDisk {
		flags = append(flags, "--stream-memory", "auto")
	}
	r := &programRun{t: t, name: name, onDisk: p.onDisk, server: kit.StartStreamd(t, limited, flags...)}
	r.main = kit.Must[*kit.Wire](t)(r.dial())
	return r
}

func (r *programRun) connect() (net.Conn, error) {
	conn, err := suite.DialUnix(r.server.Sock)
	if err != nil {
		return nil, err
	}
	r.conns = append(r.conns, conn)
	return conn, nil
}

func (r *programRun) dial() (*kit.Wire, error) {
	conn, err := r.connect()
	if err != nil {
		return nil, err
	}
	return kit.NewWire(conn), nil
}

// end kills the server while its clients are still connected.
func (r *programRun) end() {
	r.server.Kill()
	for _, conn := range r.conns {
		_ = conn.Close()
	}
	r.conns = nil
}

func (r *programRun) play(steps []programStep) error {
	for i, step := range steps {
		outcome, err := r.playStep(step)
		if err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
		r.t.Logf("%s: step %d: peak %d MiB %.120s", r.name, i, outcome.peakMiB, outcome.refusal)
		r.outcomes = append(r.outcomes, outcome)
	}
	return nil
}

func (r *programRun) playStep(step programStep) (stepOutcome, error) {
	const resetPeak = "5" // see proc_pid_clear_refs(5)
	if err := os.WriteFile(r.procFile("clear_refs"), []byte(resetPeak), 0); err != nil {
		return stepOutcome{}, err
	}
	r.refusal = ""
	if err := step.play(r); err != nil {
		return stepOutcome{}, err
	}
	if _, err := r.must("PING"); err != nil {
		return stepOutcome{}, err
	}
	peakMiB, err := r.peakMiB()
	return stepOutcome{refusal: r.refusal, peakMiB: peakMiB}, err
}

func (r *programRun) procFile(name string) string {
	return fmt.Sprintf("/proc/%d/%s", r.server.Cmd.Process.Pid, name)
}

// peakMiB does not use Process.Status, which fails the test if the server has just died.
func (r *programRun) peakMiB() (int, error) {
	status, err := os.ReadFile(r.procFile("status"))
	if err != nil {
		return 0, err
	}
	var peakKiB, fileKiB int
	for name, figure := range map[string]*int{"VmHWM:": &peakKiB, "RssFile:": &fileKiB} {
		_, rest, _ := strings.Cut(string(status), name)
		if _, err := fmt.Sscan(rest, figure); err != nil {
			return 0, fmt.Errorf("read %s %w", name, err)
		}
	}
	return (peakKiB - fileKiB) >> 10, nil
}

// explain adds to an error whether the server has survived it.
func (r *programRun) explain(err error) error {
	if r.server.Serves() {
		return fmt.Errorf("the server lives, but: %w", err)
	}
	r.server.Kill()
	if state := r.server.Cmd.ProcessState; state.Exited() {
		return fmt.Errorf("the server has ended with %v: %w\n%.4000s", state, err, r.server.Log)
	}
	return fmt.Errorf("the server was killed: %w", err)
}

// must runs a command that the server has to answer however full it is.
func (r *programRun) must(words ...string) (resp.Value, error) {
	reply, err := r.main.Do(words...)
	if err == nil {
		err = reply.Err()
	}
	if err != nil {
		return reply, fmt.Errorf("%.40q: %w", words[:min(len(words), 2)], err)
	}
	return reply, nil
}

func (r *programRun) digest() (string, error) {
	if !r.judged {
		return "not taken", nil
	}
	if r.onDisk {
		found, err := r.hasStreams()
		if err != nil {
			return "", err
		}
		if found {
			return r.digestByKey()
		}
	}
	reply, err := r.must("DEBUG", "DIGEST")
	return string(reply.Text), err
}

// wantDigest returns an error unless the data is as it was before the event.
func (r *programRun) wantDigest(before, event string) error {
	after, err := r.digest()
	if err != nil {
		return fmt.Errorf("after %s: %w", event, err)
	}
	if after != before {
		return fmt.Errorf("the data has changed with %s", event)
	}
	return nil
}

func (r *programRun) restart() (err error) {
	r.end()
	r.loaded = nil
	r.server.Restart()
	r.main, err = r.dial()
	return err
}

// restartWithSameData first closes the connections of the steps. Beside their state a server may
// collect garbage for each command of a digest, which would take many minutes.
func (r *programRun) restartWithSameData() error {
	for _, conn := range r.conns[1:] {
		_ = conn.Close()
	}
	before, err := r.digest()
	if err != nil {
		return err
	}
	if err := r.restart(); err != nil {
		return err
	}
	return r.wantDigest(before, "the restart")
}

// checkLoadedScripts returns an error if the server has dropped a script of SCRIPT LOAD.
func (r *programRun) checkLoadedScripts() error {
	for some := range slices.Chunk(r.loaded, 100) {
		reply, err := r.must(append(kit.Words("SCRIPT", "EXISTS"), some...)...)
		if err != nil {
			return err
		}
		if strings.Contains(reply.String(), ":0") {
			return errors.New("a loaded script is gone")
		}
	}
	return nil
}

// note records a refusal. It returns any error that no lack of memory explains.
func (r *programRun) note(reply resp.Value) error {
	if reply.Err() == nil {
		return nil
	}
	text := string(reply.Text)
	explains := func(part string) bool { return strings.Contains(text, part) }
	if !slices.ContainsFunc([]string{"OOM", "memory", "EXECABORT", " MiB"}, explains) {
		return fmt.Errorf("unexpected reply: %.200s", text)
	}
	if r.refusal == "" {
		r.refusal = text
	}
	return nil
}

// send pipelines commands in batches that fit a socket's buffer, and stops after the first batch
// with a refusal. It returns how many commands were accepted.
func (r *programRun) send(w *kit.Wire, commands iter.Seq[[]string]) (accepted int, err error) {
	const maxBatchBytes = 64 << 10
	var batch [][]string
	sent := 0
	batchBytes := 0
	for words := range commands {
		batch = append(batch, words)
		for _, word := range words {
			batchBytes += len(word) + len("$0\r\n\r\n")
		}
		if batchBytes < maxBatchBytes {
			continue
		}
		n, err := r.sendBatch(w, batch)
		accepted += n
		sent += len(batch)
		if err != nil || accepted < sent {
			return accepted, err
		}
		batch = batch[:0]
		batchBytes = 0
	}
	n, err := r.sendBatch(w, batch)
	return accepted + n, err
}

func (r *programRun) sendBatch(w *kit.Wire, batch [][]string) (accepted int, err error) {
	for _, words := range batch {
		w.Queue(words...)
	}
	if err := w.Flush(); err != nil {
		return 0, err
	}
	for _, words := range batch {
		reply, err := w.Read()
		for err == nil && reply.Kind == '>' { // an invalidation
			reply, err = w.Read()
		}
		if err != nil {
			return accepted, fmt.Errorf("no reply to %s: %w", words[0], err)
		}
		if err := r.note(reply); err != nil {
			return accepted, err
		}
		if reply.Err() != nil {
			continue
		}
		accepted++
		if words[0] == "SCRIPT" && words[1] == "LOAD" {
			r.loaded = append(r.loaded, string(reply.Text))
		}
	}
	return accepted, nil
}
