package server_test

import (
	"testing"
	"time"

	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/settings"
)

// TestProgramOfRelease030 uses every name that release 0.3.0 added to the packages server and
// server/settings. If it does not compile, change those packages and not this file, because users
// have such programs.
func TestProgramOfRelease030(t *testing.T) {
	_ = server.Options{
		MemoryLimit: func() int64 { return 0 }, Beside: func() (end func()) { return func() {} }, ConsolePort: int(8379),
	}
	var _ interface {
		ConsoleAddr() string
		Configure([]settings.Pair) error
	} = (*server.Server)(nil)

	var st interface {
		Console() bool
		ForLog(string) string
		HidesUserData() bool
		HTTPPortGiven() bool
		LatencyPercentiles() []string
		MetricsWithoutLogin() (answers, streams bool)
		OffCPUTracking() bool
		PeerLogin() (user, pass string)
		Rewrite(...*settings.Users) error
		SafeOutput() int64
		SetSource(string)
		Source() string
		SourceFiles() settings.SourceFiles
		SourceLogin() (user, pass string)
		SourceTimeout() time.Duration
		SourceTLS() bool
		StreamStats() bool
	} = settings.New()
	st.SetSource("localhost 6379")
	if st.Source() != "localhost 6379" {
		t.Errorf("the source is %q", st.Source())
	}
	_ = settings.SourceFiles{AppendOnly: true, DBFilename: "a", AppendFilename: "b", AppendDirname: "c"}
	_ = []settings.Kind{settings.Percents}

	var refused, warnings, idle []string
	if refused, warnings, idle = settings.Trial([]settings.Pair{{Name: "port", Value: "none"}}); len(refused) != 1 {
		t.Errorf("refused %q, warnings %q, idle %q", refused, warnings, idle)
	}
}
