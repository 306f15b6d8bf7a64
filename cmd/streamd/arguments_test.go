package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// loaded returns the settings of a command line.
func loaded(t *testing.T, stdin string, args ...string) (get func(name string) string, err error) {
	t.Helper()
	root := rootCommand()
	root.SetIn(strings.NewReader(stdin))
	args, err = arguments(root, args)
	if err != nil {
		return nil, err
	}
	if err := root.ParseFlags(args); err != nil {
		return nil, err
	}
	if err := oneFile(root, root.Flags().Args()); err != nil {
		return nil, err
	}
	st, _, err := load(root, root.Flags().Args())
	return func(name string) string {
		value, _ := st.Get(name)
		return value
	}, err
}

func TestCommandLines(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"redis.conf": "port 7000\nbind 127.0.0.1\ntimeout 7\n",
		"plain":      "port 7001\n",
		"more.conf":  "timeout 8\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		line string // words; _ stands for a space in a word, "" for an empty word
		want string // settings with their values, written as in line
	}{
		{"", "port 6379"},
		{"--port 1", "port 1"},
		{"--port=1", "port 1"},
		{"--port_1", "port 1"},
		{"--save 60 1 --loglevel warning", "save 60_1 loglevel warning"},
		{"--save_60_1 --save 30 2", "save 60_1_30_2"},
		{"--save 60 1 --save \"\" --port 1", "save \"\" port 1"},
		{"--appendonly no --save --port 1", "save \"\" port 1"},
		{"--appendonly no --save", "save \"\""},
		{"--bind 0.0.0.0 ::1", "bind 0.0.0.0_::1"},
		{"--bind 127.0.0.1 -::1 --port 1", "bind 127.0.0.1_-::1 port 1"},
		{"--client-output-buffer-limit pubsub 32mb 8mb 60 --client-output-buffer-limit replica 1 2 3",
			"client-output-buffer-limit normal_0_0_0_slave_1_2_3_pubsub_33554432_8388608_60"},
		{"--requirepass a_b --masterauth --x", "requirepass a_b masterauth --x"},
		{"--requirepass=a_b", "requirepass a_b"},
		{"--port 1 --user app on ~a/b", "port 1"}, // ~a/b is a rule, not a file
		{"--slowlog-log-slower-than -1", "slowlog-log-slower-than -1"},
		{"--lua-time-limit 3 --SLAVE-PRIORITY 4", "busy-reply-threshold 3 replica-priority 4"},
		{"--replicaof no one --hash-max-ziplist-entries 3", "replicaof \"\" hash-max-listpack-entries 3"},

		{"redis.conf", "port 7000 timeout 7"},
		{"plain", "port 7001"},
		{"redis.conf --port 1", "port 1 timeout 7"},
		{"--port 1 redis.conf", "port 1 timeout 7"},
		{"--port 1 plain", "port 1"},
		{"--bind 0.0.0.0 redis.conf", "bind 0.0.0.0 port 7000"},
		{"--save 60 1 redis.conf --port 1", "save 60_1 port 1 timeout 7"},
		{"--include redis.conf --port 1 --include more.conf", "port 1 timeout 8"},

		{"redis-server --appendonly yes", "appendonly yes"},
		{"/usr/local/bin/redis-server redis.conf --port 1", "port 1 timeout 7"},
		{"valkey-server redis.conf", "port 7000"},
		{"--bind 0.0.0.0 --dir /data redis-server --appendonly no", "bind 0.0.0.0 dir /data appendonly no"},
		{"--bind 0.0.0.0 --dir /data redis-server redis.conf --timeout 1", "bind 127.0.0.1 dir /data timeout 1"},

		{"-", "port 9"},
		{"redis.conf -", "port 9 timeout 7"},
		{"redis.conf --timeout 3 -", "port 9 timeout 3"},

		{
			"--cluster --insecure-peers yes --join h:1 h:2 --join h:3 --replicas 5 plain",
			"cluster-enabled yes cluster-join h:1_h:2_h:3 cluster-replicas 5 port 7001",
		},
		{"--cluster no --bootstrap=false", "cluster-enabled no"},
	} {
		get, err := loaded(t, "port 9\n", split(tt.line)...)
		if err != nil {
			t.Errorf("%s: %v", tt.line, err)
			continue
		}
		for want := range slices.Chunk(split(tt.want), 2) {
			if got := get(want[0]); got != want[1] {
				t.Errorf("%s: %s is %q, want %q", tt.line, want[0], got, want[1])
			}
		}
	}
}

// split returns the words of a line in the table above.
func split(line string) []string {
	words := strings.Fields(line)
	for i, word := range words {
		words[i] = strings.ReplaceAll(strings.ReplaceAll(word, `""`, ""), "_", " ")
	}
	return words
}

func TestSlipsOnTheCommandLine(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, tt := range []struct{ line, want string }{
		{"--prot 1", "unknown flag: --prot: did you mean --port?"},
		{"--nosuch", "unknown flag: --nosuch"},
		{"--cluster-enabled --port 1", "flag needs an argument: --cluster-enabled (yes or no); it is followed by --port"},
		{"--appendfsync", "flag needs an argument: --appendfsync (one of everysec, always, no)"},
		{"--port", "flag needs an argument: --port"},
		{
			"serve",
			"\"serve\" is neither a command nor a configuration file: " +
				"`streamd [FILE.conf]` starts a server, `streamd --help` lists the commands",
		},
		{"clutser", "\"clutser\" is neither a command nor a configuration file: did you mean `streamd cluster`?"},
		{"--port 1 2", "\"2\" is neither a command nor a configuration file: "},
		{"none.conf", "read configuration: open none.conf: no such file or directory"},
		{"a b", `"a" is neither a command nor a configuration file`},
		{"a.conf b.conf", "accepts at most 1 arg(s), received 2"},
		{"--rename-command FLUSHALL \"\"", "flag --rename-command: rename-command: commands have their own names only"},
		{"--sentinel --port 1", "sentinel: this server is no Sentinel"},
		{"--slaveof 10.0.0.1", "replicaof 10.0.0.1: give a host and a port"},
		{"--tls-port 6380", "set tls-cert-file"},
	} {
		if _, err := loaded(t, "", split(tt.line)...); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %s", tt.line, err, tt.want)
		}
	}
}

// TestArgumentsOfCommands: the arguments of subcommands, which have flags of their own, stay as
// they are.
func TestArgumentsOfCommands(t *testing.T) {
	for _, line := range []string{
		"check --repair " + filepath.Join("a", "b"), "help cluster",
		"bench --prot 1", "cluster status --addr h:1", "--help", "-h", "--version",
	} {
		args := strings.Fields(line)
		if got, err := arguments(rootCommand(), args); err != nil || !slices.Equal(got, args) {
			t.Errorf("%s: %q, %v", line, got, err)
		}
	}
}
