package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/tests/inprocess"
	"github.com/streamd/streamd/tests/suite"
)

// roomyDisk reports ample free space, so that a full disk of this machine causes no finding.
type roomyDisk struct{ aof.FS }

func (roomyDisk) FreeSpace() (free int64, ok bool) { return 1 << 40, true }

// definedServer is a server to which files are applied.
type definedServer struct {
	*connect.Conn
	t *testing.T
}

func newDefinedServer(t *testing.T, commands ...string) definedServer {
	options := server.Options{FS: roomyDisk{aof.OS()}}
	sock := inprocess.Start(t, options, "dir "+suite.ShortDir(t), "enable-debug-command yes").Socket
	s := definedServer{connectTo(t, sock), t}
	t.Cleanup(s.Close)
	s.send(commands...)
	return s
}

// send returns the last reply.
func (s definedServer) send(commands ...string) (reply string) {
	s.t.Helper()
	for _, line := range commands {
		v, err := s.Do(strings.Fields(line)...)
		if err != nil {
			s.t.Fatalf("%s: %v", line, err)
		}
		reply = string(v.Text)
	}
	return reply
}

// fill adds an entry for each of the last 100 hours.
func (s definedServer) fill(key string) {
	for age := 99*time.Hour + 30*time.Minute; age > 0; age -= time.Hour {
		s.send(fmt.Sprintf("XADD %s %d-0 f v", key, time.Now().Add(-age).UnixMilli()))
	}
}

func (s definedServer) apply(file string, wantCode int, want string, flags ...string) {
	s.t.Helper()
	path := filepath.Join(s.t.TempDir(), "queues.yaml")
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		s.t.Fatal(err)
	}
	code, stdout, stderr := streamd(append([]string{"apply", path, "--addr", s.Addr}, flags...)...)
	if code != wantCode || !strings.Contains(stdout+stderr, want) {
		s.t.Errorf("%s %v: code %d, want %d and %q\n%s%s", file, flags, code, wantCode, want, stdout, stderr)
	}
}

func (s definedServer) definitions() string {
	s.t.Helper()
	code, stdout, stderr := streamd("definitions", "--addr", s.Addr)
	if code != 0 {
		s.t.Fatal(stderr)
	}
	return stdout
}

func TestApplyTheFileOfTheManual(t *testing.T) {
	page, err := os.ReadFile("../../docs/definitions.md")
	if err != nil {
		t.Fatal(err)
	}
	file := strings.TrimPrefix(strings.Split(string(page), "```")[1], "yaml") +
		"  idle:\n    idmp-maxsize: 500\n    idmp-duration: 100\n" +
		"    schedules: {over: {every: 1h, until: 2020-01-01T00:00:00Z, fields: {a: b}}}\n"
	s := newDefinedServer(t)
	s.apply(file, exitDiffers, "+ group billing of orders\n    visibility: 1m\n", "--dry-run")
	s.apply("\ufeff"+strings.ReplaceAll(file, "\n", "\r\n"), 0, "made 8 changes")
	digest := s.send("DEBUG DIGEST")
	s.apply(file, 0, "nothing to change", "--prune")
	s.apply(s.definitions(), 0, "nothing to change", "--prune", "--dry-run")
	if s.send("DEBUG DIGEST") != digest {
		t.Error("a second run has changed the server")
	}
	other := newDefinedServer(t)
	other.apply(s.definitions(), 0, "made 8 changes")
	if other.definitions() != s.definitions() {
		t.Errorf("the copy has\n%s", other.definitions())
	}
	s.apply(file, 0, "+ stream orders in database 2", "--db", "2")
	other.apply("streams:", 0, "- total per-minute of orders", "--prune")
	if other.definitions() != "policies:\nstreams:\n" {
		t.Errorf("pruned to\n%s", other.definitions())
	}
}

func TestApplyRefusesBeforeItChanges(t *testing.T) {
	s := newDefinedServer(t, "SET text v", "XTOTAL SET b t WINDOW 1m TO c", "ACL SETUSER u on >p ~* +@all -xtotal|set")
	digest := s.send("DEBUG DIGEST")
	const good = "streams:\n  a: {groups: {g: }}\n"
	s.apply(good+"  c: {maxag: 1d}", exitUsage, "line 3: a stream has no 'maxag'")
	s.apply(good+"  text:", exitUsage, "line 3: the key text holds a string")
	s.apply(good+"  c: {groups: {g: {dlq: text}}}", exitUsage, "line 3: the key text holds a string")
	s.apply(good+"  c: {totals: {t: {window: 1m, to: b}}}", exitUsage, "line 3: the results cannot go to 'b'")
	s.apply(good+"  c: {totals: {t: {window: 1m}}}", exitFailure, "total t of c: NOPERM", "--user", "u", "--password", "p")
	if s.send("DEBUG DIGEST") != digest {
		t.Errorf("the server has\n%s", s.definitions())
	}
}

func TestApplyCountsLosses(t *testing.T) {
	for file, want := range map[string]string{
		"streams: {q: {maxage: 30h}}":                                         "70",
		"streams: {q: {maxage: 1m}}":                                          "100",
		"streams: {q: {maxlen: 10, maxage: 30h}}":                             "90",
		"streams: {q: {maxlen: 10, trimmode: acked}}":                         "up to 20",
		"streams: {q: {maxbytes: 1}}":                                         "about 99",
		"streams: {q: {deleteacked: yes}}":                                    "up to 20",
		"policies: {p: {match: '*', ttl: 90h}}":                               "up to 10",
		"streams: {q: {maxlen: 10, overflow: reject}}":                        "0",
		"streams: {q: {keep: 0}}":                                             "up to 20",
		"streams: {q: {keep: 1d}}":                                            "up to 20",
		"policies: {p: {match: q, keep: 90h}}":                                "up to 10",
		"streams: {q: {keep: 7d}}":                                            "0",
		"streams: {q: {keep: forever}}":                                       "0",
		"{policies: {p: {match: q, keep: 0}}, streams: {q: {keep: forever}}}": "0",
		"{policies: {p: {match: q, keep: 1h}}, streams: {q: {keep: 7d}}}":     "0",
		"streams: {q: {maxage: 7d}}":                                          "0",
		"streams: {q: {deleteacked: yes, groups: {new: }}}":                   "0",
		"{policies: {p: {match: q, maxlen: 1}}, streams: {q: {maxlen: 0}}}":   "0",
	} {
		s := newDefinedServer(t, "XGROUP CREATE q g 0 MKSTREAM")
		s.fill("q")
		s.send("XREADGROUP GROUP g c COUNT 20 NOACK STREAMS q >", "XREADGROUP GROUP g c COUNT 5 STREAMS q >")
		if want == "0" {
			s.apply(file, 0, "made")
		} else {
			s.apply(file, exitFailure, "stream q: "+want+" of 100 entries")
			s.apply(file, 0, "made 1 change", "--yes")
		}
		var left int
		if _, err := fmt.Sscan(s.send("XLEN q"), &left); err != nil || !strings.HasSuffix(" "+want, fmt.Sprint(" ", 100-left)) {
			t.Errorf("%s leaves %d entries, and was to delete %s", file, left, want)
		}
	}
	s := newDefinedServer(t, "SELECT 3", "XPOLICY SET a MATCH q MAXLEN 0", "XPOLICY SET b MATCH * MAXLEN 10")
	s.fill("q")
	s.apply("policies: {b: {match: '*', maxlen: 10}}", exitFailure, "stream q in database 3: 90 of 100", "--prune")
	s = newDefinedServer(t)
	s.fill("q")
	s.apply("streams: {q: {deleteacked: yes, groups: {first: {start: $}}}}", exitFailure, "stream q: up to 100 of 100")
	s.send("XGROUP CREATE q g 0", "XREADGROUP GROUP g c COUNT 40 STREAMS q >", "XREADGROUP GROUP g c NOACK STREAMS q >")
	s.apply("streams: {q: {deleteacked: yes, maxage: 70h}}", exitFailure, "stream q: up to 90 of 100")
}

// TestApplyHarmsNothingOnTheWay: policy a alone would delete entries, and hide them from the group.
func TestApplyHarmsNothingOnTheWay(t *testing.T) {
	s := newDefinedServer(t, "XGROUP CREATE q g 0 MKSTREAM", "XPOLICY SET a MATCH q FILTER .f", "XPOLICY SET z MATCH q FILTER .none")
	s.fill("q")
	file := "policies:\n  a:\n    match: q\n    maxlen: 1\n"
	for i := range 50 { // the server has time to act
		file += fmt.Sprintf("  b%02d:\n    match: other\n    maxlen: 1\n", i)
	}
	file += "  z:\n    match: q\n    trimmode: ACKED\nstreams:\n  q:\n    groups:\n      g:\n"
	s.apply(file, 0, "made 52 changes")
	v, err := s.Do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "q", ">")
	if err != nil || v.IsNull() || len(v.Elems[0].Elems[1].Elems) != 100 || s.definitions() != file {
		t.Errorf("the group gets %.200s %v under\n%s", v, err, s.definitions())
	}
}

func TestPruneKeepsMessages(t *testing.T) {
	s := newDefinedServer(t, "XADD q 1-0 f v", "XGROUP CREATE q unread 0", "XGROUP CREATE q done $",
		"XGROUP CREATE q pending 0", "XREADGROUP GROUP pending c STREAMS q >",
		"XGROUP CREATE q dead 0 MAXDELIVER 1", "XREADGROUP GROUP dead c STREAMS q >", "XNACK q dead FATAL IDS 1 1-0",
		"XGROUP CREATE later g 0 MKSTREAM", "XADD later DELAY 1h * f v", "XGROUP CREATE q listed $ PAUSED yes")
	const file = "streams: {q: {groups: {listed: }}}"
	s.apply(file, 0, "paused: yes on group listed of q")
	s.apply(file, exitFailure, `- group done of q
~ group listed of q
    paused: yes -> (not set)
These groups stay, because they have unfinished messages:
  group g of later: 0 unread, 0 pending, 1 delayed, 0 dead
  group dead of q: 0 unread, 0 pending, 0 delayed, 1 dead
  group pending of q: 0 unread, 1 pending, 0 delayed, 0 dead
  group unread of q: 1 unread, 0 pending, 0 delayed, 0 dead
made 2 changes`, "--prune")
	if got := s.definitions(); strings.Contains(got, "done") || !strings.Contains(got, "unread") || s.send("XLEN q") != "1" {
		t.Errorf("the server has\n%s", got)
	}
}

// TestNewFiltersDeleteNothingOnTheWay: a filter finishes entries at once, which the old rules of
// the stream would delete.
func TestNewFiltersDeleteNothingOnTheWay(t *testing.T) {
	const acked = "XGROUP CREATE q a 0;XPOLICY SET p MATCH q MAXLEN 5 TRIMMODE ACKED"
	for _, c := range [][2]string{
		{"XCFGSET q DELETEACKED yes", "streams: {q: {groups: {a: {filter: .none}, b: }}}"},
		{"XCFGSET q DELETEACKED yes;XPOLICY SET p MATCH q GROUP a FILTER .none", "streams: {q: {groups: {a: , b: }}}"},
		{"XCFGSET q DELETEACKED yes", "streams: {q: {deleteacked: no, groups: {a: {filter: .none}}}}"},
		{acked, "streams: {q: {maxlen: 500, groups: {a: {filter: .none}}}}"},
		{acked, "{policies: {p: {match: q, maxage: 7d}}, streams: {q: {groups: {a: {filter: .none}}}}}"},
	} {
		s := newDefinedServer(t)
		s.fill("q")
		s.send(strings.Split(c[0], ";")...)
		s.apply(c[1], 0, "made")
		s.apply(c[1], 0, "nothing to change")
		v, err := s.Do("XREADGROUP", "GROUP", "a", "c", "STREAMS", "q", ">")
		if left, now := s.send("XLEN q"), s.definitions(); left != "100" || err != nil || !v.IsNull() ||
			strings.Contains(now, ": 0\n") || strings.Contains(now, "''") {
			t.Errorf("%s leaves %s entries, and a gets %.100s %v under\n%s", c, left, v, err, now)
		}
	}
}

func TestApplyWithFewRights(t *testing.T) {
	s := newDefinedServer(t, "XGROUP CREATE a:q g 0 MKSTREAM", "XCFGSET a:q MAXLEN 0", "XPOLICY SET hidden MATCH * MAXLEN 5",
		"XGROUP CREATE a:idle g 0 MKSTREAM", "CONFIG SET stream-idmp-maxsize 500", "ACL SETUSER u on >p ~a:* +@all -watch -config")
	s.fill("a:q")
	const user, password = "--user=u", "--password=p"
	s.apply("streams: {a:q: {maxlen: default}}", exitFailure, "stream a:q: up to 100 entries", user, password)
	s.apply("streams: {a:q: {maxlen: 500}}", 0, "made 1 change", user, password)
	s.apply("streams: {a:q: {maxlen: 600, groups: {g: }}}", exitFailure, "'watch' command. Nothing was changed", user, password, "--prune")
	s.send("XCFGSET a:q MAXLEN default OVERFLOW REJECT")
	s.apply("streams: {a:q: {overflow: trim}}", exitFailure, "stream a:q: up to 100 entries", user, password)
	s.apply("streams: {a:new: {idmp-maxsize: 100}}", 0, "made 1 change", user, password)
	s.apply("streams: {a:new: {idmp-maxsize: default}}", 0, "idmp-maxsize: 100 -> (not set)")
	if _, _, stderr := streamd("definitions", "--addr", s.Addr, user, password); !strings.Contains(stderr, "policies") {
		t.Errorf("definitions says %q", stderr)
	}
}

func TestApplyTurnsTotalsRound(t *testing.T) {
	s := newDefinedServer(t, "XTOTAL SET b t WINDOW 1m TO a")
	const file = "streams: {a: {totals: {t: {window: 1m, to: b}}}, b: {totals: {t: {window: 1m, to: c}}}}"
	s.apply(file, 0, "made")
	s.apply(file, 0, "nothing to change")
}

func TestApplyNamesEndedSchedules(t *testing.T) {
	newDefinedServer(t).apply("streams: {q: {schedules: {s: {every: 1h, until: 2020-01-01T00:00:00Z, fields: {a: b}}}}}",
		0, "no run left:\n  schedule s of q")
}

// lateYes is an answer before which something happens.
type lateYes func()

func (happen lateYes) Read(p []byte) (int, error) {
	happen()
	return copy(p, "y\n"), nil
}

func TestPruneLooksAgainAfterTheQuestion(t *testing.T) {
	s := newDefinedServer(t, "XGROUP CREATE later g 0 MKSTREAM")
	s.fill("q")
	path := filepath.Join(t.TempDir(), "queues.yaml")
	if err := os.WriteFile(path, []byte("streams: {q: {maxlen: 1}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := applyCommand()
	cmd.SetArgs([]string{path, "--prune", "--addr", s.Addr})
	cmd.SetIn(lateYes(func() { s.send("XADD later DELAY 1h * f v") }))
	cmd.SetOut(io.Discard)
	cmd.SetErr(io.Discard)
	if err := cmd.Execute(); !strings.Contains(fmt.Sprint(err), "1 delayed") || !strings.Contains(s.definitions(), "later") {
		t.Errorf("%v, and the server has\n%s", err, s.definitions())
	}
}
