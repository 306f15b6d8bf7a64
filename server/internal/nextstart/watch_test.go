package nextstart

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

// fixture is a node in a directory of its own, with a fake clock.
type fixture struct {
	*Watch
	t     *testing.T
	now   time.Time
	log   strings.Builder
	reads int
}

func newFixture(t *testing.T) *fixture {
	t.Chdir(t.TempDir())
	f := &fixture{t: t}
	f.write("acl", "")
	return f
}

func (f *fixture) must(errs ...error) {
	f.t.Helper()
	if err := errors.Join(errs...); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) write(file, text string) { f.must(os.WriteFile(file, []byte(text), 0o600)) }

// start uses no configuration file if text is empty.
func (f *fixture) start(text string, environ ...string) *fixture {
	from := settings.Sources{Environ: append(environ, "STREAMD_DIR=.")}
	if text != "" {
		from.File = "conf"
		f.write("conf", text)
	}
	f.Watch = &Watch{Lock: new(sync.Mutex), Commands: admin.NewTable()}
	f.Read = func() (*settings.Settings, error) {
		f.reads++
		st, _, err := settings.Read(from)
		return st, err
	}
	st, err := f.Read()
	f.must(err)
	f.Node = session.NewNode(machine.NewVacant(1), st)
	f.Node.Logger = slog.New(slog.NewTextHandler(&f.log, nil))
	f.must(f.Node.LoadUsers(f.Commands))
	f.run()
	f.now = time.Now()
	return f
}

// run lets Run make one round.
func (f *fixture) run() {
	ctx, cancel := context.WithCancel(f.t.Context())
	cancel()
	f.Run(ctx)
}

func (f *fixture) set(name, value string) {
	_, _, err := f.Node.Settings.Set([]settings.Pair{{Name: name, Value: value}})
	f.must(err)
}

// after lets time pass, and checks how the problems end. "" means that there are none.
func (f *fixture) after(d time.Duration, want string) {
	f.t.Helper()
	f.now = f.now.Add(d)
	f.update(f.now)
	got := f.Node.NextStart.Failure.Problem
	for _, n := range f.Node.NextStart.Notices {
		got += strings.TrimSpace(n.Problem + " " + n.Users)
	}
	if !strings.HasSuffix(got, want) || want == "" && got != "" || strings.Contains(got+f.log.String(), "secret") {
		f.t.Fatalf("got %q, want %q\n%s", got, want, &f.log)
	}
}

func TestWrongFiles(t *testing.T) {
	for _, tt := range []struct{ file, text, want, logged string }{
		{"conf", "\nsecret\nsecret", "conf:2 has an error", ""},
		{"conf", "user secret on +secret", "conf:1 has an error", ""},
		{"conf", "include secret", "conf:1 has an error", ""},
		{"conf", "tls-port 6379", "conf cannot be used", "port and tls-port"},
		{"conf", "aclfile gone", "gone cannot be used", "no such file"},
		{"new.inc", "maxmemory secret", "new.inc:1 has an error", ""},
		{"restored.conf", "secret", "restored.conf:1 has an error", ""},
		{"acl", "user secret\nuser secret\nsecret", "acl:2 has an error", ""},
	} {
		f := newFixture(t).start("aclfile acl\ninclude *.inc")
		before, _ := os.ReadFile(tt.file)
		f.write(tt.file, tt.text)
		f.after(time.Hour, "")
		f.after(time.Second, tt.want)
		f.after(time.Second, tt.want)
		if log := f.log.String(); strings.Count(log, "\n") != 1 || !strings.Contains(log, tt.logged) {
			t.Errorf("%s: the log is %q", tt.want, log)
		}
		f.write(tt.file, string(before))
		f.after(0, "")
	}
}

func TestTypoHidesNoUsers(t *testing.T) {
	f := newFixture(t).start("aclfile acl")
	f.write("conf", "aclfile acl\ntypo")
	f.write("acl", "user app on")
	f.after(0, "aclfile differ in 1 user app")
}

func TestDeletedConfigurationIsNoFinding(t *testing.T) {
	f := newFixture(t).start("timeout 5")
	f.must(os.Remove("conf"))
	f.after(0, "")
	f.after(time.Second, "conf is gone")
	if problem := f.Node.NextStart.Failure.Problem; problem != "" {
		t.Error(problem)
	}
}

func TestCertificateLacksItsKey(t *testing.T) {
	f := newFixture(t)
	ca, err := peer.NewAuthority("c", time.Now())
	f.must(err)
	f.must(ca.Save("."))
	pairs := []string{"tls", "tls-client", "cluster-tls"}
	text := "cluster-enabled yes\ntls-port 1\ntls-ca-cert-file ca.crt\ncluster-tls-ca-file ca.crt\n"
	for _, name := range pairs {
		f.must(ca.SaveNode(".", name, "c", "a", time.Now()))
		text += fmt.Sprintf("%[1]s-cert-file %[1]s.crt\n%[1]s-key-file %[1]s.key\n", name)
	}
	f.start(text)
	for _, name := range pairs {
		f.log.Reset()
		f.must(ca.SaveNode(".", "new", "c", "a", time.Now()), os.Rename("new.crt", name+".crt"))
		f.after(time.Hour, "")
		f.after(59*time.Second, "")
		f.after(time.Second, "with its key and authority")
		if !strings.Contains(f.Node.NextStart.Failure.Problem, " "+name+".crt") || !strings.Contains(f.log.String(), "does not match") {
			t.Errorf("%s: %s", name, &f.log)
		}
		f.must(os.Rename("new.key", name+".key"))
		f.after(0, "")
	}
}

func TestUnchangedFilesAreNotRead(t *testing.T) {
	f := newFixture(t).start("aclfile acl")
	f.reads = 0
	f.set("requirepass", "secret")
	f.must(f.Node.PasswordChanged())
	f.after(time.Hour, "file differ in requirepass")
	if f.reads > 0 {
		t.Error("the files were read")
	}
}

func TestPipesAreNotRead(t *testing.T) {
	for _, pipe := range []string{"conf", "acl", "a.inc"} {
		f := newFixture(t)
		f.write("a.inc", "")
		f.start("aclfile acl\ninclude *.inc")
		f.must(os.Remove(pipe), unix.Mkfifo(pipe, 0o600))
		f.Read = func() (*settings.Settings, error) {
			t.Error(pipe, "is read again")
			return nil, os.ErrInvalid
		}
		f.run()
	}
}

func TestWithoutConfigurationFile(t *testing.T) {
	f := newFixture(t).start("", "STREAMD_ACLFILE=acl", "STREAMD_TIMEOUT=5")
	f.set("appendfsync", "no")
	f.set("timeout", "6")
	f.after(0, "")
	f.write("acl", "user app on >secret")
	f.after(0, "aclfile differ in 1 user app")
}

func TestAutomaticChangesAreQuiet(t *testing.T) {
	f := newFixture(t).start("maxclients 5000")
	f.Lowered = []settings.Pair{{Name: "maxclients", Value: "900"}}
	f.set("maxclients", "900")
	f.set("import-pass", "secret")
	f.Node.Settings.SetSource("localhost 1")
	f.after(0, "")
	f.write("conf", "maxclients 800")
	f.after(0, "differ in maxclients")
}

// The Helm chart adds a password, restarts the nodes with it, and ends the old one.
func TestClusterChangesItsPassword(t *testing.T) {
	for _, text := range []string{"", "timeout 5"} {
		for _, step := range [][2]string{{"old", ">old >new"}, {"new", ">old >new"}, {"new", ">new"}} {
			f := newFixture(t).start(text, "STREAMD_REQUIREPASS="+step[0])
			f.Node.TakeUsers(facts.Users{Revision: 1, Lines: []string{"default on ~* &* +@all " + step[1], "monitor on"}})
			f.after(0, "")
		}
	}
}

func TestAmbiguousDurations(t *testing.T) {
	for _, text := range []string{"backup-keep 1m", "backup-keep PT1M", "maxmemory 100M"} {
		newFixture(t).start(text).after(0, "")
	}
	newFixture(t).start("backup-keep 1M", "STREAMD_BACKUP_KEEP=30d").after(0, "")
	newFixture(t).start("", "STREAMD_BACKUP_KEEP=1M").after(0, "KEEP: the unit M of backup-keep means minutes")
}
