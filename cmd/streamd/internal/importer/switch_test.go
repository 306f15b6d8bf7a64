package importer

import (
	"context"
	"strings"
	"testing"
)

// TestSwitch: whatever happens, exactly one of the servers accepts writes.
func TestSwitch(t *testing.T) {
	const takeOver, refusal = "REPLICAOF NO ONE", "CONFIG SET min-replicas-to-write 2147483647"
	const follows = "role:slave\r\nmaster_link_status:up\r\nmaster_host:h\r\nmaster_port:7\r\nslave_repl_offset:5\r\nmaster_replid:a"
	const master = "role:master\r\nmaster_repl_offset:5\r\nmaster_replid:a\r\n"
	tests := []struct {
		name           string
		old, next      scriptedServer
		fails          string // part of the error
		settings       string // of the old server
		takesOver      int    // how often the new one is told to
		lagsBefore     string
		untouched      bool // the old server gets no command
		interruptFirst bool
	}{
		{name: "all is well", settings: "10 2147483647", takesOver: 1, lagsBefore: "10"},
		{name: "min-replicas-max-lag is 0", settings: "10 2147483647", takesOver: 1, lagsBefore: "0"},
		{
			name:       "another source",
			old:        scriptedServer{info: "role:master\r\nmaster_replid:b"},
			fails:      "does not follow server: it follows h:7",
			settings:   "10 0",
			lagsBefore: "10",
		},
		{
			name:       "a replica",
			old:        scriptedServer{info: "role:slave\r\nmaster_replid:a"},
			fails:      "is itself a replica",
			settings:   "10 0",
			lagsBefore: "10",
		},
		{
			name:       "the answer gets lost",
			next:       scriptedServer{mute: []string{takeOver}},
			settings:   "10 2147483647",
			takesOver:  2,
			lagsBefore: "10",
		},
		{
			name:       "the new server refuses",
			next:       scriptedServer{refuse: takeOver},
			fails:      "keeps serving as before",
			settings:   "0 0",
			lagsBefore: "0",
		},
		{
			name:       "the old one refuses",
			old:        scriptedServer{refuse: refusal},
			fails:      "keeps serving as before",
			settings:   "0 0",
			lagsBefore: "0",
		},
		{
			name:       "the old one's answer gets lost",
			old:        scriptedServer{mute: []string{refusal}},
			fails:      "keeps serving as before",
			settings:   "0 0",
			lagsBefore: "0",
		},
		{
			name:       "a key was left out",
			next:       scriptedServer{info: "\r\nimport_skipped:1"},
			fails:      "--accept-skipped",
			settings:   "0 0",
			lagsBefore: "0",
			untouched:  true,
		},
		{
			name:       "Redis 6.0 cannot pause writes",
			old:        scriptedServer{info: master + "redis_version:6.0.20", refuse: "CLIENT PAUSE"},
			settings:   "10 2147483647",
			takesOver:  1,
			lagsBefore: "10",
		},
		{
			name:       "Redis 5 runs scripts",
			old:        scriptedServer{info: master + "redis_version:5.0.14\r\ncmdstat_eval:calls=1"},
			fails:      "scripts",
			settings:   "0 0",
			lagsBefore: "0",
			untouched:  true,
		},
		{
			name:       "the users are hidden",
			old:        scriptedServer{replies: map[string]string{"ACL": "-NOPERM no\r\n"}},
			fails:      "ACL LIST",
			settings:   "0 0",
			lagsBefore: "0",
			untouched:  true,
		},
		{name: "an interruption", fails: "interrupted", settings: "0 0", lagsBefore: "0", interruptFirst: true},
	}
	for i := range tests {
		test := &tests[i]
		t.Run(test.name, func(t *testing.T) {
			old, next := &test.old, &test.next
			old.settings = map[string]string{"min-replicas-max-lag": test.lagsBefore, "min-replicas-to-write": "0"}
			if old.info == "" {
				old.info = master
			}
			next.info = follows + next.info
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			if test.interruptFirst {
				next.info = strings.Replace(follows, "offset:5", "offset:4", 1)
				cancel()
			}
			_, err := Switch(ctx, old.place(), next.place(), SwitchOptions{})
			if (err != nil) != (test.fails != "") || err != nil && !strings.Contains(err.Error(), test.fails) {
				t.Errorf("error %v, want %q", err, test.fails)
			}
			old.mu.Lock()
			defer old.mu.Unlock()
			if got := old.settings["min-replicas-max-lag"] + " " + old.settings["min-replicas-to-write"]; got != test.settings {
				t.Errorf("the old server has %s, want %s", got, test.settings)
			}
			if test.untouched && len(old.done) > 0 {
				t.Errorf("the old server was told %q", old.done)
			}
			next.mu.Lock()
			defer next.mu.Unlock()
			if len(next.done) != test.takesOver {
				t.Errorf("the new server was told %q", next.done)
			}
		})
	}
}
