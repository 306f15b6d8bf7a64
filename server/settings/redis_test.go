package settings

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// stockDirectives are the directives in the example files of Redis 5 to 8 and of Valkey.
const stockDirectives = `
bind 127.0.0.1 -::1
protected-mode yes
port 6379
tcp-backlog 511
timeout 0
tcp-keepalive 300
daemonize no
supervised no
pidfile /var/run/redis_6379.pid
loglevel notice
logfile ""
databases 16
always-show-logo no
hide-user-data-from-log yes
set-proc-title yes
proc-title-template "{title} {listen-addr} {server-mode}"
locale-collate ""
stop-writes-on-bgsave-error yes
rdbcompression yes
rdbchecksum yes
dbfilename dump.rdb
rdb-del-sync-files no
dir ./
replica-serve-stale-data yes
replica-read-only yes
repl-diskless-sync yes
repl-diskless-sync-delay 5
repl-diskless-sync-max-replicas 0
repl-diskless-load disabled
dual-channel-replication-enabled no
repl-disable-tcp-nodelay no
replica-priority 100
acllog-max-len 128
lazyfree-lazy-eviction no
lazyfree-lazy-expire no
lazyfree-lazy-server-del no
replica-lazy-flush no
lazyfree-lazy-user-del no
lazyfree-lazy-user-flush no
oom-score-adj no
oom-score-adj-values 0 200 800
disable-thp yes
appendonly no
appendfilename "appendonly.aof"
appenddirname "appendonlydir"
appendfsync everysec
no-appendfsync-on-rewrite no
auto-aof-rewrite-percentage 100
auto-aof-rewrite-min-size 64mb
aof-load-truncated yes
aof-use-rdb-preamble yes
aof-timestamp-enabled no
lua-time-limit 5000
slowlog-log-slower-than 10000
slowlog-max-len 128
latency-monitor-threshold 0
notify-keyspace-events ""
hash-max-ziplist-entries 512
hash-max-ziplist-value 64
hash-max-listpack-entries 512
hash-max-listpack-value 64
list-max-ziplist-size -2
list-max-listpack-size -2
list-compress-depth 0
set-max-intset-entries 512
set-max-listpack-entries 128
set-max-listpack-value 64
zset-max-ziplist-entries 128
zset-max-ziplist-value 64
zset-max-listpack-entries 128
zset-max-listpack-value 64
hll-sparse-max-bytes 3000
stream-node-max-bytes 4096
stream-node-max-entries 100
activerehashing yes
client-output-buffer-limit normal 0 0 0
client-output-buffer-limit replica 256mb 64mb 60
client-output-buffer-limit pubsub 32mb 8mb 60
hz 10
dynamic-hz yes
aof-rewrite-incremental-fsync yes
rdb-save-incremental-fsync yes
jemalloc-bg-thread yes
`

func read(text string, flags ...Pair) (*Settings, []string, error) {
	return Read(Sources{Stdin: strings.NewReader(text), Flags: flags})
}

func TestStockFile(t *testing.T) {
	s, warnings, err := read(stockDirectives)
	if err != nil {
		t.Fatal(err)
	}
	if len(warnings) != 1 || !strings.HasPrefix(warnings[0], "without effect here: dual-channel-replication-enabled, and ") ||
		len(warnings[0]) > 150 {
		t.Errorf("warnings %q", warnings)
	}
	if got := get(t, s, "save"); got != "3600 1 300 100 60 10000" {
		t.Errorf("save %q: what is written is lost at the next start", got)
	}
}

func TestSavePoints(t *testing.T) {
	const redis = "3600 1 300 100 60 10000"
	for _, tt := range []struct {
		file  string
		flags []Pair
		want  string
	}{
		{"", nil, ""},
		{"appendonly yes", nil, ""},
		{"appendonly no", nil, redis},
		{"", []Pair{{"appendonly", "no"}}, redis},
		{"appendonly no", []Pair{{"appendonly", "yes"}}, ""},
		{"appendonly no\nsave \"\"", nil, ""},
		{"appendonly no", []Pair{{"save", ""}}, ""},
		{"appendonly no\nsave 60 1\nsave 30 2 10 3", nil, "60 1 30 2 10 3"},
		{"save 60 1\nsave \"\"\nsave 30 2", nil, "30 2"},
		{"save 60 1", []Pair{{"save", "30 2"}, {"save", "10 3"}}, "60 1 30 2 10 3"}, // as in Redis
		{"save 60 1", []Pair{{"save", ""}}, ""},
		{"appendonly no", []Pair{{"cluster-enabled", "yes"}, {"cluster-insecure-peers", "yes"}}, ""},
	} {
		s, _, err := read(tt.file, tt.flags...)
		if err != nil {
			t.Errorf("%q %v: %v", tt.file, tt.flags, err)
		} else if got := get(t, s, "save"); got != tt.want {
			t.Errorf("%q %v: save %q, want %q", tt.file, tt.flags, got, tt.want)
		}
	}
}

func TestSaveAtSignal(t *testing.T) {
	for value, want := range map[string]bool{"default": true, "nosave": false, "save now": true, "now force": true} {
		s, _, err := read("save 60 1\nshutdown-on-sigterm " + value)
		if err != nil || s.SaveAtSignal(false) != want || !s.SaveAtSignal(true) {
			t.Errorf("%s: %v", value, err)
		}
	}
	if s := New(); s.SaveAtSignal(false) || s.SaveAtSignal(true) {
		t.Error("there are no save points")
	}
	if _, _, err := read("shutdown-on-sigint save nosave"); err == nil {
		t.Error("both save and nosave")
	}
}

// TestRefused: a directive that the server cannot follow is refused, unless it asks only for the
// usual behaviour.
func TestRefused(t *testing.T) {
	for _, tt := range []struct{ text, want string }{
		{"rename-command FLUSHALL \"\"", "rename-command: commands have their own names only"},
		{"rename-command GET get", ""},
		{"user default on nopass sanitize-payload ~* &* +@all", ""}, // Redis itself writes this
		{"user", "user: wrong number of arguments"},
		{"aclfile \"\"", ""},
		{"replicaof 10.0.0.1 6379", ""},
		{"slaveof 10.0.0.1", "replicaof 10.0.0.1: give a host and a port"},
		{"slaveof 10.0.0.1 redis", "replicaof 10.0.0.1 redis: give a host and a port"},
		{
			"cluster-enabled yes\ncluster-insecure-peers yes\nreplicaof 10.0.0.1 6379",
			"replicaof 10.0.0.1 6379: a cluster takes its source from the command",
		},
		{"replicaof no one", ""},
		{"replicaof 10.0.0.1 6379\nslaveof NO ONE", ""}, // the last line counts
		{"loadmodule /usr/lib/redis/modules/search.so", "loadmodule: modules cannot be loaded"},
		{"search.timeout 500", "belongs to a module"},
		{"min-replicas-to-write 1", "min-replicas-to-write 1: there are no replicas to wait for"},
		{"min-slaves-to-write 0", ""},
		{"tls-port 6380", "tls-port 6380: set tls-cert-file"},
		{"tls-port 0\ntls-cert-file /a.crt", ""},
		{"tls-cluster yes\ntls-replication yes", ""},
		{"cluster-enabled yes\ncluster-insecure-peers yes\ntls-cluster yes", "tls-cluster yes wants nodes to encrypt"},
		{"cluster-enabled yes\ncluster-insecure-peers yes\ntls-replication yes", "tls-replication yes wants nodes to encrypt"},
		{"sentinel monitor mymaster 127.0.0.1 6379 2", "sentinel: this server is no Sentinel"},
		{"cluster-replica-no-failover yes", "cluster-replica-no-failover yes: every node"},
		{"maxmemory-policy allkeys-lru", ""},
		{"daemonize yes\nsupervised systemd\nsyslog-enabled yes\nactivedefrag yes\nio-threads 4\nenable-module-command local", ""},
	} {
		_, _, err := read(tt.text)
		if err == nil && tt.want != "" || err != nil && (tt.want == "" || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%q: got %v, want %q", tt.text, err, tt.want)
		}
	}
}

// TestNewestSettings: the newest settings of Redis 8.12 and Valkey 9 are known by name, so that
// misspelt names can still be refused.
func TestNewestSettings(t *testing.T) {
	const text = `tls-groups X25519:prime256v1
bitmap-default-roaring yes
search-timeout 500
ts-num-threads 3
json-legacy-rdb-depth-limit yes
active-defrag-cycle-us 500
tls-auto-reload-interval 60
rdma-rx-size 1048576
rdma-completion-vector -1
`
	_, warnings, err := read(text)
	if err != nil || len(warnings) != 1 {
		t.Fatalf("%q, %v", warnings, err)
	}
	for _, line := range strings.Split(strings.TrimSpace(text), "\n") {
		if name, _, _ := strings.Cut(line, " "); !strings.Contains(warnings[0], name) || !IsDirective(name) {
			t.Errorf("%s is not named in %q", name, warnings[0])
		}
	}
	if _, _, err := read("stream-stat yes"); err == nil {
		t.Error("an unknown name is accepted")
	}
}

// TestAnnouncedToClients: Valkey's setting for the port that only clients are told takes precedence
// over the one for everybody.
func TestAnnouncedToClients(t *testing.T) {
	for text, want := range map[string]string{
		"cluster-announce-client-port 30001\ncluster-announce-port 7000": "30001",
		"cluster-announce-port 7000\ncluster-announce-client-port 30001": "30001",
		"cluster-announce-port 7000\ncluster-announce-client-port 0":     "7000",
		"cluster-announce-client-port 0\ncluster-announce-port 7000":     "7000",
	} {
		s, _, err := read(text)
		if err != nil || get(t, s, "cluster-announce-port") != want {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
	s, _, err := read("cluster-announce-tls-port 7001\ncluster-announce-client-tls-port 30002")
	if err != nil || get(t, s, "cluster-announce-tls-port") != "30002" {
		t.Errorf("for clients with TLS: %v", err)
	}
	for _, text := range []string{"cluster-announce-client-port x", "cluster-announce-client-port 30001\ncluster-announce-port 70000"} {
		if _, _, err := read(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

// TestEmptyVariables: an empty environment variable is ignored, because a template may have had no
// value for it. It counts for settings such as save, for which an empty value has a meaning.
func TestEmptyVariables(t *testing.T) {
	files(t, map[string]string{"a.conf": "maxclients 50\nappendonly no"})
	s, warnings, err := Load("a.conf", []string{"STREAMD_MAXCLIENTS=", "STREAMD_APPENDFSYNC= ", "STREAMD_SAVE="}, nil)
	if err != nil || get(t, s, "maxclients") != "50" || get(t, s, "appendfsync") != "everysec" || get(t, s, "save") != "" {
		t.Errorf("%v: maxclients %s", err, get(t, s, "maxclients"))
	}
	if len(warnings) != 2 || warnings[0] != "STREAMD_MAXCLIENTS is empty and is ignored" {
		t.Errorf("%q", warnings)
	}
	if _, _, err := Load("", nil, []Pair{{"maxclients", ""}}); err == nil {
		t.Error("an empty flag is accepted")
	}
}

func TestNothingIsEvicted(t *testing.T) {
	s, warnings, err := read("maxmemory 100mb\nmaxmemory-policy allkeys-lru")
	if err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "nothing is ever evicted") ||
		get(t, s, "maxmemory-policy") != "noeviction" {
		t.Errorf("%q, %v", warnings, err)
	}
}

func TestAllProblemsAtOnce(t *testing.T) {
	_, _, err := read("prot 1\nport x\nloadmodule a.so\nmin-replicas-to-write 1\nhz 10\n",
		Pair{"maxclients", "0"}, Pair{"rename-command", "A B"})
	want := `6 problems in the configuration:
  standard input:1: unknown directive "prot": did you mean port?
  standard input:2: port: argument couldn't be parsed into an integer
  standard input:3: loadmodule: modules cannot be loaded
  standard input:4: min-replicas-to-write 1: there are no replicas to wait for: a cluster (cluster-enabled) answers a write when a majority of its nodes has it
  flag --maxclients: argument must be between 1 and 4294967295 inclusive
  flag --rename-command: rename-command: commands have their own names only; to switch one off, take it from the users: user default on >PASSWORD ~* &* +@all -flushall`
	if err == nil || err.Error() != want {
		t.Errorf("got\n%v\nwant\n%s", err, want)
	}
	if _, _, err := read(strings.Repeat("this is prose\n", 10000)); err == nil ||
		len(err.Error()) > 4000 || !strings.Contains(err.Error(), "and 9970 more") {
		t.Errorf("a file that is no configuration: %v", err)
	}
}

// files creates configuration files in a new directory, and changes to it.
func files(t *testing.T, texts map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range texts {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestInclude(t *testing.T) {
	files(t, map[string]string{
		"main.conf": "port 1\ninclude other.conf\ntimeout 1\ninclude conf.d/*.conf\n" +
			"include empty.d/*.conf\nhz 1\ndir data\ninclude near.conf\nsave 1 1",
		"other.conf":           "port 2\ntimeout 2\nsave 2 2",
		"conf.d/10.conf":       "databases 10\nmaxclients 10",
		"conf.d/20.conf":       "maxclients 20",
		"conf.d/.hidden.conf":  "maxclients 30",
		"conf.d/z.conf/x.conf": "",
		"data/near.conf":       "hz 2",
	})
	s, _, err := Load("main.conf", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"port":       "2",
		"timeout":    "1",
		"databases":  "10",
		"maxclients": "20",
		"hz":         "2",
		"save":       "2 2 1 1",
	} {
		if got := get(t, s, name); got != want {
			t.Errorf("%s %s, want %s", name, got, want)
		}
	}
	s, _, err = Load("", nil, []Pair{{"port", "7"}, {"timeout", "7"}, {"include", "other.conf"}, {"timeout", "8"}})
	if err != nil || s.Port() != 2 || s.Timeout() != 8 {
		t.Errorf("on a command line the order counts too: port %d, timeout %d, %v", s.Port(), s.Timeout(), err)
	}
}

func TestIncludeRefuses(t *testing.T) {
	files(t, map[string]string{
		"a.conf":    "port 1\ninclude b.conf",
		"b.conf":    "include ./a.conf",
		"none.conf": "include missing.conf",
		"bad.conf":  "\ninclude sub/bad.conf", "sub/bad.conf": "port x",
	})
	for path, want := range map[string]string{
		"a.conf":    "b.conf:1: include: this file includes itself",
		"none.conf": "none.conf:1: include: open missing.conf: no such file or directory",
		"bad.conf":  "sub/bad.conf:1: port: argument couldn't be parsed into an integer",
	} {
		if _, _, err := Load(path, nil, nil); err == nil || err.Error() != want {
			t.Errorf("%s: got %v, want %s", path, err, want)
		}
	}
}

// TestTextForms reads files in the encodings and with the line ends of different editors.
func TestTextForms(t *testing.T) {
	const text = "port 7000\r\n\ttimeout\t5 \t\r\nrequirepass \"a b\" # note\r\nlogfile gr\u00fc\u00df.log"
	utf16 := func(mark string, high int) string {
		b := []byte(mark)
		for _, c := range text { // all characters are below U+0100
			pair := [2]byte{}
			pair[1-high] = byte(c)
			b = append(b, pair[:]...)
		}
		return string(b)
	}
	for name, data := range map[string]string{
		"plain": text, "with a mark": "\ufeff" + text, "old lines": strings.ReplaceAll(text, "\r\n", "\r"),
		"UTF-16 little": utf16("\xff\xfe", 1), "UTF-16 big": utf16("\xfe\xff", 0), "UTF-16 without a mark": utf16("", 1),
	} {
		s, _, err := read(data)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if s.Port() != 7000 || s.Timeout() != 5 || s.RequirePass() != "a b" || s.LogFile() != "grüß.log" {
			t.Errorf("%s: port %d, timeout %d, password %q, log %q", name, s.Port(), s.Timeout(), s.RequirePass(), s.LogFile())
		}
	}
	if _, _, err := read("REDIS0011\xfa\x09redis-ver\x00\x01"); err == nil || err.Error() != "standard input: this is not a text file" {
		t.Errorf("a file of data: %v", err)
	}
	if _, _, err := read("requirepass\u00a0\"a b\""); err == nil || !strings.Contains(err.Error(), "no-break space") {
		t.Errorf("a blank from a web page: %v", err)
	}
}

// TestComments: a # inside a word, in quotes or at the beginning of the value is a part of it, as
// in Redis.
func TestComments(t *testing.T) {
	for _, tt := range []struct{ line, name, want string }{
		{"port 7000 # don't", "port", "7000"},
		{"port 7000 #note", "port", "7000"},
		{"port 7000#note", "port", "wrong"},
		{"bind 127.0.0.1 ::1 # both", "bind", "127.0.0.1 ::1"},
		{"save 60 1 # often", "save", "60 1"},
		{"requirepass a#b", "requirepass", "a#b"},
		{"requirepass #secret", "requirepass", "#secret"},
		{"requirepass \"a #b\"", "requirepass", "a #b"},
		{"requirepass 'it\\'s #1'", "requirepass", "it's #1"},
		{"requirepass a # b", "requirepass", "a"},
		{"requirepass a #b", "requirepass", "wrong"}, // a comment, or a password with a space?
		{"requirepass # a", "requirepass", "wrong"},
		{"requirepass a b", "requirepass", "wrong"},
	} {
		s, _, err := read(tt.line)
		switch {
		case err != nil && tt.want != "wrong":
			t.Errorf("%s: %v", tt.line, err)
		case err != nil && strings.Contains(err.Error(), "secret"):
			t.Errorf("%s: the error shows the password: %v", tt.line, err)
		case err == nil && get(t, s, tt.name) != tt.want:
			t.Errorf("%s: got %q, want %q", tt.line, get(t, s, tt.name), tt.want)
		}
	}
}

// TestRewriteKeepsTheMeaning: the file that CONFIG REWRITE writes, with the files that it includes,
// has the settings that were in force.
func TestRewriteKeepsTheMeaning(t *testing.T) {
	files(t, map[string]string{
		"main.conf": "port 1\nmaxclients 5 # few\r\ninclude other.conf\nbind 127.0.0.1 ::1\n" +
			"client-output-buffer-limit replica 1 2 3\nappendonly no\nhash-max-ziplist-entries 64\nmaxmemory-policy allkeys-lru\nsave 60 1",
		"other.conf": "timeout 5\nsave 30 2\ndatabases 3\nrequirepass 'a b'",
	})
	s, _, err := Load("main.conf", nil, []Pair{{"loglevel", "warning"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, pairs := range [][]Pair{
		nil,
		{{"timeout", "7"}, {"maxclients", "6"}},
		{{"save", "10 1"}},
		{{"save", ""}, {"requirepass", ""}},
		{{"hash-max-listpack-entries", "128"}, {"client-output-buffer-limit", "pubsub 4 5 6"}},
	} {
		if _, _, err := s.Set(pairs); err != nil {
			t.Fatal(err)
		}
		if err := s.Rewrite(nil); err != nil {
			t.Fatal(err)
		}
		again, _, err := Load("main.conf", nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		if warnings := overridesOf(t, "main.conf"); warnings != "" {
			t.Errorf("after %v: %s", pairs, warnings)
		}
		for i, r := range s.rows {
			if again.values[i] != s.values[i] {
				t.Errorf("after %v: %s is %q, was %q", pairs, r.Name, again.values[i], s.values[i])
			}
		}
	}
	text, err := os.ReadFile("main.conf")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"port 1\nmaxclients 6 # few\r\ninclude other.conf\nbind 127.0.0.1 ::1\n",
		"\nmaxmemory-policy allkeys-lru\n",
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("%q is lost:\n%s", want, text)
		}
	}
	if other, _ := os.ReadFile("other.conf"); !strings.HasPrefix(string(other), "timeout 5\n") {
		t.Errorf("an included file was changed:\n%s", other)
	}
}

func TestNearest(t *testing.T) {
	for word, want := range map[string]string{
		"prot":      "port",
		"maxmemroy": "maxmemory",
		"port":      "port",
		"zzz":       "",
		"":          "",
		"apendonly": "appendonly",
	} {
		if got := Nearest(word, New().names()); got != want {
			t.Errorf("%q: got %q, want %q", word, got, want)
		}
	}
}
