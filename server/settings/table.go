package settings

import (
	"math"
	"sync/atomic"
)

// Kind says how a value is written and checked.
type Kind uint8

// Kinds of values. Yes, integers, sizes and choices are kept as numbers beside their text.
const (
	Bool   Kind = iota + 1 // yes, no
	Int                    // Min … Max
	Memory                 // bytes, with the units k kb m mb g gb; Min … Max
	Choice                 // one of Values; its number is its place there
	String
	Octal    // file mode
	List     // words
	Events   // classes of keyspace events
	Output   // client-output-buffer-limit
	Host     // name or address of a machine, or nothing
	Save     // save points
	Label    // letters, digits, - and _, or nothing
	Hosts    // host:port, parted by commas or blanks
	Peers    // name=host:port, parted by commas or blanks
	Share    // bytes as Memory has them, or a percentage
	Some     // some of Values
	Master   // host and port, or "no one"
	Subnets  // addresses and networks, parted by commas or blanks
	Duration // with a unit: ms s m h d; Min … Max are milliseconds
	Percents // numbers from 0 to 100
	Amount   // bytes as Memory has them, 0 or at least Min; or "auto"
	Zone     // like Label, and with dots, as in the labels of Kubernetes
)

// When says when a setting may change.
type When uint8

// A setting changes at any time, only at start, never through a client because it names paths or secures the server, or is for one start
// alone: then it can be given where no later start finds it, on the command line. NextStart is AtStart for what Redis changes while it runs:
// tools that set all they have read find that CONFIG SET takes the value that is in force.
//
// Other programs may have stored these numbers: a new constant takes the next one.
const (
	Always    When = 0
	AtStart   When = 1
	NextStart When = 2
	Protected When = 3
	Once      When = 4
)

// Row describes one setting.
type Row struct {
	Name, Alias string // Alias: an older name that Redis also takes
	Kind        Kind
	Default     string // in canonical form
	Min, Max    int64
	Values      []string
	When        When
	Doc         string // one sentence or two; "" for settings that are only accepted
	Refused     string // why only the default is accepted; "" for any value
	word        func(*Settings) *atomic.Int64
}

// Accepted tells that a setting is taken for the sake of clients and of existing files, but has nothing to act on here.
func (r *Row) Accepted() bool { return r.Doc == "" }

// Many tells that a value is several words, which a file and a command line need not quote.
func (r *Row) Many() bool {
	switch r.Kind {
	case List, Output, Save, Hosts, Subnets, Peers, Some, Master, Percents:
		return true
	}
	return false
}

const (
	maxInt  = math.MaxInt32
	maxLong = math.MaxInt64
)

// section is a group of rows with its heading in docs/reference/settings.md.
type section struct {
	title string
	rows  []Row
}

func table() []section {
	return []section{
		{"Network", networkRows()},
		{"TLS", tlsRows()},
		{"Data and durability", durabilityRows()},
		{"Continuous backup", backupRows()},
		{"Limits", limitRows()},
		{"Streams", append(streamRows(), diskRows()...)},
		{"Lists, hashes, sets and sorted sets", packedRows()},
		{"Logs and monitoring", monitoringRows()},
		{"Security", append(securityRows(), userRows()...)},
		{"Following a Redis", sourceRows()},
		{"Cluster", clusterRows()},
		{"One address for a cluster", standaloneRows()},
		{"Clients of Sentinel", sentinelRows()},
		{"Accepted for compatibility", acceptedRows()},
	}
}

func networkRows() []Row {
	return []Row{
		{Name: "port", Kind: Int, Default: "6379", Max: 65535, When: NextStart, Doc: "TCP port; 0 serves no TCP.", word: func(s *Settings) *atomic.Int64 { return &s.port }},
		{Name: "bind", Kind: List, Default: "127.0.0.1", When: NextStart, Doc: "Addresses to listen on. An address after `-` may be missing on the machine; `*` means all IPv4 and `::*` all IPv6 addresses."},
		{Name: "unixsocket", Kind: String, When: AtStart, Doc: "Path of a unix socket to listen on as well."},
		{Name: "tcp-backlog", Kind: Int, Default: "511", Max: maxInt, When: AtStart, Doc: "How many connections may wait to be accepted, if the system allows as many (Linux: `net.core.somaxconn`)."},
		{Name: "unixsocketperm", Kind: Octal, Default: "0", Max: 0o777, When: AtStart, Doc: "File mode of the unix socket, octal; 0 leaves it to the umask."},
		{Name: "tcp-keepalive", Kind: Int, Default: "300", Max: maxInt, Doc: "Seconds of silence after which the kernel probes a peer; 0 never.", word: func(s *Settings) *atomic.Int64 { return &s.tcpKeepAlive }},
		{Name: "timeout", Kind: Int, Default: "0", Max: maxInt, Doc: "Seconds after which an idle client is closed; 0 never. Subscribers and blocked clients stay.", word: func(s *Settings) *atomic.Int64 { return &s.timeout }},
		{Name: "maxclients", Kind: Int, Default: "10000", Min: 1, Max: math.MaxUint32, Doc: "Most connections at a time.", word: func(s *Settings) *atomic.Int64 { return &s.maxClients }},
		{Name: "maxclients-reserved", Kind: Int, Default: "8", Max: math.MaxUint32, Doc: "Connections within `maxclients` that only clients from this machine (loopback, unix socket) and from `priority-subnets` can take, so that an operator gets in when clients have taken all others. If it is not set, at most 1 % of `maxclients` is reserved.", word: func(s *Settings) *atomic.Int64 { return &s.reservedClients }},
		{Name: "priority-subnets", Kind: Subnets, Doc: "Addresses and networks, such as `10.0.9.0/24`, from which operators and monitoring connect: they may use the connections of `maxclients-reserved`."},
		{Name: "maxclients-per-address", Kind: Int, Default: "0", Max: math.MaxUint32, Doc: "Most connections from one IPv4 address, or one /64 network of IPv6; 0 no limit. It does not apply to this machine, so clients behind a proxy on it are not limited.", word: func(s *Settings) *atomic.Int64 { return &s.maxClientsPerAddress }},
		{Name: "protected-mode", Kind: Bool, Default: "yes", Doc: "Without a password, refuse clients from other machines.", word: func(s *Settings) *atomic.Int64 { return &s.protectedMode }},
	}
}

func durabilityRows() []Row {
	return []Row{
		{Name: "dir", Kind: String, Default: "./data", When: Protected, Doc: "Directory of the log and the snapshots; made when missing."},
		{Name: "appendonly", Kind: Bool, Default: "yes", When: NextStart, Doc: "Log every change. `no` keeps data in memory, and on disk only the snapshots that `save`, SAVE, BGSAVE and SHUTDOWN write.", word: func(s *Settings) *atomic.Int64 { return &s.appendOnly }},
		{Name: "appendfsync", Kind: Choice, Default: "everysec", Values: []string{"everysec", "always", "no"}, Doc: "When the log is synced to disk: before any reply leaves (`always`), once a second in the background (`everysec`), or when the kernel likes (`no`).", word: func(s *Settings) *atomic.Int64 { return &s.appendFsync }},
		{Name: "auto-aof-rewrite-percentage", Kind: Int, Default: "100", Max: maxInt, Doc: "Write a snapshot and drop the log before it once snapshot and log together grew by this percentage since the last one; 0 never.", word: func(s *Settings) *atomic.Int64 { return &s.rewritePercentage }},
		{Name: "auto-aof-rewrite-min-size", Kind: Memory, Default: "67108864", Max: maxLong, Doc: "No automatic snapshot while the log is smaller than this.", word: func(s *Settings) *atomic.Int64 { return &s.rewriteMinSize }},
		{Name: "save", Kind: Save, Doc: "Save points, pairs of seconds and changes: a snapshot is written once both numbers of a pair are reached, and at a stop. Several lines add up, `\"\"` takes back those before. When it is not given there are none, because the log already makes changes durable; with `appendonly no` there are those of Redis, `3600 1 300 100 60 10000`."},
		{Name: "stop-writes-on-bgsave-error", Kind: Bool, Default: "yes", Doc: "With `appendonly no` and save points: refuse writes with MISCONF after a snapshot that failed, until one succeeds.", word: func(s *Settings) *atomic.Int64 { return &s.stopWrites }},
		{Name: "shutdown-on-sigterm", Kind: Some, Default: "default", Values: shutdownWords(), Doc: "Whether SIGTERM writes a snapshot before the server stops: `save`, `nosave`, or `default`, which does if there are save points. A server with bundles always does. `now` and `force` have no effect.", word: func(s *Settings) *atomic.Int64 { return &s.atTerm }},
		{Name: "shutdown-on-sigint", Kind: Some, Default: "default", Values: shutdownWords(), Doc: "The same for SIGINT.", word: func(s *Settings) *atomic.Int64 { return &s.atInterrupt }},
		{Name: "databases", Kind: Int, Default: "16", Min: 1, Max: 1 << 20, When: AtStart, Doc: "Number of databases for SELECT; there are more if the data has more.", word: func(s *Settings) *atomic.Int64 { return &s.databases }},
		{Name: "shutdown-timeout", Kind: Int, Default: "10", Max: maxInt, Doc: "Most seconds that a shutdown waits for replies to leave.", word: func(s *Settings) *atomic.Int64 { return &s.shutdownTimeout }},
	}
}

func shutdownWords() []string { return []string{"default", "save", "nosave", "now", "force"} }

func limitRows() []Row {
	return []Row{
		{Name: "maxmemory", Kind: Memory, Default: "0", Max: maxLong, Doc: "Bytes of keys and values beyond which commands that need more are refused with OOM; 0 no limit. Buffers of connections do not count; they have limits of their own. What was deleted is free at once, though the process holds its memory for a moment.", word: func(s *Settings) *atomic.Int64 { return &s.maxMemory }},
		{Name: "maxmemory-policy", Kind: Choice, Default: "noeviction", Values: []string{"noeviction"}, Doc: "What happens at maxmemory. Nothing is ever evicted: writes are refused."},
		{
			Name: "disable-thp", Kind: Bool, Default: "yes", When: NextStart,
			Doc: "Turns off Linux's transparent huge pages for the server's process. With them, the kernel refills " +
				"memory that the server has given back, and may kill it before any write is refused. " +
				"An embedded server ignores this setting.",
		},
		{Name: "proto-max-bulk-len", Kind: Memory, Default: "536870912", Min: 1 << 20, Max: maxLong, Doc: "Longest argument of a command in bytes."},
		{Name: "client-query-buffer-limit", Kind: Memory, Default: "1073741824", Min: 1 << 20, Max: maxLong, Doc: "A client is closed when its unfinished input is larger.", word: func(s *Settings) *atomic.Int64 { return &s.queryBufferLimit }},
		{Name: "busy-reply-threshold", Alias: "lua-time-limit", Kind: Int, Default: "5000", Max: maxLong, Doc: "Milliseconds after which a script is ended with an error: nobody else is served while it runs. 0 no limit.", word: func(s *Settings) *atomic.Int64 { return &s.scriptMillis }},
		{Name: "tracking-table-max-keys", Kind: Int, Default: "1000000", Max: maxLong, Doc: "Keys remembered for clients with CLIENT TRACKING: beyond this number, some are invalidated early. 0 no limit.", word: func(s *Settings) *atomic.Int64 { return &s.trackedKeys }},
		{Name: "client-output-buffer-limit", Kind: Output, Default: "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60", Doc: "For each class of client (`normal`, `slave`, `pubsub`) a hard limit, a soft limit and the seconds it may be exceeded: a client whose waiting output is larger is closed. 0 no limit."},
	}
}

// packedRows are the limits of machine.PackedLimits, in their order.
func packedRows() []Row {
	rows := []Row{
		{Name: "list-max-listpack-size", Alias: "list-max-ziplist-size", Kind: Int, Default: "-2", Min: -maxInt, Max: maxInt, Doc: "Most elements that a node of a list holds, or -1 to -5 for 4, 8, 16, 32 or 64 KiB. A list of one such node is a `listpack`."},
		{Name: "hash-max-listpack-entries", Alias: "hash-max-ziplist-entries", Kind: Int, Default: "512", Max: maxLong, Doc: "Most fields of a hash that is packed (`listpack`)."},
		{Name: "hash-max-listpack-value", Alias: "hash-max-ziplist-value", Kind: Memory, Default: "64", Max: maxLong, Doc: "Longest field or value, in bytes, of a hash that is packed."},
		{Name: "set-max-intset-entries", Kind: Int, Default: "512", Max: maxLong, Doc: "Most members of a set of integers that is an `intset`."},
		{Name: "set-max-listpack-entries", Kind: Int, Default: "128", Max: maxLong, Doc: "Most members of another set that is packed."},
		{Name: "set-max-listpack-value", Kind: Int, Default: "64", Max: maxLong, Doc: "Longest member, in bytes, of a set that is packed."},
		{Name: "zset-max-listpack-entries", Alias: "zset-max-ziplist-entries", Kind: Int, Default: "128", Max: maxLong, Doc: "Most members of a sorted set that is packed."},
		{Name: "zset-max-listpack-value", Alias: "zset-max-ziplist-value", Kind: Memory, Default: "64", Max: maxLong, Doc: "Longest member, in bytes, of a sorted set that is packed."},
	}
	for i := range rows {
		rows[i].word = func(s *Settings) *atomic.Int64 { return &s.packed[i] }
	}
	return rows
}

func streamRows() []Row {
	return []Row{
		{Name: "stream-node-max-bytes", Kind: Memory, Default: "4096", Max: maxLong, Doc: "Size at which a node of Redis's tree would be full: decides what `~` trimming removes and what XINFO reports. 0 no limit.", word: func(s *Settings) *atomic.Int64 { return &s.nodeMaxBytes }},
		{Name: "stream-node-max-entries", Kind: Int, Default: "100", Max: maxLong, Doc: "Entries at which a node of Redis's tree would be full. 0 no limit.", word: func(s *Settings) *atomic.Int64 { return &s.nodeMaxEntries }},
		{Name: "stream-idmp-duration", Kind: Int, Default: "100", Min: 1, Max: 86400, Doc: "Seconds for which a new stream remembers idempotent ids; XCFGSET changes it per stream.", word: func(s *Settings) *atomic.Int64 { return &s.idmpDuration }},
		{Name: "stream-idmp-maxsize", Kind: Int, Default: "100", Min: 1, Max: 10000, Doc: "Idempotent ids that a new stream remembers per producer.", word: func(s *Settings) *atomic.Int64 { return &s.idmpMaxSize }},
		{Name: "stream-max-delay", Kind: Duration, Default: "366d", Min: 1, Max: maxLong, Doc: "How far in the future the entry of an XADD may be due.", word: func(s *Settings) *atomic.Int64 { return &s.maxDelay }},
	}
}

func monitoringRows() []Row {
	return []Row{
		{Name: "loglevel", Kind: Choice, Default: "notice", Values: logLevels(), Doc: "Lowest severity that is logged.", word: func(s *Settings) *atomic.Int64 { return &s.logLevel }},
		{Name: "hide-user-data-from-log", Kind: Bool, Default: "no", Doc: "Leave names of users, clients and keys, and what commands say about them, out of the log.", word: func(s *Settings) *atomic.Int64 { return &s.hideUserData }},
		{Name: "logfile", Kind: String, When: AtStart, Doc: "File to append the log to; empty: standard error."},
		{Name: "log-format", Kind: Choice, Default: "logfmt", Values: []string{"logfmt", "json", "legacy"}, When: AtStart, Doc: "Lines of `key=value`, or JSON objects. `legacy`, a value of Valkey, is `logfmt`."},
		{Name: "pidfile", Kind: String, When: AtStart, Doc: "File that holds the process id while the server runs. The server starts even if the file cannot be written."},
		{Name: "supervised", Kind: Choice, Default: "no", Values: []string{"no", "systemd", "auto", "upstart"}, When: AtStart, Doc: "`systemd` or `auto`: tell systemd when clients can connect, if it asks for that (`Type=notify`). `upstart` has no effect."},
		{Name: "slowlog-log-slower-than", Kind: Int, Default: "10000", Min: -1, Max: maxLong, Doc: "Microseconds from which a command is slow; 0 all, -1 none.", word: func(s *Settings) *atomic.Int64 { return &s.slowlogMicros }},
		{Name: "slowlog-max-len", Kind: Int, Default: "128", Max: maxLong, Doc: "Slow commands remembered.", word: func(s *Settings) *atomic.Int64 { return &s.slowlogMaxLen }},
		{Name: "slowlog-max-argc", Kind: Int, Default: "32", Min: 1, Max: maxInt, Doc: "Arguments remembered of a slow command.", word: func(s *Settings) *atomic.Int64 { return &s.slowlogMaxArgc }},
		{Name: "off-cpu-tracking", Kind: Bool, Default: "yes", Doc: "SLOWLOG GET tells how long a command of 10 ms or more has computed at most. Much less than its duration means that the server waited for a processor.", word: func(s *Settings) *atomic.Int64 { return &s.offCPUTracking }},
		{Name: "stream-stats", Kind: Bool, Default: "no", Doc: "Keep histograms for INFO streams: of the groups of each stream, and of the pending entries and consumers of each group.", word: func(s *Settings) *atomic.Int64 { return &s.streamStats }},
		{Name: "latency-monitor-threshold", Kind: Int, Default: "0", Max: maxLong, Doc: "Milliseconds from which an event goes to LATENCY; 0 none.", word: func(s *Settings) *atomic.Int64 { return &s.latencyMillis }},
		{Name: "http-port", Kind: Int, Default: "0", Max: 65535, When: AtStart, Doc: "TCP port for the console and for monitoring over HTTP, on the addresses of `bind`; 0 none. It serves `/`, `/metrics`, `/readyz`, `/livez`, `/version` and `/debug/pprof/`, see docs/monitoring.md. If it is not set at all, the program serves these on 127.0.0.1:8379, see docs/console.md.", word: func(s *Settings) *atomic.Int64 { return &s.httpPort }},
		{Name: "console", Kind: Bool, Default: "yes", Doc: "Serve the pages of docs/console.md on `http-port`.", word: func(s *Settings) *atomic.Int64 { return &s.console }},
		{Name: "metrics-streams", Kind: Int, Default: "100", Max: 10_000, Doc: "How many streams `/metrics` shows one by one: those whose groups are behind most. The others are only counted.", word: func(s *Settings) *atomic.Int64 { return &s.metricsStreams }},
		{Name: "metrics-without-login", Kind: Choice, Default: "no", Values: []string{"no", "totals", "streams"}, Doc: "What `/metrics` tells everybody who can reach it, encrypted or not: nothing (`no`), the server's figures (`totals`), or also the names and figures of streams and groups (`streams`). A client that logs in sees what its user may.", word: func(s *Settings) *atomic.Int64 { return &s.metricsWithoutLogin }},
		{Name: "latency-tracking", Kind: Bool, Default: "yes", Doc: "Keep histograms of command times for LATENCY HISTOGRAM and INFO latencystats.", word: func(s *Settings) *atomic.Int64 { return &s.latencyTracking }},
		{Name: "latency-tracking-info-percentiles", Kind: Percents, Default: "50 99 99.9", Doc: "Percentiles of command times that INFO latencystats shows."},
		{
			Name: "notify-keyspace-events",
			Kind: Events,
			Doc: "Classes of events to publish: `K` and `E` choose the channels, " +
				"`STIV` those that name the fields of hashes too, `g$lshzxetdnmocab` the events, " +
				"`w` those of retries that fall due, `A` means `g$lshztdxeab`.",
		},
	}
}

func securityRows() []Row {
	return []Row{
		{Name: "requirepass", Kind: String, Doc: "Password of the default user; empty: none. What a `user default` line or the ACL file says about that user counts instead."},
		{Name: "enable-debug-command", Kind: Choice, Default: "no", Values: []string{"no", "yes", "local"}, When: AtStart, Doc: "Who may use DEBUG: nobody, everybody, or clients on this machine.", word: func(s *Settings) *atomic.Int64 { return &s.debugCommand }},
	}
}
