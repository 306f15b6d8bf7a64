package settings

import "strings"

// either accepts yes and no, number a range, choice one of several words, text anything.
func either(name, alias, def string) Row {
	return Row{Name: name, Alias: alias, Kind: Bool, Default: def}
}

func number(name, alias, def string, least, most int64) Row {
	return Row{Name: name, Alias: alias, Kind: Int, Default: def, Min: least, Max: most}
}

func memory(name, alias, def string) Row {
	return Row{Name: name, Alias: alias, Kind: Memory, Default: def, Max: maxLong}
}

func choice(name, def string, when When, values ...string) Row {
	return Row{Name: name, Kind: Choice, Default: def, Values: values, When: when}
}

func text(name, alias, def string, when When) Row {
	return Row{Name: name, Alias: alias, Kind: String, Default: def, When: when}
}

// acceptedRows are settings that tools read, that test suites set or that files for Redis hold, and that have nothing to act on in
// this server. A row with a reason in Refused is accepted with its default only.
func acceptedRows() []Row {
	rows := processRows()
	rows = append(rows, otherTypeRows()...)
	rows = append(rows, persistenceRows()...)
	return append(rows, replicationRows()...)
}

// processRows are about the process of Redis: its threads, its memory and how it is started.
func processRows() []Row {
	return []Row{
		number("hz", "", "10", 0, maxInt),
		either("dynamic-hz", "", "yes"),
		number("io-threads", "", "1", 1, 256),
		either("io-threads-do-reads", "", "no"),
		either("activerehashing", "", "yes"),
		either("activedefrag", "", "no"),
		memory("active-defrag-ignore-bytes", "", "104857600"),
		number("active-defrag-threshold-lower", "", "10", 0, 1000),
		number("active-defrag-threshold-upper", "", "100", 0, 1000),
		number("active-defrag-cycle-min", "", "1", 1, 99),
		number("active-defrag-cycle-max", "", "25", 1, 99),
		number("active-defrag-max-scan-fields", "", "1000", 1, maxLong),
		either("jemalloc-bg-thread", "", "yes"),
		either("lazyfree-lazy-eviction", "", "no"),
		either("lazyfree-lazy-expire", "", "no"),
		either("lazyfree-lazy-server-del", "", "no"),
		either("lazyfree-lazy-user-del", "", "no"),
		either("lazyfree-lazy-user-flush", "", "no"),
		number("active-expire-effort", "", "1", 1, 10),
		number("maxmemory-samples", "", "5", 1, maxInt),
		number("maxmemory-eviction-tenacity", "", "10", 0, 100),
		{Name: "maxmemory-clients", Kind: Share, Default: "0", Max: maxLong},
		number("lfu-log-factor", "", "10", 0, maxInt),
		number("lfu-decay-time", "", "1", 0, maxInt),
		either("daemonize", "", "no"),
		either("always-show-logo", "", "no"),
		either("set-proc-title", "", "yes"),
		text("proc-title-template", "", "{title} {listen-addr} {server-mode}", Always),
		text("locale-collate", "", "", Always),
		either("crash-log-enabled", "", "yes"),
		either("crash-memcheck-enabled", "", "yes"),
		either("syslog-enabled", "", "no"),
		text("syslog-ident", "", "redis", AtStart),
		choice("syslog-facility", "local0", AtStart, "user", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7"),
		choice("oom-score-adj", "no", Always, "no", "yes", "relative", "absolute"),
		{Name: "oom-score-adj-values", Kind: List, Default: "0 200 800"},
		text("server-cpulist", "server_cpulist", "", AtStart),
		text("bio-cpulist", "bio_cpulist", "", AtStart),
		text("aof-rewrite-cpulist", "aof_rewrite_cpulist", "", AtStart),
		text("bgsave-cpulist", "bgsave_cpulist", "", AtStart),
		text("ignore-warnings", "", "", Always),
		text("bind-source-addr", "", "", Always),
		number("socket-mark-id", "", "0", 0, maxLong),
		number("max-new-connections-per-cycle", "", "10", 1, 1000),
		choice("enable-module-command", "no", AtStart, "no", "yes", "local"),
		choice("enable-protected-configs", "no", AtStart, "no", "yes", "local"),
	}
}

// otherTypeRows tune types or forms that are not there.
func otherTypeRows() []Row {
	return []Row{
		number("list-compress-depth", "", "0", 0, maxInt),
		memory("hll-sparse-max-bytes", "", "3000"),
		number("hash-min-template-entries", "", "0", 0, maxLong),
		number("hash-max-template-entries", "", "0", 0, maxLong),
		number("hash-rdb-load-min-template-entries", "", "0", 0, maxLong),
		number("hash-rdb-load-max-template-entries", "", "0", 0, maxLong),
		number("hash-rdb-load-template-disassembly-threshold", "", "0", 0, maxLong),
	}
}

// persistenceRows are about the files of Redis.
func persistenceRows() []Row {
	return []Row{
		text("dbfilename", "", "dump.rdb", Protected),
		either("rdbcompression", "", "yes"),
		either("rdbchecksum", "", "yes"),
		either("rdb-save-incremental-fsync", "", "yes"),
		either("rdb-del-sync-files", "", "no"),
		text("appendfilename", "", "appendonly.aof", AtStart),
		text("appenddirname", "", "appendonlydir", AtStart),
		either("no-appendfsync-on-rewrite", "", "no"),
		either("aof-load-truncated", "", "yes"),
		either("aof-use-rdb-preamble", "", "yes"),
		either("aof-timestamp-enabled", "", "no"),
		either("aof-rewrite-incremental-fsync", "", "yes"),
		choice("sanitize-dump-payload", "no", Always, "no", "yes", "clients"),
		choice("propagation-error-behavior", "ignore", Always, "ignore", "panic", "panic-on-replicas"),
	}
}

// replicationRows are about replicas and clusters as Redis has them.
func replicationRows() []Row {
	return []Row{
		either("replica-serve-stale-data", "slave-serve-stale-data", "yes"),
		either("replica-read-only", "slave-read-only", "yes"),
		number("replica-priority", "slave-priority", "100", 0, maxInt),
		either("replica-lazy-flush", "slave-lazy-flush", "no"),
		either("replica-ignore-maxmemory", "slave-ignore-maxmemory", "yes"),
		either("replica-ignore-disk-write-errors", "", "no"),
		text("replica-announce-ip", "slave-announce-ip", "", Always),
		number("replica-announce-port", "slave-announce-port", "0", 0, 65535),
		either("replica-announced", "", "yes"),
		{Name: "min-replicas-to-write", Alias: "min-slaves-to-write", Kind: Int, Default: "0", Max: maxInt, Refused: "there are no replicas to wait for: a cluster (cluster-enabled) answers a write when a majority of its nodes has it"},
		number("min-replicas-max-lag", "min-slaves-max-lag", "10", 0, maxInt),
		number("repl-ping-replica-period", "repl-ping-slave-period", "10", 1, maxInt),
		{Name: "repl-backlog-size", Kind: Memory, Default: "1048576", Min: 1, Max: maxLong},
		number("repl-backlog-ttl", "", "3600", 0, maxInt),
		either("repl-diskless-sync", "", "yes"),
		number("repl-diskless-sync-delay", "", "5", 0, maxInt),
		number("repl-diskless-sync-max-replicas", "", "0", 0, maxInt),
		choice("repl-diskless-load", "disabled", Always, "disabled", "on-empty-db", "swapdb", "flushdb", "flush-before-load"),
		either("repl-disable-tcp-nodelay", "", "no"),
		number("cluster-node-timeout", "", "15000", 0, maxLong),
		text("cluster-config-file", "", "nodes.conf", AtStart),
		text("cluster-announce-human-nodename", "", "", Always),
		number("cluster-migration-barrier", "", "1", 0, maxInt),
		either("cluster-allow-replica-migration", "", "yes"),
		number("cluster-replica-validity-factor", "cluster-slave-validity-factor", "10", 0, maxInt),
		{Name: "cluster-replica-no-failover", Alias: "cluster-slave-no-failover", Kind: Bool, Default: "no", Refused: "every node of a cluster may come to lead"},
		memory("cluster-link-sendbuf-limit", "", "0"),
	}
}

// otherNames are names that Valkey, or another version of Redis, has for a setting.
func otherNames() map[string]string {
	return map[string]string{
		"primaryuser":                       "masteruser",
		"primaryauth":                       "masterauth",
		"commandlog-execution-slower-than":  "slowlog-log-slower-than",
		"commandlog-slow-execution-max-len": "slowlog-max-len",
		"slowlog-entry-max-argc":            "slowlog-max-argc",
		"cluster-announce-client-port":      "cluster-announce-port",     // see loader.forNodesOnly
		"cluster-announce-client-tls-port":  "cluster-announce-tls-port", //
	}
}

// refusedNames are directives that are no settings and that mean something here would not do, with the reason. What is harmless of them
// is harmless() to say.
func refusedNames() map[string]string {
	return map[string]string{
		"rename-command":               "commands have their own names only; to switch one off, take it from the users: user default on >PASSWORD ~* &* +@all -flushall",
		"loadmodule":                   "modules cannot be loaded",
		"sentinel":                     "this server is no Sentinel and needs none: a cluster (cluster-enabled) elects its leaders itself, and sentinel-port answers the clients of Sentinel",
		"preload-file":                 "files of Redis are loaded only from dir, at the first start",
		"cluster-announce-client-ipv4": "clients are told cluster-announce-ip",
		"cluster-announce-client-ipv6": "clients are told cluster-announce-ip",
		"rdma-port":                    "clients connect over TCP or a unix socket only",
		"rdma-bind":                    "clients connect over TCP or a unix socket only",
	}
}

// ofSearch begins the names of dozens of settings for the queries of Redis 8.
const ofSearch = "search-"

// idleNames are directives of some versions of Redis and Valkey that files may hold and that are no settings here: they only tune.
func idleNames() []string {
	return strings.Fields(`
		active-defrag-cycle-us aof-disable-auto-gc array-slice-size array-sparse-kmax array-sparse-kmin
		auto-failover-on-shutdown availability-zone backup-sealed-ttl backupdirname bf-error-rate bf-expansion-factor bf-initial-size
		bitmap-default-roaring cf-bucket-size cf-expansion-factor cf-initial-size cf-max-expansions cf-max-iterations client-default-resp
		cluster-blacklist-ttl cluster-bus-port-protected-mode cluster-compatibility-sample-ratio cluster-config-save-behavior
		cluster-databases cluster-manual-failover-timeout cluster-message-gossip-perc cluster-ping-interval cluster-replica-priority
		cluster-slot-migration-handoff-max-lag-bytes cluster-slot-migration-log-max-len cluster-slot-migration-max-archived-tasks
		cluster-slot-migration-sync-buffer-drain-timeout cluster-slot-migration-write-pause-timeout cluster-slot-stats-enabled
		commandlog-large-reply-max-len commandlog-large-request-max-len commandlog-reply-larger-than commandlog-request-larger-than
		debug-context dual-channel-replication-enabled enable-debug-assert events-per-io-thread extended-redis-compatibility
		gopher-enabled hash-max-template-entries hash-min-template-entries hash-rdb-load-max-template-entries hash-rdb-load-min-template-entries
		hash-rdb-load-template-disassembly-threshold hash-seed import-mode io-threads-always-active io-threads-do-writes
		json-auto-create-deep-paths json-legacy-rdb-depth-limit key-load-delay key-memory-histograms lazyexpire-nested-arbitrary-keys
		list-max-ziplist-entries list-max-ziplist-value loading-process-events-interval-bytes log-timestamp-format lookahead
		lua-enable-deprecated-api lua-enable-insecure-api lua-replicate-commands max-new-tls-connections-per-cycle
		min-string-size-avoid-copy-reply mptcp prefetch-batch-max-size priority-preemptive-poll-interval-us rdb-key-save-delay
		rdb-version-check rdma-completion-vector rdma-rx-size repl-mptcp repl-rdb-channel replica-full-sync-buffer-limit req-res-logfile
		slot-migration-max-failover-repl-bytes slowlog-entry-max-string-len tls-auto-reload-interval tls-groups
		ts-chunk-size-bytes ts-compaction-policy ts-duplicate-policy ts-encoding ts-ignore-max-time-diff ts-ignore-max-val-diff
		ts-num-threads ts-retention-policy unixsocketgroup use-exit-on-panic vset-force-single-threaded-execution watchdog-period`)
}
