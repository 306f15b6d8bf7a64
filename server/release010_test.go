package server_test

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/suite"
)

// TestProgramOfRelease010 runs a program written for release 0.1.0. It uses every name that the
// packages server and server/settings exported then. If it does not compile, change those packages
// and not this file, because users have such programs.
func TestProgramOfRelease010(t *testing.T) {
	path := filepath.Join(t.TempDir(), "streamd.conf")
	if err := os.WriteFile(path, []byte("maxclients 50\nrequirepass abc\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var st *settings.Settings
	var warnings []string
	var err error
	st, warnings, err = settings.Load(path, []string{settings.EnvPrefix + "TIMEOUT=9"}, []settings.Pair{
		{Name: "port", Value: "0"}, {Name: "unixsocket", Value: filepath.Join(suite.ShortDir(t), "s")}, {Name: "dir", Value: "/data"},
	})
	if err != nil || len(warnings) != 0 {
		t.Fatal(warnings, err)
	}
	settingsOfRelease010(t, st)

	logger := slog.New(slog.NewTextHandler(io.Discard, nil))
	var srv *server.Server
	srv, err = server.OpenWith(st, logger, server.Options{FS: crashfs.New(), Loops: 1, Clock: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	if addrs := srv.Addrs(); len(addrs) != 1 || addrs[0] != st.UnixSocket() {
		t.Errorf("the server listens on %q", addrs)
	}
	served := make(chan error, 1)
	go func() { served <- srv.Serve() }()
	if err := srv.Shutdown(true); err != nil {
		t.Error(err)
	}
	srv.Stop()
	if err := <-served; err != nil {
		t.Error(err)
	}
	if err := srv.Close(); err != nil {
		t.Error(err)
	}
	if _, _, err := st.Set([]settings.Pair{{Name: "loglevel", Value: "notice"}}); err != nil {
		t.Error(err)
	}
	_ = []func(*settings.Settings, *slog.Logger) (*server.Server, error){server.Open}
	_ = []error{&server.NodeError{}}
	_ = []interface {
		Error() string
		Unwrap() error
	}{&server.NodeError{}}
}

func settingsOfRelease010(t *testing.T, st *settings.Settings) {
	t.Helper()
	if user, pass := st.PeerLogin(); user != "default" || pass != "abc" {
		t.Errorf("PeerLogin returns %q, %q", user, pass)
	}
	changed, undo, err := st.Set([]settings.Pair{{Name: "masteruser", Value: "node"}, {Name: "masterauth", Value: "def"}})
	if err != nil || len(changed) != 2 {
		t.Errorf("Set returns %q, %v", changed, err)
	}
	if user, pass := st.PeerLogin(); user != "node" || pass != "def" {
		t.Errorf("with masterauth PeerLogin returns %q, %q", user, pass)
	}
	undo()
	if err := st.Rewrite(); err != nil {
		t.Error(err)
	}
	if value, ok := st.Get("maxclients"); value != "50" || !ok {
		t.Errorf("maxclients is %q, %t", value, ok)
	}
	st.Match("max*", func(_, _ string) {})
	_, _ = st.AutoRewrite()
	_, _, _ = st.ClusterTLS()
	_, _ = st.OutputOver("normal", true, 100)
	_ = []*resp.Limits{st.Limits(true)}
	_ = []bool{st.DebugAllowed(true), st.Notify('K'), settings.MachineParam("maxmemory")}
	_ = [][4]int64{
		st.MachineParams(),
	}
	_ = [][]settings.Row{
		st.Rows(),
	}
	_ = [][]settings.SavePoint{
		st.SavePoints(),
	}
	_ = [][]string{
		st.Bind(), st.ClusterJoin(),
	}
	_ = []bool{
		st.AppendOnly(), st.ClusterBootstrap(), st.ClusterCompat(), st.ClusterEnabled(),
		st.ClusterFast(), st.ClusterInsecurePeers(), st.Forward(), st.FullCoverage(),
		st.LatencyTracking(), st.ProtectedMode(), st.ReadsWhenDown(), st.ShardChannelsWhenDown(),
	}
	_ = []int{
		st.AnnounceBusPort(), st.AnnouncePort(), st.AppendFsync(), st.ClusterPort(),
		st.ClusterReplicas(), st.ClusterShards(), st.Databases(), st.EndpointType(),
		st.MaxClients(), st.Port(), st.SlowlogMaxArgc(), st.SlowlogMaxLen(), st.TCPBacklog(),
		st.TCPKeepAlive(),
	}
	_ = []int64{
		st.ForwardBuffer(), st.ForwardConnections(), st.LatencyMillis(), st.MaxBulk(),
		st.MaxMemory(), st.MaxStaleness(), st.QueryBufferLimit(), st.ShutdownTimeout(),
		st.SlowlogMicros(), st.Timeout(),
	}
	_ = []map[string]string{
		st.ClusterPeers(),
	}
	_ = []string{
		st.AnnounceHostname(), st.AnnounceIP(), st.ClusterBind(), st.ClusterName(), st.Dir(),
		st.File(), st.LogFile(), st.LogLevel(), st.RequirePass(), st.UnixSocket(),
	}
	_ = []time.Duration{
		st.HoldTimeout(), st.ScriptLimit(),
	}
	_ = []uint32{
		st.UnixSocketPerm(),
	}

	_ = settings.OutputLimit{Hard: 1, Soft: 1, SoftSeconds: 1}
	_ = []settings.OutputLimit{st.OutputLimit("pubsub")}
	_ = settings.SavePoint{Seconds: 1, Changes: 1}
	row := settings.Row{
		Name: "a", Alias: "b", Kind: settings.Int, Default: "1", Min: 1, Max: 2,
		Values: []string{"1"}, When: settings.Always, Doc: "None.",
	}
	_ = []bool{row.Accepted()}
	_ = settings.New()
	_ = []settings.Kind{
		settings.Bool, settings.Int, settings.Memory, settings.Choice, settings.String,
		settings.Octal, settings.List, settings.Events, settings.Output, settings.Host,
		settings.Save, settings.Label, settings.Hosts, settings.Peers,
	}
	_ = []settings.When{settings.Always, settings.AtStart, settings.Protected, settings.Once}
	_ = []int{settings.FsyncEverySec, settings.FsyncAlways, settings.FsyncNo}
	_ = []int{settings.EndpointIP, settings.EndpointHostname, settings.EndpointUnknown}
	_ = []resp.Error{settings.ErrNoFile, settings.SetError("port", "no")}
}
