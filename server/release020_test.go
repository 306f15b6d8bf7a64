package server_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/certs"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/suite"
)

// TestProgramOfRelease020 runs a program written for release 0.2.0. It uses every name that the
// packages server and server/settings exported then. If it does not compile, change those packages
// and not this file, because users have such programs.
func TestProgramOfRelease020(t *testing.T) {
	path := filepath.Join(t.TempDir(), "streamd.conf")
	if err := os.WriteFile(path, []byte("maxclients 50\nrequirepass abc\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var st *settings.Settings
	var warnings []string
	var err error
	st, warnings, err = settings.Read(settings.Sources{
		Defaults: []settings.Pair{{Name: "timeout", Value: "8"}},
		File:     path,
		Stdin:    strings.NewReader("user ann on nopass\n"),
		Environ:  []string{settings.EnvPrefix + "TIMEOUT=9", settings.PollerVariable + "="},
		Flags: []settings.Pair{
			{Name: "port", Value: "0"}, {Name: "unixsocket", Value: filepath.Join(suite.ShortDir(t), "s")}, {Name: "dir", Value: "/data"},
		},
	})
	if err != nil {
		t.Fatal(warnings, err)
	}
	settingsOfRelease020(t, st)

	logger := slog.New(slog.NewTextHandler(io.Discard, nil))
	var srv *server.Server
	srv, err = server.OpenContext(context.Background(), st, logger, server.Options{
		FS: crashfs.New(), Loops: 1, Clock: time.Now, Calm: func() bool { return false },
	})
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
	_ = []func(*settings.Settings, *slog.Logger) (*server.Server, error){server.Open}
	_ = []func(*settings.Settings, *slog.Logger, server.Options) (*server.Server, error){server.OpenWith}
	if errors.Is(err, server.ErrStopped) {
		t.Error("stopped")
	}
	_ = []error{&server.SingleServerError{Dir: "/data"}}
	_ = []interface {
		Error() string
		Unwrap() error
	}{&server.NodeError{}, &server.ConfigError{}}
}

func settingsOfRelease020(t *testing.T, st *settings.Settings) {
	t.Helper()
	if user, pass := st.MasterLogin(); user != "default" || pass != "" {
		t.Errorf("MasterLogin returns %q, %q", user, pass)
	}
	changed, undo, err := st.Set([]settings.Pair{{Name: "maxclients", Value: "60"}})
	if err != nil || len(changed) != 1 {
		t.Errorf("Set returns %q, %v", changed, err)
	}
	users := &settings.Users{
		Lines: []string{"ann on nopass"}, Plain: "default on nopass",
		Line: func(name string, rules []string) string { return name + " " + strings.Join(rules, " ") },
	}
	for _, u := range []*settings.Users{users, nil} {
		if err := st.Rewrite(u); err != nil {
			t.Error(err)
		}
	}
	undo()
	if value, ok := st.Get("maxclients"); value != "50" || !ok {
		t.Errorf("maxclients is %q, %t", value, ok)
	}
	st.Match("max*", func(_, _ string) {})
	_, _ = st.AutoRewrite()
	_, _, _ = st.ClusterTLS()
	_, _ = st.OutputOver("normal", true, 100)
	_ = []*resp.Limits{st.Limits(true)}
	_ = []bool{
		st.DebugAllowed(true), st.Notify('K'), st.SaveAtSignal(true), st.HasPriority(netip.IPv6Loopback()),
	}
	_ = [][4]int64{
		st.MachineParams(),
	}
	_ = [][8]int64{
		st.PackedLimits(),
	}
	_ = [][]settings.Row{
		st.Rows(),
	}
	_ = [][]settings.SavePoint{
		st.SavePoints(),
	}
	_ = [][]settings.UserLine{
		st.UserLines(),
	}
	_ = [][]string{
		st.Bind(), st.ClusterJoin(), st.FilesInDir(),
	}
	_ = []bool{
		st.AllChannels(), st.AppendOnly(), st.CertificateUsers(), st.ClusterBootstrap(),
		st.ClusterCompat(), st.ClusterEnabled(), st.ClusterFast(), st.ClusterInsecurePeers(),
		st.ClusterSlow(), st.Forward(), st.FullCoverage(), st.LatencyTracking(), st.LogJSON(),
		st.Notifies(), st.PortablePoller(), st.ProtectedMode(), st.ReadsWhenDown(),
		st.ShardChannelsWhenDown(), st.StopWrites(), st.TLSCluster(),
	}
	_ = []certs.Options{
		st.TLS(),
	}
	_ = []int{
		st.ACLLogMaxLen(), st.AnnounceBusPort(), st.AnnouncePort(), st.AnnounceTLSPort(),
		st.AppendFsync(), st.ClusterPort(), st.ClusterReplicas(), st.ClusterShards(),
		st.Databases(), st.EndpointType(), st.HTTPPort(), st.MaxClients(),
		st.MaxClientsPerAddress(), st.MetricsStreams(), st.Port(), st.ReservedClients(),
		st.SlowlogMaxArgc(), st.SlowlogMaxLen(), st.TCPBacklog(), st.TCPKeepAlive(),
		st.TLSPort(),
	}
	_ = []int64{
		st.ForwardBuffer(), st.ForwardConnections(), st.LatencyMillis(), st.MaxBulk(),
		st.MaxDelay(), st.MaxMemory(), st.MaxStaleness(), st.QueryBufferLimit(),
		st.ShutdownTimeout(), st.SlowlogMicros(), st.Timeout(), st.TrackedKeys(),
	}
	_ = []map[string]string{
		st.ClusterPeers(),
	}
	_ = []string{
		st.ACLFile(), st.AnnounceHostname(), st.AnnounceIP(), st.ClusterBind(), st.ClusterName(),
		st.Dir(), st.File(), st.LogFile(), st.LogLevel(), st.PidFile(), st.RequirePass(),
		st.UnixSocket(),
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
	_ = settings.UserLine{Where: "streamd.conf:3", Name: "ann", Rules: []string{"on"}}
	row := settings.Row{
		Name: "a", Alias: "b", Kind: settings.Int, Default: "1", Min: 1, Max: 2,
		Values: []string{"1"}, When: settings.Always, Doc: "None.", Refused: "No.",
	}
	_ = []bool{row.Accepted(), row.Many(), row.Secret()}
	_ = []*settings.Row{settings.Find("port")}
	_ = settings.New()
	_ = []settings.Kind{
		settings.Bool, settings.Int, settings.Memory, settings.Choice, settings.String,
		settings.Octal, settings.List, settings.Events, settings.Output, settings.Host,
		settings.Save, settings.Label, settings.Hosts, settings.Peers, settings.Share,
		settings.Some, settings.Master, settings.Subnets, settings.Duration,
	}
	_ = []settings.When{settings.Always, settings.AtStart, settings.Protected, settings.Once}
	_ = []int{settings.FsyncEverySec, settings.FsyncAlways, settings.FsyncNo}
	_ = []int{settings.EndpointIP, settings.EndpointHostname, settings.EndpointUnknown}
	_ = []resp.Error{settings.ErrNoFile, settings.SetError("port", "no")}

	_, _, _ = settings.Load("", nil, nil)
	for _, is := range []func(name string) bool{
		settings.Guards, settings.IsDirective, settings.IsSecret, settings.MachineParam, settings.Tellable,
	} {
		_ = is("port")
	}
	_ = []string{settings.Nearest("prot", []string{"port"}), settings.Network("127.0.0.1")}
	if err := settings.ReplaceFile(st.File(), "port 1\n", os.FileMode(0o600)); err != nil {
		t.Error(err)
	}
}
