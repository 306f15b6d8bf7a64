package clusters

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// A script has run, whichever error it returns. No node may take that error for a refusal.
func TestForwardedScriptRunsOnce(t *testing.T) {
	suite.Long(t, "it starts a cluster")
	t.Parallel()
	const script = "redis.call('XADD', KEYS[1], '*', 'f', 'v') return redis.error_reply(ARGV[1])"
	const library = "#!lua name=lib\nredis.register_function('fail', function(KEYS, ARGV) " + script + " end)"
	c := startForwardingShards(t, func() []string { return nil })
	first := c.Nodes[0]
	first.Eventually("lib", "FUNCTION", "LOAD", "REPLACE", library)
	for _, p := range c.Nodes {
		p.Eventually("fail", "FUNCTION", "LIST")
	}
	texts := []string{
		"TRYAGAIN later", "LOADING a cache", "READONLY account", "MOVED 1 " + c.Nodes[2].Addr, "CLUSTERDOWN ours",
		"INDOUBT payment", "ERR usual", "STREAMD-SCRIPT TRYAGAIN like the mark", "TRYAGAIN " + strings.Repeat("long", 10_000),
	}
	for name, addr := range map[string]string{
		"cluster-forward": first.Addr,
		"standalone-port": first.StandaloneAddr(),
		"relayed":         c.Nodes[1].StandaloneAddr(),
	} {
		t.Run(name, func(t *testing.T) {
			client := kit.ClientAt(t, addr)
			sha := string(client.Do("SCRIPT", "LOAD", script).Text)
			calls := [][2]string{{"EVAL", script}, {"EVALSHA", sha}, {"FCALL", "fail"}}
			for _, call := range calls {
				for _, text := range texts {
					failOnce(t, client, call, text, []string{"c"})
					failOnce(t, client, call, text, []string{"c", "b", "c", "c", "a", "b", "b", "a"})
				}
			}
		})
	}
}

// failOnce sends a pipeline with a call for each key. Each must run once, and answer text.
func failOnce(t *testing.T, c *kit.Client, call [2]string, text string, keys []string) {
	t.Helper()
	var pipeline [][]string
	runs := map[string]int64{}
	for _, key := range keys {
		pipeline = append(pipeline, kit.Words(call[0], call[1], "1", key, text), kit.Words("PING"))
		runs[key]++
	}
	c.Pipeline(pipeline...)
	for _, key := range keys {
		if v := c.Read(); v.Err() == nil || string(v.Text) != text {
			t.Fatalf("%s at %s: got %.100s, want the error %.100s", call[0], key, v, text)
		}
		kit.Equal(t, "next reply", c.Read().String(), "+PONG")
	}
	for key, want := range runs {
		if got := kit.MustInt(t, c.Do("XTRIM", key, "MAXLEN", "0")); got != want {
			t.Fatalf("%s with %.100s ran %d times at %s, want %d", call[0], text, got, key, want)
		}
	}
}
