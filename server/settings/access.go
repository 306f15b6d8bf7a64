package settings

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
)

// Fsync policies, as AppendFsync returns them.
const (
	FsyncEverySec = iota
	FsyncAlways
	FsyncNo
)

// logLevels are in the order of severity.
func logLevels() []string { return []string{"debug", "verbose", "notice", "warning", "nothing"} }

// text returns a value that is only read under the node's lock.
func (s *Settings) text(name string) string { return s.values[s.index[name]] }

// Bind returns the addresses to listen on, as written.
func (s *Settings) Bind() []string { return strings.Fields(s.text("bind")) }

// UnixSocket returns the path of the unix socket, "" for none.
func (s *Settings) UnixSocket() string { return s.text("unixsocket") }

// UnixSocketPerm returns the socket's file mode, 0 to leave it alone.
func (s *Settings) UnixSocketPerm() uint32 {
	n, _ := strconv.ParseUint(s.text("unixsocketperm"), 8, 32)
	return uint32(n)
}

// TCPBacklog returns how many connections may wait to be accepted.
func (s *Settings) TCPBacklog() int {
	n, _ := strconv.Atoi(s.text("tcp-backlog"))
	return n
}

// Dir returns the data directory.
func (s *Settings) Dir() string { return s.text("dir") }

// PidFile returns the file that tells the number of the process, "" for none.
func (s *Settings) PidFile() string { return s.text("pidfile") }

// Notifies tells whether systemd is to be told that the server is ready, if it asks for that.
func (s *Settings) Notifies() bool {
	how := s.text("supervised")
	return how == "systemd" || how == "auto"
}

// FilesInDir returns the names of files other than data that the settings put into the data directory.
func (s *Settings) FilesInDir() []string {
	dir, err := filepath.Abs(s.Dir())
	if err != nil {
		return nil
	}
	var names []string
	for _, path := range []string{s.LogFile(), s.PidFile(), s.UnixSocket(), s.ACLFile()} {
		if path, err := filepath.Abs(path); err == nil && filepath.Dir(path) == dir {
			names = append(names, filepath.Base(path))
		}
	}
	return names
}

// LogFile returns the file to log to, "" for standard error.
func (s *Settings) LogFile() string { return s.text("logfile") }

// LogJSON tells whether the log is written as JSON.
func (s *Settings) LogJSON() bool { return s.text("log-format") == "json" }

// The accessors below may be called without the node's lock.

// LogLevel returns debug, verbose, notice, warning or nothing.
func (s *Settings) LogLevel() string { return logLevels()[s.logLevel.Load()] }

// Port returns the TCP port, 0 for none.
func (s *Settings) Port() int { return int(s.port.Load()) }

// TCPKeepAlive returns seconds, 0 for off.
func (s *Settings) TCPKeepAlive() int { return int(s.tcpKeepAlive.Load()) }

// Timeout returns the seconds after which an idle client is closed, 0 for never.
func (s *Settings) Timeout() int64 { return s.timeout.Load() }

// MaxClients returns the most connections.
func (s *Settings) MaxClients() int { return int(s.maxClients.Load()) }

// ProtectedMode tells whether remote clients need a password to be set.
func (s *Settings) ProtectedMode() bool { return s.protectedMode.Load() != 0 }

// RequirePass returns the password of the default user, "" for none.
func (s *Settings) RequirePass() string { return *s.pass.Load() }

// ACLLogMaxLen returns how many refusals ACL LOG remembers. Under the node's lock.
func (s *Settings) ACLLogMaxLen() int {
	n, _ := strconv.Atoi(s.text("acllog-max-len"))
	return n
}

// AllChannels tells whether new users may use all channels. Under the node's lock.
func (s *Settings) AllChannels() bool { return s.text("acl-pubsub-default") == "allchannels" }

// AppendOnly tells whether changes are logged.
func (s *Settings) AppendOnly() bool { return s.appendOnly.Load() != 0 }

// AppendFsync returns the sync policy.
func (s *Settings) AppendFsync() int { return int(s.appendFsync.Load()) }

// AutoRewrite returns when the log is rewritten by itself: percent of growth (0 never) and least size in bytes.
func (s *Settings) AutoRewrite() (percentage, minSize int64) {
	return s.rewritePercentage.Load(), s.rewriteMinSize.Load()
}

// SavePoints returns when a snapshot is due.
func (s *Settings) SavePoints() []SavePoint { return *s.saves.Load() }

// SaveAtSignal tells whether a signal has a last snapshot written: SIGINT (interrupt) or SIGTERM.
func (s *Settings) SaveAtSignal(interrupt bool) bool {
	how := s.atTerm.Load()
	if interrupt {
		how = s.atInterrupt.Load()
	}
	words := shutdownWords()
	switch {
	case how&(1<<slices.Index(words, "save")) != 0:
		return true
	case how&(1<<slices.Index(words, "nosave")) != 0:
		return false
	}
	return len(s.SavePoints()) > 0
}

// StopWrites tells whether writes are refused after a snapshot that failed.
func (s *Settings) StopWrites() bool { return s.stopWrites.Load() != 0 }

// Databases returns the number of databases.
func (s *Settings) Databases() int { return int(s.databases.Load()) }

// ShutdownTimeout returns seconds.
func (s *Settings) ShutdownTimeout() int64 { return s.shutdownTimeout.Load() }

// MaxMemory returns bytes, 0 for no limit.
func (s *Settings) MaxMemory() int64 { return s.maxMemory.Load() }

// TrackedKeys returns how many keys are remembered for clients with CLIENT TRACKING, 0 for no limit.
func (s *Settings) TrackedKeys() int64 { return s.trackedKeys.Load() }

// QueryBufferLimit returns the bytes of input at which a client is closed.
func (s *Settings) QueryBufferLimit() int64 { return s.queryBufferLimit.Load() }

// ScriptLimit returns how long a script may run, 0 for ever.
func (s *Settings) ScriptLimit() time.Duration {
	return time.Duration(min(s.scriptMillis.Load(), maxInt)) * time.Millisecond
}

// SlowlogMicros returns the microseconds from which a command is slow, -1 for never.
func (s *Settings) SlowlogMicros() int64 { return s.slowlogMicros.Load() }

// SlowlogMaxLen returns how many slow commands are remembered.
func (s *Settings) SlowlogMaxLen() int { return int(min(s.slowlogMaxLen.Load(), maxInt)) }

// SlowlogMaxArgc returns how many arguments of a slow command are remembered.
func (s *Settings) SlowlogMaxArgc() int { return int(s.slowlogMaxArgc.Load()) }

// HTTPPort returns the TCP port for monitoring, 0 for none.
func (s *Settings) HTTPPort() int { return int(s.httpPort.Load()) }

// HTTPPortGiven reports whether http-port was set, even to 0.
func (s *Settings) HTTPPortGiven() bool { return s.given("http-port") }

// Console reports whether the pages of the console are served.
func (s *Settings) Console() bool { return s.console.Load() != 0 }

// MetricsStreams returns how many streams are shown one by one to those who monitor the server.
func (s *Settings) MetricsStreams() int { return int(s.metricsStreams.Load()) }

// MetricsWithoutLogin reports whether /metrics answers clients that have not logged in, and whether
// it shows them single streams.
func (s *Settings) MetricsWithoutLogin() (answers, streams bool) {
	n := s.metricsWithoutLogin.Load() // no, totals, streams
	return n > 0, n == 2
}

// LatencyMillis returns the milliseconds from which an event is remembered, 0 for never.
func (s *Settings) LatencyMillis() int64 { return s.latencyMillis.Load() }

// LatencyTracking tells whether histograms are kept.
func (s *Settings) LatencyTracking() bool { return s.latencyTracking.Load() != 0 }

// OffCPUTracking reports whether the slow log tells the processor time of commands.
func (s *Settings) OffCPUTracking() bool { return s.offCPUTracking.Load() != 0 }

// StreamStats reports whether the histograms of INFO streams are kept.
func (s *Settings) StreamStats() bool { return s.streamStats.Load() != 0 }

// DebugAllowed tells whether a client, local or not, may use DEBUG.
func (s *Settings) DebugAllowed(local bool) bool {
	n := s.debugCommand.Load() // no, yes, local
	return n == 1 || n == 2 && local
}

// MaxDelay returns how many milliseconds an XADD may delay its entry.
func (s *Settings) MaxDelay() int64 { return s.maxDelay.Load() }

// MachineParams returns the settings that are part of the logged state, in the order of machine.SetParams.
func (s *Settings) MachineParams() [4]int64 {
	return [4]int64{s.nodeMaxBytes.Load(), s.nodeMaxEntries.Load(), s.idmpDuration.Load(), s.idmpMaxSize.Load()}
}

// PackedLimits returns the limits of packed values, which are part of the logged state too, in the order of machine.PackedLimits.
func (s *Settings) PackedLimits() (limits [8]int64) {
	for i := range limits {
		limits[i] = s.packed[i].Load()
	}
	return limits
}

// MachineParam tells whether a setting is one of MachineParams or PackedLimits.
func MachineParam(name string) bool {
	return strings.HasPrefix(name, "stream-node-") || strings.HasPrefix(name, "stream-idmp-") ||
		slices.ContainsFunc(packedRows(), func(r Row) bool { return r.Name == name })
}

// Limits returns the limits on one request.
func (s *Settings) Limits(authenticated bool) *resp.Limits {
	both := s.limits.Load()
	if authenticated {
		return &both[1]
	}
	return &both[0]
}

// MaxBulk returns the longest argument in bytes (proto-max-bulk-len).
func (s *Settings) MaxBulk() int64 { return s.limits.Load()[1].MaxBulk }

// unauthenticatedOutput bounds the replies that wait for a client that has not logged in (CVE-2025-21605).
const unauthenticatedOutput = 64 << 10

// OutputOver tells whether size bytes of waiting output are more than the hard limit of a client's class allows, and names
// what was exceeded.
func (s *Settings) OutputOver(class string, authenticated bool, size int) (name string, over bool) {
	if !authenticated && size > unauthenticatedOutput {
		return "unauthenticated", true
	}
	limit := s.OutputLimit(class)
	return class, limit.Hard > 0 && int64(size) > limit.Hard
}

// SafeOutput returns how many bytes of waiting output are within the limits of every client.
func (s *Settings) SafeOutput() int64 { return s.safeOutput.Load() }

func safeOutput(limits *[3]OutputLimit) int64 {
	safe := int64(unauthenticatedOutput)
	for _, limit := range limits {
		for _, most := range []int64{limit.Hard, limit.Soft} {
			if most > 0 {
				safe = min(safe, most)
			}
		}
	}
	return safe
}

// OutputLimit returns the limits of a class of clients (normal, replica or slave, pubsub).
func (s *Settings) OutputLimit(class string) OutputLimit {
	return s.outputs.Load()[max(outputClass(class), 0)]
}

// HidesUserData reports whether the log must not show what belongs to users: their names, and those of their clients and keys.
func (s *Settings) HidesUserData() bool { return s.hideUserData.Load() != 0 }

// ForLog returns a name that belongs to users as the log may show it.
func (s *Settings) ForLog(name string) string {
	if s.HidesUserData() {
		return "*redacted*"
	}
	return name
}

// LatencyPercentiles returns the percentiles of command times that are shown, as they are written.
func (s *Settings) LatencyPercentiles() []string {
	return strings.Fields(s.text("latency-tracking-info-percentiles"))
}

// Notify tells whether keyspace events of a class, a letter of notify-keyspace-events, are published; 'K' and 'E' stand for
// the two channels.
func (s *Settings) Notify(class byte) bool { return s.events.Load()[class] }
